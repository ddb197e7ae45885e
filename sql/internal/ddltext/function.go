package ddltext

import (
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/sql/internal/inline"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
)

// FunctionText is the SQL of a function and of its parts, written with current names.
type FunctionText struct {
	Create, Body, Result string
	// Arguments has the defaults, and IdentityArguments lacks them.
	Arguments, IdentityArguments string
}

// FormatFunction returns the SQL of a function. relation and object look up what its body refers to.
func FormatFunction(o *catalog.Object, relation func(catalog.TableID) *catalog.Table, object func(catalog.ObjectID) *catalog.Object) FunctionText {
	return Printer{Catalog: querybind.StoredCatalog{Relation: relation, Object: object}}.Function(o)
}

// unlessOwnPath wraps bare, which reports whether a name needs no schema. In a function with its own search path, every
// name needs a schema.
func unlessOwnPath[T any](o *catalog.Object, bare func(T) bool) func(T) bool {
	return func(named T) bool { return o.Function.SearchPath == nil && bare(named) }
}

// inDefaultSchema reports whether a Flight client finds an object by its unqualified name. A built-in function may take
// precedence over it.
func inDefaultSchema(o *catalog.Object) bool {
	return o.Schema == catalog.DefaultSchema && (o.Function == nil || !inline.IsPostgresName(o.Name))
}

// bodyOf returns the body of a function with the current names of functions and types.
func bodyOf(o *catalog.Object, object func(catalog.ObjectID) *catalog.Object, bare func(*catalog.Object) bool) *catalog.View {
	f := o.Function
	edits := objectEdits(&f.Body, object, bare)
	for _, at := range f.Qualifiers {
		lexer := sqllex.New(f.Body.Query[at:])
		edits = append(edits, edit{at, lexer.Next().End(), sqllex.QuoteIfNeeded(o.Name)})
	}
	return edited(f.Body, edits)
}

func formatFunction(o *catalog.Object, body string, typeName func(catalog.Column) string, defaultOf func(*catalog.Column) string) (text FunctionText) {
	f := o.Function
	if f.Macro { // Its defaults have no declared type, and its body decides what they mean.
		declared := typeName
		defaultOf = func(p *catalog.Column) string { return p.Default }
		typeName = func(c catalog.Column) string {
			if inline.TakesAny(&c) {
				return catalog.AnyType
			}
			return declared(c)
		}
	}
	parameter := func(p catalog.Column) string {
		if p.Name == "" {
			return typeName(p)
		}
		return sqllex.QuoteIfNeeded(p.Name) + " " + typeName(p)
	}
	var plain, full, results []string
	for _, p := range f.Params {
		plain, full = append(plain, parameter(p)), append(full, strings.TrimSuffix(parameter(p)+" DEFAULT "+defaultOf(&p), " DEFAULT "))
	}
	for _, r := range f.Results {
		if results = append(results, parameter(r)); r.Name != "" && !f.Set {
			plain, full = append(plain, "OUT "+parameter(r)), append(full, "OUT "+parameter(r))
		}
	}
	switch text.Result = typeName(f.Results[0]); {
	case f.Set && f.Results[0].Name != "":
		text.Result = "TABLE(" + strings.Join(results, ", ") + ")"
	case f.Set:
		text.Result = "SETOF " + text.Result
	case len(results) > 1:
		text.Result = "record"
	}
	text.Body, text.Arguments, text.IdentityArguments = body, strings.Join(full, ", "), strings.Join(plain, ", ")
	text.Create = createFunction(o, text)
	return text
}

