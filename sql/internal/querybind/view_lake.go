package querybind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/parse"
)

// storedColumns records the columns of a lake table for a new view or function, and gives a stored
// one those columns. A table that has lost one of them stays as it is.
func (b *FileBinder) storedColumns(scan *planner.Scan, offset int) planner.Node {
	view, all := b.names.view, ir.Identity(scan)
	at := slices.IndexFunc(view.Lakes, func(s catalog.LakeSource) bool { return s.Offset == offset })
	if at < 0 {
		if cluster, ok := b.names.Tables.(LakeCatalog); ok && view.Defining && cluster.Lakes().StoresLakeSources() {
			view.Lakes = append(view.Lakes, catalog.LakeSource{Offset: offset, Columns: all.Names})
		}
		return scan
	}
	kept := &planner.Project{Input: scan, Names: slices.Clone(view.Lakes[at].Columns)}
	if slices.Equal(kept.Names, all.Names) {
		return scan
	}
	for _, name := range kept.Names {
		i := slices.Index(all.Names, name)
		if i < 0 {
			return scan
		}
		kept.Exprs = append(kept.Exprs, all.Exprs[i])
	}
	return kept
}

// lakeColumns tracks the columns of the Delta and Iceberg tables in a view's own query, for the
// cases that storedColumns leaves.
type lakeColumns struct {
	tables map[string][]string // the paths of the tables that have a column
	hidden []string
}

// admit records a column of some files, and reports whether the view sees it.
func (l *lakeColumns) admit(r FileRequest, column string) bool {
	if !r.isLake() {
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

// storedViewQuery binds the query of scope.View. If the result has gained columns of lake tables,
// it binds the query again without them, so that DISTINCT and ordinals keep their meaning too.
// A name that several tables have stays, because one of them may always have had it.
func storedViewQuery(b *Binder, scope *ViewScope) (*Output, error) {
	v := scope.View
	out, err := b.ViewQuery(v.View.Query, scope)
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
	if stmt, err := parseQuery(v.View.Query); err != nil || renamesByPosition(stmt.Tree) {
		return out, err
	}
	scope.View = v // ViewQuery may have changed it.
	return b.ViewQuery(v.View.Query, scope)
}

// renamesByPosition reports whether a query has a list of column aliases. Its result then does not tell which column is new.
func renamesByPosition(query *pgquery.Node) bool {
	return slices.ContainsFunc(parse.FindAll[*pgquery.Alias](query), func(a *pgquery.Alias) bool { return len(a.Colnames) > 0 }) ||
		slices.ContainsFunc(parse.FindAll[*pgquery.CommonTableExpr](query), func(c *pgquery.CommonTableExpr) bool { return len(c.Aliascolnames) > 0 })
}

func hasNames(out *Output, names []string) bool {
	return slices.EqualFunc(out.Fields, names, func(f arrow.Field, name string) bool { return f.Name == name })
}
