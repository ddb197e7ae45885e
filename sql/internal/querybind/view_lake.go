package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/ir"
	"skein/sql/parse"
	"skein/sqlstate"
)

// storedColumns records the columns of a lake table for a new view or function. For a stored one, it restricts the scan
// to the recorded columns that the table still has.
func (b *FileBinder) storedColumns(scan *planner.Scan, location int32) (planner.Node, error) {
	view, all, offset := b.names.view, ir.Identity(scan), b.Statement().Offset(location)
	at := slices.IndexFunc(view.Lakes, func(s catalog.LakeSource) bool { return s.Offset == offset })
	if at < 0 {
		if b.names.Env.Files.Lakes != nil && view.Defining {
			view.Lakes = append(view.Lakes, catalog.LakeSource{Offset: offset, Columns: all.Names})
		}
		return scan, nil
	}
	if slices.Equal(view.Lakes[at].Columns, all.Names) {
		return scan, nil
	}
	kept := &planner.Project{Input: scan}
	for position, name := range view.Lakes[at].Columns {
		if i := slices.Index(all.Names, name); i >= 0 {
			kept.Exprs, kept.Names = append(kept.Exprs, all.Exprs[i]), append(kept.Names, name)
		} else if position < mostAliases(b.Statement().Tree) { // The missing column's alias could pass to the next column.
			return nil, b.ErrorAt(sqlstate.InvalidObjectDefinition, location, "the files of a definition with column aliases no longer have the columns that it was created with").
				WithDetail("The table lacks the column %q.", name).WithHint("Drop the definition and create it again.")
		}
	}
	return kept, nil
}

// lakeColumns tracks the columns of the Delta and Iceberg tables in a view's own query, if the
// view was created without a record of them.
type lakeColumns struct {
	tables map[string][]string // the paths of the tables that have a column
	hidden []string
}

// admit records a column of some files, and reports whether the view sees it.
func (l *lakeColumns) admit(r bindenv.FileRequest, column string) bool {
	if !isLake(r) {
		return true
	}
	if l.tables == nil {
		l.tables = map[string][]string{}
	}
	if !slices.Contains(l.tables[column], r.Paths[0]) {
		l.tables[column] = append(l.tables[column], r.Paths[0])
	}
	return !slices.Contains(l.hidden, column)
}

// storedViewQuery binds the query of scope.View. If the result has gained columns of lake tables, it binds the query
// again without them, so that DISTINCT and ordinals keep their meaning too. A column name that several tables have is
// kept, because one of them may always have had it.
func storedViewQuery(b *Binder, scope *ViewScope) (*Output, error) {
	v := scope.View
	out, err := viewQueryByRelease(b, scope)
	if err != nil || len(v.View.Outputs) == 0 {
		return out, err
	}
	for _, f := range out.Fields {
		if len(scope.lake.tables[f.Name]) == 1 && !slices.Contains(v.View.Outputs, f.Name) {
			scope.lake.hidden = append(scope.lake.hidden, f.Name)
		}
	}
	if n := len(scope.lake.hidden); n == 0 || len(out.Fields)-n != len(v.View.Outputs) {
		return out, nil
	}
	if stmt, err := parseQuery(v.View.Query); err != nil || mostAliases(stmt.Tree) > 0 {
		return out, err
	}
	scope.View = v // ViewQuery may have changed this field.
	return b.ViewQuery(v.View.Query, scope)
}

// mostAliases returns the length of a query's longest list of column aliases. Such a list names columns by their positions.
func mostAliases(query *pgquery.Node) (n int) {
	for _, a := range parse.FindAll[*pgquery.Alias](query) {
		n = max(n, len(a.Colnames))
	}
	for _, c := range parse.FindAll[*pgquery.CommonTableExpr](query) {
		n = max(n, len(c.Aliascolnames))
	}
	return n
}

func hasNames(out *Output, names []string) bool {
	return slices.EqualFunc(out.Fields, names, func(f arrow.Field, name string) bool { return f.Name == name })
}
