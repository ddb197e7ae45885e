package system

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// hideForbidden removes the split keys that the role may not read. If unlisted is set, it also removes the relations on
// which the role has no privilege at all.
func (s *State) hideForbidden(unlisted bool) {
	access := s.Meta.AccessOf(s.Role)
	if access.Superuser {
		return
	}
	seen := *s.Meta
	seen.Tables = slices.Clone(seen.Tables)
	for i, t := range seen.Tables {
		seen.Tables[i] = access.WithoutHiddenSplits(t)
	}
	if unlisted {
		hidden := func(t *catalog.Table) bool { return !access.Sees(t) }
		seen.Tables, seen.Views = slices.DeleteFunc(seen.Tables, hidden), slices.DeleteFunc(slices.Clone(seen.Views), hidden)
		seen.Sequences = slices.DeleteFunc(slices.Clone(seen.Sequences), func(q *metastore.SequenceState) bool {
			return !access.Owns(q.ACL) && access.Held(privilege.Sequence, q.ACL) == 0
		})
	}
	s.Meta = &seen
}

// hidesRows reports whether policies may hide rows of a table from the role.
func hidesRows(s *State, t *catalog.Table) bool {
	return t.RowSecurity != nil && t.Restricts(s.Meta.AccessOf(s.Role).Actor)
}

// setSize sets the columns row_count and bytes, unless they may count rows that policies hide from the role.
func (r *rows) setSize(s *State, t *catalog.Table, count, bytes uint64) {
	if !hidesRows(s, t) {
		r.set("row_count", count).set("bytes", bytes)
	}
}