// createFunction returns the statement that creates a function or a procedure from its parts.
func createFunction(o *catalog.Object, text FunctionText) string {
	f := o.Function
	kind, returns, language := "function", " RETURNS "+text.Result+"\n", "sql"
	if o.IsProcedure() {
		kind, returns = "procedure", ""
	}
	options, quote := "", "$"+kind
	if f.Volatility != "volatile" {
		options = " " + strings.ToUpper(f.Volatility)
	}
	if f.Strict {
		options += " STRICT"
	}
	if f.Definer {
		options += " SECURITY DEFINER"
	}
	if options != "" {
		options += "\n"
	}
	if f.SearchPath != nil {
		options += " SET search_path TO " + quoteAll(f.SearchPath) + "\n"
	}
	if o.IsRoutine() {
		language = f.Routine.Language
		for _, s := range f.Routine.Settings {
			options += " SET " + sqllex.QuoteIfNeeded(s.Name) + " TO " + quoteAll(s.Values) + "\n"
		}
	}
	for strings.Contains(text.Body, quote) {
		quote += "x"
	}
	return fmt.Sprintf("CREATE OR REPLACE %s %s(%s)\n%s LANGUAGE %s\n%sAS %s$%s%[7]s$\n",
		strings.ToUpper(kind), o.QualifiedName(), text.Arguments, returns, language, options, quote, text.Body)
}

func quoteAll(values []string) string {
	quoted := make([]string, len(values))
	for i, value := range values {
		quoted[i] = sqllex.QuoteString(value)
	}
	return strings.Join(quoted, ", ")
}

// FormatSignature names an object as ALTER, DROP and GRANT do.
func FormatSignature(o *catalog.Object) string {
	if o.Function == nil {
		return o.QualifiedName()
	}
	var types []string
	for _, p := range o.Function.Params {
		types = append(types, functionType(p))
	}
	return o.QualifiedName() + "(" + strings.Join(types, ", ") + ")"
}

func functionType(c catalog.Column) string {
	if leaf, _ := coltype.Leaf(c.Type); leaf.ID() == arrow.STRUCT && c.Domain == nil {
		return sqltype.FormatStruct(c.Type)
	}
	return c.SignatureType()
}

// edit replaces a part of a query.
type edit struct {
	at, length int
	text       string
}

// objectEdits qualifies the names of functions and types that would not be found as written. bare reports whether a
// name needs no schema.
func objectEdits(view *catalog.View, object func(catalog.ObjectID) *catalog.Object, bare func(*catalog.Object) bool) (edits []edit) {
	for _, use := range view.Objects {
		if lexer := sqllex.New(view.Query[use.Offset:]); lexer.Next().Kind == sqllex.String { // a constant of an enum type
			continue
		}
		o, length := object(use.ID), nameLength(view.Query[use.Offset:])
		if o != nil && (!bare(o) || !slices.Equal(sqllex.SplitName(view.Query[use.Offset:][:length]), []string{o.Name})) {
			edits = append(edits, edit{use.Offset, length, o.QualifiedName()})
		}
	}
	return edits
}

// edited returns a definition with an edited query, and with the offsets of its sources adjusted.
func edited(view catalog.View, edits []edit) *catalog.View {
	view.Sources, view.Lakes, view.Objects = slices.Clone(view.Sources), slices.Clone(view.Lakes), nil
	slices.SortFunc(edits, func(a, b edit) int { return b.at - a.at })
	for _, e := range edits {
		view.Query = view.Query[:e.at] + e.text + view.Query[e.at+e.length:]
		for i := range view.Sources {
			if view.Sources[i].Offset > e.at {
				view.Sources[i].Offset += len(e.text) - e.length
			}
		}
		for i := range view.Lakes {
			if view.Lakes[i].Offset > e.at {
				view.Lakes[i].Offset += len(e.text) - e.length
			}
		}
	}
	return &view
}

// WithObjectNames returns a view whose query has the current names of its functions and types. It is for printing.
func WithObjectNames(stored *catalog.Table, object func(catalog.ObjectID) *catalog.Object) *catalog.Table {
	return withObjectNames(stored, object, inDefaultSchema)
}

func withObjectNames(stored *catalog.Table, object func(catalog.ObjectID) *catalog.Object, bare func(*catalog.Object) bool) *catalog.Table {
	v, edits := *stored, objectEdits(stored.View, object, bare)
	v.View = edited(*stored.View, edits)
	for _, e := range edits {
		was := sqllex.SplitName(stored.View.Query[e.at:][:e.length])
		if n := len(was); n > 0 && !slices.Contains(sqllex.SplitName(e.text)[1:], was[n-1]) && slices.Contains(v.View.Outputs, was[n-1]) {
			v.View.Outputs = nil // A column list restores the name.
		}
	}
	return &v
}
