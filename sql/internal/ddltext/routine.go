package ddltext

import (
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
)

var modeKeywords = map[catalog.ParameterMode]string{catalog.OutMode: "OUT ", catalog.InOutMode: "INOUT ", catalog.VariadicMode: "VARIADIC "}

// formatRoutine is formatFunction for a procedure or a PL/pgSQL function, whose body is printed as it was written.
func formatRoutine(o *catalog.Object, typeName func(catalog.Column) string, defaultOf func(*catalog.Column) string) FunctionText {
	f := o.Function
	spell := func(c *catalog.Column) string {
		if c.PseudoType != "" {
			return c.PseudoType
		}
		return typeName(*c)
	}
	var plain, full, columns []string
	for _, p := range f.Parameters() {
		declaration := spell(p.Column)
		if p.Name != "" {
			declaration = sqllex.QuoteIfNeeded(p.Name) + " " + declaration
		}
		if p.Mode == catalog.TableMode {
			columns = append(columns, declaration)
			continue
		}
		declaration = modeKeywords[p.Mode] + declaration
		if p.Mode == catalog.InMode && o.IsProcedure() {
			declaration = "IN " + declaration
		}
		plain = append(plain, declaration)
		if p.Default != "" {
			declaration += " DEFAULT " + defaultOf(p.Column)
		}
		full = append(full, declaration)
	}
	text := FunctionText{Body: f.Routine.Source, Arguments: strings.Join(full, ", "), IdentityArguments: strings.Join(plain, ", ")}
	text.Result = catalog.RecordType
	if len(f.Results) == 1 {
		text.Result = spell(&f.Results[0])
	}
	switch {
	case o.IsProcedure():
		text.Result = ""
	case columns != nil:
		text.Result = "TABLE(" + strings.Join(columns, ", ") + ")"
	case f.Set:
		text.Result = "SETOF " + text.Result
	}
	text.Create = createFunction(o, text)
	return text
}
