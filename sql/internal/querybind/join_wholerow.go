package querybind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/parse"
)

// The whole row of a FROM entry is NULL where an outer join has found no match. That cannot be distinguished from a row
// of NULLs, unless some column is NOT NULL. Under PostgreSQL's value rules, an entry without such a column gets a
// marker column before the join.

// presenceAlias names the relation that holds this column. Errors may show the name.
func presenceAlias(r *Relation) string { return r.Alias + " (whole row)" }

// presenceOf returns the column that is NULL where a relation of a scope has no row, if there is one.
func presenceOf(r *Relation, s *Scope) (ScopeColumn, bool) {
	for _, other := range s.Relations {
		if other.Alias == presenceAlias(r) && other.Schema == r.Schema {
			return other.Columns[0], true
		}
	}
	return ScopeColumn{}, false
}

// wholeRowNames remembers, for each statement, the names that may stand for whole rows in it.
type wholeRowNames map[*parse.Statement]map[string]bool

func (all wholeRowNames) of(stmt *parse.Statement) map[string]bool {
	if all[stmt] != nil {
		return all[stmt]
	}
	names, expanded := map[string]bool{}, map[*pgquery.ColumnRef]bool{}
	for _, target := range parse.FindAll[*pgquery.ResTarget](stmt.Tree) {
		expanded[target.Val.GetColumnRef()] = true
	}
	for _, ref := range parse.FindAll[*pgquery.ColumnRef](stmt.Tree) {
		if last := len(ref.Fields) - 1; last == 0 || ref.Fields[last].GetAStar() != nil && !expanded[ref] {
			names[ref.Fields[max(last-1, 0)].GetString_().GetSval()] = true
		}
	}
	all[stmt] = names
	return names
}

// markPresence prepares the two sides of a join.
func markPresence(b *Binder, kind planner.JoinKind, left, right *Source) (*Source, *Source) {
	if kind == planner.RightJoin || kind == planner.FullJoin {
		left = withPresence(b, left)
	}
	if kind == planner.LeftJoin || kind == planner.FullJoin {
		right = withPresence(b, right)
	}
	return left, right
}

func withPresence(b *Binder, side *Source) *Source {
	var marked []*Relation
	for _, r := range side.Scope.Relations {
		if r.Alias != "" && !r.scalar && !r.nullExtended && !slices.ContainsFunc(shown(r.Columns), func(c ScopeColumn) bool { return !c.Null }) &&
			b.rowNames.of(b.Statement())[r.Alias] && b.Follows(semantics.WholeRowsAsRecords) {
			column := ScopeColumn{Name: "*", Index: side.Width, Type: catalog.Boolean}
			marked = append(marked, &Relation{Alias: presenceAlias(r), Schema: r.Schema, Location: r.Location, Columns: []ScopeColumn{column}, restates: true})
		}
	}
	if marked == nil {
		return side
	}
	p := ir.Identity(side.Node)
	p.Exprs, p.Names = append(p.Exprs[:side.Width], planner.BoolLiteral(true)), append(p.Names[:side.Width], "present")
	return &Source{p, &Scope{Relations: slices.Concat(side.Scope.Relations, marked), Columns: side.Scope.Columns}, side.Width + 1}
}
