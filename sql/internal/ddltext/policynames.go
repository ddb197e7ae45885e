package ddltext

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// A name finds a column in another case unless some column has exactly that name, and finds a whole row unless a column
// has the name. A condition is bound to the columns that its table had, but its printed form sees the present ones.

// exactNames returns the edits that keep a new or renamed column of a policy's table from capturing a name of the
// condition. It skips the names that have an edit in done.
func exactNames(t *catalog.Table, v *catalog.View, refs []rowReference, done []edit) (edits []edit) {
	var rivals []string
	for at, c := range t.Columns {
		known := slices.ContainsFunc(v.Sources[0].Columns, func(was catalog.ViewColumn) bool { return was.Name == c.Name && was.Ordinal(t) == at })
		if !known && mentions(v.Query, c.Name) {
			rivals = append(rivals, strings.ToLower(c.Name))
		}
	}
	if rivals == nil {
		return nil
	}
	statements, err := parse.Stored(v.Query)
	if err != nil { // The printed text fails in the same way.
		return nil
	}
	stmt := statements[0]
	for _, ref := range parse.FindAll[*pgquery.ColumnRef](stmt.Tree) {
		at := stmt.Offset(ref.Location)
		names, ends := dottedNames(v.Query[at:])
		isEdited := slices.ContainsFunc(slices.Concat(done, edits), func(e edit) bool { return e.at == at })
		if isEdited || len(ref.Fields) != 1 || len(names) != 1 || !slices.Contains(rivals, strings.ToLower(names[0])) {
			continue
		}
		if own := slices.IndexFunc(refs, func(r rowReference) bool { return r.at == at }); own >= 0 {
			edits = append(edits, edit{at, ends[0], QuoteIdent(refs[own].was)})
		} else if exact := innerName(stmt, v, ref, names[0]); exact != "" {
			edits = append(edits, edit{at, ends[0], exact})
		}
	}
	return edits
}

// innerName spells a name that means a column or a whole row of a subquery. It returns "" if the name needs no change.
func innerName(stmt *parse.Statement, v *catalog.View, ref *pgquery.ColumnRef, name string) string {
	var columns, rows []string // of the subqueries around the name, outermost first
	for _, query := range parse.FindAll[*pgquery.SelectStmt](stmt.Tree.GetSelectStmt().WhereClause) {
		if !slices.Contains(parse.FindAll[*pgquery.ColumnRef](query), ref) {
			continue
		}
		from := &pgquery.SelectStmt{FromClause: query.FromClause, WithClause: query.WithClause}
		for _, table := range parse.FindAll[*pgquery.RangeVar](from) {
			rows = append(rows, table.Relname)
			if at := slices.IndexFunc(v.Sources, func(s catalog.ViewSource) bool { return s.Offset == stmt.Offset(table.Location) }); at >= 0 {
				for _, c := range v.Sources[at].Columns {
					columns = append(columns, c.Name)
				}
			}
		}
		for _, target := range parse.FindAll[*pgquery.ResTarget](from) {
			columns = append(columns, target.Name)
		}
		for _, with := range parse.FindAll[*pgquery.CommonTableExpr](from) {
			columns = append(columns, syntax.Strings(with.Aliascolnames)...)
		}
		for _, alias := range parse.FindAll[*pgquery.Alias](from) {
			rows, columns = append(rows, alias.Aliasname), append(columns, syntax.Strings(alias.Colnames)...)
		}
		if parse.FindAll[*pgquery.RangeFunction](from) != nil { // The alias of a function also names its column.
			rows = nil
		}
	}
	columns = slices.DeleteFunc(columns, func(c string) bool { return !strings.EqualFold(c, name) })
	switch {
	case len(columns) == 0 && slices.Contains(rows, name):
		return "(" + QuoteIdent(name) + ".*)"
	case len(columns) == 0, slices.Contains(columns, name), semantics.Marked(v.Query).Has(semantics.PreserveNames): // The innermost column wins.
		return ""
	}
	return QuoteIdent(columns[len(columns)-1])
}
