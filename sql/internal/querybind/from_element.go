package querybind

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// elementName returns the name under which a statement reads fields of the structs of an unnest in FROM, or "".
//
// PostgreSQL and release 0.5 make each field a column, whereas DuckDB makes the struct one column. So only a statement
// that is invalid with the former, such as SELECT x.a FROM unnest(l) AS u(x), gets the latter.
func elementName(b *Binder, r *pgquery.RangeFunction, call *pgquery.Node, element planner.Expr) string {
	fields, isStruct := element.Type().(*arrow.StructType)
	if !isStruct || fields.NumFields() == 0 || syntax.ColumnName(call) != "unnest" || !b.Semantics.Has(semantics.DuckDBExpressions) {
		return ""
	}
	table, renamed := cmp.Or(r.Alias.GetAliasname(), "unnest"), syntax.Strings(r.Alias.GetColnames())
	names := []string{"unnest", table}
	switch {
	case len(renamed) > 2, len(renamed) == 2 && !r.Ordinality:
		return ""
	case len(renamed) > 0:
		names = renamed[:1]
	}
	tree := b.Statement().Tree
	for _, ref := range parse.FindAll[*pgquery.ColumnRef](tree) {
		parts := syntax.Strings(ref.Fields)
		isQualified := len(parts) > 2 && strings.EqualFold(parts[0], table)
		if isQualified {
			parts = parts[1:]
		}
		at := slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, parts[0]) })
		if at < 0 || len(parts) < 2 || parts[1] != "" && fieldType(fields, parts[1]) == nil { // A star has no name.
			continue
		}
		column := fieldType(fields, parts[0]) // the type that the name has if each field is a column
		if len(renamed) > 0 {
			column = fields.Field(0).Type
		}
		if !hasPart(column, parts[1]) && (isQualified || !namesTable(tree, parts[0])) && b.FollowsDuckDB() {
			return names[at]
		}
	}
	return ""
}

// fieldType returns the type of the field that has a name in any case, or nil.
func fieldType(dt *arrow.StructType, name string) arrow.DataType {
	for _, f := range dt.Fields() {
		if strings.EqualFold(f.Name, name) {
			return f.Type
		}
	}
	return nil
}

// hasPart reports whether a name, or a star for "", may follow a value of a type. The type may be nil.
func hasPart(dt arrow.DataType, name string) bool {
	if fields, isStruct := dt.(*arrow.StructType); isStruct {
		return name == "" || fieldType(fields, name) != nil
	}
	return dt != nil && coltype.IsJSON(dt)
}

// namesTable reports whether a FROM entry of a statement may have a name.
func namesTable(tree *pgquery.Node, name string) bool {
	isAlias := func(a *pgquery.Alias) bool { return strings.EqualFold(a.Aliasname, name) }
	isTable := func(r *pgquery.RangeVar) bool { return r.Alias == nil && strings.EqualFold(r.Relname, name) }
	isCall := func(r *pgquery.RangeFunction) bool {
		return r.Alias == nil && syntax.ColumnName(r.Functions[0].GetList().GetItems()[0]) == name
	}
	return slices.ContainsFunc(parse.FindAll[*pgquery.Alias](tree), isAlias) || slices.ContainsFunc(parse.FindAll[*pgquery.RangeVar](tree), isTable) ||
		slices.ContainsFunc(parse.FindAll[*pgquery.RangeFunction](tree), isCall)
}
