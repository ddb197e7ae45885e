package querybind

import (
	"slices"

	"skein/catalog"
)

// TargetRelation is TableRelation for the table that a statement changes. If the table has row-level
// security, Read then tells whether the statement uses its columns.
func TargetRelation(t *catalog.Table, location int32) (*Relation, []int) {
	rel, projection := TableRelation(t, location)
	for i := range rel.Columns {
		if t.RowSecurity != nil {
			rel.Columns[i].guard = &columnGuard{table: t, ordinal: i}
		}
	}
	return rel, projection
}

// Read reports whether an expression has read a column of a TargetRelation.
func (r *Relation) Read() bool {
	return slices.ContainsFunc(r.Columns, func(c ScopeColumn) bool { return c.guard != nil && c.guard.checked })
}
