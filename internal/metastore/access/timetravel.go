package access

import (
	"slices"

	"skein/catalog"
	"skein/internal/privilege"
)

// A grant does not apply retroactively: it gives no access to a column that was dropped before it, or to a table that
// was retired before it. The meta group's state machine uses this file, so it must be deterministic.

// Seal hides a retired table, and the tables that it was rewritten from, from later grants. The zero Seal hides
// nothing.
type Seal struct {
	// At is the commit timestamp of the end.
	At uint64 `json:"at"`
	// Readers are the grantees that had SELECT at that time. A grantee is removed if it is granted SELECT again.
	Readers []string `json:"readers,omitempty"`
	// Columns are the ids of the table's last columns. They are nil if the next table has the same ids.
	Columns []int `json:"columns,omitempty"`
}

// Then returns the seal of a table whose successor has the seal next.
func (s Seal) Then(next Seal) Seal {
	if s.At == 0 {
		return next
	}
	if s.Columns == nil {
		s.Columns = next.Columns
	}
	return s
}

// Without returns the seal without some readers.
func (s Seal) Without(roles []string) Seal {
	s.Readers = slices.DeleteFunc(slices.Clone(s.Readers), func(role string) bool { return slices.Contains(roles, role) })
	return s
}

// Admits reports whether a role has SELECT through a grant in the current ACL and through memberships that all predate
// the seal.
func (s Seal) Admits(role string, present *privilege.ACL, p *privilege.Policy, joins []Join) bool {
	if s.At == 0 {
		return true
	}
	late := map[privilege.Membership]bool{}
	for _, j := range joins {
		late[privilege.Membership{Role: j.Role, Member: j.Member}] = j.At >= s.At
	}
	then := privilege.Policy{NoInherit: p.NoInherit, Members: slices.DeleteFunc(slices.Clone(p.Members), func(m privilege.Membership) bool {
		return late[privilege.Membership{Role: m.Role, Member: m.Member}]
	})}
	grants := slices.DeleteFunc(slices.Clone(present.Entries(privilege.Table)), func(g privilege.Grant) bool { return !slices.Contains(s.Readers, g.Grantee) })
	return then.Actor(role, false).Held(privilege.Table, &privilege.ACL{Grants: grants})&privilege.Select != 0
}

// Readers returns the grantees that have SELECT on a table, in order.
func Readers(acl *privilege.ACL) (roles []string) {
	for _, g := range acl.Entries(privilege.Table) {
		if g.Privileges&privilege.Select != 0 {
			roles = append(roles, g.Grantee)
		}
	}
	slices.Sort(roles)
	return slices.Compact(roles)
}

// ColumnIDs returns the ids of a table's columns. The result is not nil.
func ColumnIDs(t *catalog.Table) []int {
	ids := make([]int, len(t.Columns))
	for i := range ids {
		ids[i] = t.ColumnID(i)
	}
	return ids
}

// Join is the commit timestamp of a membership. A membership without one is older than all seals.
type Join struct {
	Role   string `json:"role"`
	Member string `json:"member"`
	At     uint64 `json:"at"`
}

// Joins returns the joins after the memberships change at the timestamp now. It drops those older than oldest.
func Joins(joins []Join, before, after []privilege.Membership, now, oldest uint64) (next []Join) {
	since := map[Join]uint64{}
	for _, m := range before {
		since[Join{Role: m.Role, Member: m.Member}] = 0
	}
	for _, j := range joins {
		key := Join{Role: j.Role, Member: j.Member}
		if _, member := since[key]; member {
			since[key] = j.At
		}
	}
	for _, m := range after {
		at, known := since[Join{Role: m.Role, Member: m.Member}]
		if !known {
			at = now
		}
		if at >= oldest {
			next = append(next, Join{m.Role, m.Member, at})
		}
	}
	return next
}
