package privilege

import (
	"cmp"
	"iter"
	"slices"

	"skein/sqlstate"
)

// OnColumns are the privileges that a single column has.
const OnColumns = Select | Insert | Update | References

// maxColumnGrants bounds the grants on all columns of a table.
const maxColumnGrants = 10_000

// ColumnGrant is a grant on the column with an id. An ACL has at most one for each column and pair of roles.
type ColumnGrant struct {
	Column int `json:"column"`
	Grant
}

// ColumnGrants returns the grants on single columns. Do not modify them.
func (a *ACL) ColumnGrants() []ColumnGrant {
	if a == nil {
		return nil
	}
	return a.Columns
}

// span returns where the grants on a column are in a list, or where they belong.
func span(list []ColumnGrant, column int) (from, to int) {
	from, _ = slices.BinarySearchFunc(list, column, func(g ColumnGrant, column int) int { return cmp.Compare(g.Column, column) })
	to = from
	for to < len(list) && list[to].Column == column {
		to++
	}
	return from, to
}

// OfColumn returns the grants on one column, without those on the whole table.
func (a *ACL) OfColumn(column int) (grants []Grant) {
	list := a.ColumnGrants()
	from, to := span(list, column)
	for _, g := range list[from:to] {
		grants = append(grants, g.Grant)
	}
	return grants
}

// ForColumn returns an ACL with the grants that apply to a column: those on the table, and its own.
// It serves Actor.Grantor.
func (a *ACL) ForColumn(column int) *ACL {
	return &ACL{Owner: a.OwnerName(), Grants: slices.Concat(a.Entries(Table), a.OfColumn(column))}
}

// addToColumn merges a grant into a list that the caller owns.
func addToColumn(list []ColumnGrant, g ColumnGrant) []ColumnGrant {
	from, to := span(list, g.Column)
	for i := from; i < to; i++ {
		if old := &list[i]; old.Grantee == g.Grantee && old.Grantor == g.Grantor {
			old.Privileges |= g.Privileges
			old.Options |= g.Options
			return list
		}
	}
	return slices.Insert(list, to, g)
}

// WithColumns returns the ACL of a table with further grants on columns.
func (a *ACL) WithColumns(grants ...ColumnGrant) (*ACL, *sqlstate.Error) {
	out := &ACL{Owner: a.OwnerName(), Grants: a.Entries(Table), Columns: slices.Clone(a.ColumnGrants())}
	for _, g := range grants {
		out.Columns = addToColumn(out.Columns, g)
		if len(out.Columns) > maxColumnGrants {
			return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the columns of a table can have at most %d grants", maxColumnGrants).
				WithHint("Grant to a role, and make the users its members.")
		}
	}
	return out, nil
}

// WithoutColumns is Without for grants on columns. The grants on the whole table stay.
func (a *ACL) WithoutColumns(cascade bool, revoked ...ColumnGrant) (*ACL, *sqlstate.Error) {
	out := &ACL{Owner: a.OwnerName(), Grants: a.Entries(Table), Columns: slices.Clone(a.ColumnGrants())}
	for _, r := range revoked {
		from, to := span(out.Columns, r.Column)
		for i := from; i < to; i++ {
			out.revoke(&out.Columns[i].Grant, r.Grant)
		}
	}
	return out.pruneColumns(cascade)
}

// MapColumns returns the ACL with each grant on a column replaced by the result of change. A result without
// privileges is left out, and so are the grants that rested on it. If nothing changes, the result is a.
func (a *ACL) MapColumns(change func(ColumnGrant) ColumnGrant) *ACL {
	var list []ColumnGrant
	for _, g := range a.ColumnGrants() {
		list = append(list, change(g))
	}
	if slices.Equal(list, a.ColumnGrants()) {
		return a
	}
	slices.SortStableFunc(list, func(a, b ColumnGrant) int { return cmp.Compare(a.Column, b.Column) })
	out, _ := (&ACL{Owner: a.Owner, Grants: a.Grants, Columns: list}).pruneColumns(true) // cannot fail with cascade
	return out
}

// pruneColumns removes the column grants that are empty or whose grantor has no grant option. The caller must own the
// ACL.
func (a *ACL) pruneColumns(cascade bool) (*ACL, *sqlstate.Error) {
	for at := 0; at < len(a.Columns); {
		column := a.Columns[at].Column
		options := a.ForColumn(column).options(Table)
		for ; at < len(a.Columns) && a.Columns[at].Column == column; at++ {
			if err := a.Columns[at].limitToOptions(options, cascade); err != nil {
				return nil, err
			}
		}
	}
	a.Columns = slices.DeleteFunc(a.Columns, func(g ColumnGrant) bool { return g.Privileges == 0 })
	if len(a.Columns) == 0 {
		a.Columns = nil
	}
	return a, nil
}

// HeldOnColumn returns the actor's privileges on the column with an id, by grants on it or on its table.
func (a Actor) HeldOnColumn(acl *ACL, column int) Set {
	list := acl.ColumnGrants()
	from, to := span(list, column)
	return a.heldAmong(acl, list[from:to])
}

// HeldOnAnyColumn returns the privileges that the actor has on a table or on at least one of its columns.
func (a Actor) HeldOnAnyColumn(acl *ACL) Set { return a.heldAmong(acl, acl.ColumnGrants()) }

func (a Actor) heldAmong(acl *ACL, grants []ColumnGrant) Set {
	held := a.Held(Table, acl)
	for _, g := range grants {
		if a.roles[g.Grantee] {
			held |= g.Privileges
		}
	}
	return held
}

// ColumnSet is a set of column ids. It is a string, so that a Need is comparable and short in JSON: each
// byte is '0' plus the bits of six ids.
type ColumnSet string

const idsPerByte = 6

// With returns the set with a further id.
func (s ColumnSet) With(id int) ColumnSet {
	bytes := []byte(s)
	for len(bytes) <= id/idsPerByte {
		bytes = append(bytes, '0')
	}
	bytes[id/idsPerByte] = '0' + ((bytes[id/idsPerByte] - '0') | 1<<(id%idsPerByte))
	return ColumnSet(bytes)
}

// Each yields the ids in order.
func (s ColumnSet) Each() iter.Seq[int] {
	return func(yield func(int) bool) {
		for id := range len(s) * idsPerByte {
			if (s[id/idsPerByte]-'0')&(1<<(id%idsPerByte)) != 0 && !yield(id) {
				return
			}
		}
	}
}
