package querybind

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/consumername"
	"skein/internal/privilege"
	"skein/internal/types/fixednumeric"
	"skein/planner"
	"skein/sql/internal/typecheck"
)

// A relation with column grants is checked in two steps. Naming the relation needs the privilege on at least one
// column. Each expression that reads a column then needs SELECT on that column, which is checked when ColumnResolver
// creates the expression. So no check depends on what the optimizer keeps.

// RequireColumns checks privileges on the columns with the given ordinals. Without ordinals, a privilege on any column
// suffices. A privilege on the whole relation includes all its columns.
func (b *Resolver) RequireColumns(t *catalog.Table, wanted privilege.Set, location int32, ordinals ...int) error {
	access := b.Env.Access.Columns
	if access == nil || wanted == 0 || len(t.ACL.ColumnGrants()) == 0 {
		return b.Require(t, wanted, location)
	}
	return b.asReader(t, location, func(view *catalog.Table) error { return access.RequireColumns(t, wanted, view, ordinals) })
}

// columnGuard names the column of a table or view that a ScopeColumn stands for.
type columnGuard struct {
	table   *catalog.Table
	ordinal int
	checked bool
}

// tableColumn returns a column of a table or view as a ScopeColumn whose index is its ordinal.
func tableColumn(t *catalog.Table, ordinal int) ScopeColumn {
	c := &t.Columns[ordinal]
	out := ScopeColumn{Name: c.Name, Index: ordinal, Type: typecheck.ValueType(c), Null: c.Nullable, traits: typecheck.ColumnTraits(c)}
	if t.Mirror != "" && fixednumeric.Trims(c.Type) { // An earlier mirror has declared its plain numerics so.
		out.traits.Trimmed = true
	}
	if len(t.ACL.ColumnGrants()) > 0 {
		out.guard = &columnGuard{table: t, ordinal: ordinal}
	}
	return out
}

// Unguarded returns the column without its privilege check, for a use that reveals nothing about its values to the
// client.
func (c ScopeColumn) Unguarded() ScopeColumn {
	c.guard = nil
	return c
}

// columnReads tracks the guarded columns of a statement.
type columnReads struct {
	candidates map[planner.Expr]mention
	denied     error // the first refusal
	exempt     bool  // the name that is being bound is not in the statement
}

type mention struct {
	*columnGuard
	location int32
}

func (r *columnReads) offer(e planner.Expr, guard *columnGuard, location int32) {
	if guard == nil || guard.checked || r.exempt {
		return
	}
	if r.candidates == nil {
		r.candidates = map[planner.Expr]mention{}
	}
	r.candidates[e] = mention{guard, location}
}

// read checks SELECT for a result of ColumnResolver.candidate, and ignores other expressions. Binding continues after a
// denial, because the denial must not make the name resolve to something else. See Denied.
func (b *Resolver) read(e planner.Expr) {
	column, ok := e.(*planner.Column)
	if !ok {
		return
	}
	if m, guarded := b.columns.candidates[column]; guarded && !m.checked && b.columns.denied == nil {
		m.checked, b.columns.denied = true, b.RequireColumns(m.table, privilege.Select, m.location, m.ordinal)
	}
}

// Denied returns the error for the first column that was read without the privilege, or nil. No plan of the
// statement may run then.
func (b *Resolver) Denied() error { return b.columns.denied }

// TargetRelation is TableRelation for the table that a statement changes. If the table has row-level
// security, Read then tells whether the statement uses its columns.
func TargetRelation(t *catalog.Table, location int32) (*Relation, []int) {
	rel, projection := TableRelation(t, location)
	mayHavePolicies := t.RowSecurity != nil || consumername.MayBeProtected(t.Name)
	for i := range rel.Columns {
		if mayHavePolicies {
			rel.Columns[i].guard = &columnGuard{table: t, ordinal: i}
		}
	}
	return rel, projection
}

// Read reports whether an expression has read a column of a TargetRelation.
func (r *Relation) Read() bool {
	return slices.ContainsFunc(r.Columns, func(c ScopeColumn) bool { return c.guard != nil && c.guard.checked })
}
