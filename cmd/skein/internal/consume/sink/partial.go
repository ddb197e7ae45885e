package sink

import (
	"fmt"
	"strings"

	"skein/catalog"
	"skein/cmd/skein/internal/load"
	"skein/cmd/skein/internal/records"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
)

// values returns an expression for each column of a step. A partial value gets the fields of the object unchanged.
func (d definition) values(step records.Step, unchanged string) (values []string) {
	for i, name := range fieldNames(step.Schema) {
		value := fmt.Sprint("$", i+1)
		if name == step.Partial.Column {
			value = fmt.Sprintf("(%s::text::jsonb || %s)::%s", value, unchanged, d.documentType(name))
		}
		values = append(values, value)
	}
	return values
}

// documentType has no length, because a cast would cut a value that the column refuses.
func (d definition) documentType(column string) string {
	if fields, ok := load.SQLColumns(d.Schema).FieldsByName(column); ok && coltype.IsJSON(fields[0].Type) {
		return catalog.TypeName(fields[0].Type)
	}
	return "text"
}

// unchangedFields returns an object with the fields that a partial value takes from an earlier one.
func unchangedFields(earlier string, p records.PartialValue) string {
	return "jsonb_build_object(" + eachField(earlier, p, "%[2]s, %[1]s::jsonb -> %[2]s", ", ") + ")"
}

// hasFields is the condition that an earlier value has those fields.
func hasFields(earlier string, p records.PartialValue) string {
	return eachField(earlier, p, "(%[1]s::jsonb -> %[2]s) IS NOT NULL", " AND ")
}

func eachField(earlier string, p records.PartialValue, format, separator string) string {
	parts := make([]string, len(p.Fields))
	for i, name := range p.Fields {
		parts[i] = fmt.Sprintf(format, earlier, sqllex.QuoteString(name))
	}
	return strings.Join(parts, separator)
}
