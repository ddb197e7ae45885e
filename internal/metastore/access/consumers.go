package access

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/consumername"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// Beside its target table, skein consume keeps tables with whole records and keys, such as the rejects. The target's
// policies cannot filter those, and a grant on a whole schema includes them. So a role from which the policies may hide
// a row cannot read them, whatever it was granted. The rule is checked with each privilege, and therefore holds
// whenever a policy or a grant is made, and whether or not a consumer runs.
//
// The rule does not apply to the owner of such a table, nor if the table has row-level security of its own.

// withholding describes what the rule hides of one table.
type withholding struct {
	// target is nil if it hides nothing.
	target *catalog.Table
	// column is the only hidden column, or "" if all are.
	column string
}

func (w withholding) hides(c *catalog.Column) bool {
	return w.target != nil && (w.column == "" || w.column == c.Name)
}

// hidesAny reports whether a statement that reads some columns of t is refused.
func (w withholding) hidesAny(t *catalog.Table, columns privilege.ColumnSet) bool {
	if w.column == "" {
		return w.target != nil
	}
	for id := range columns.Each() {
		if at := t.ColumnByID(id); at < 0 || w.hides(&t.Columns[at]) {
			return true
		}
	}
	return false
}

func (a Access) withheld(t *catalog.Table) withholding {
	for _, kind := range consumername.ProtectedKinds {
		stem, named := kind.Stem(t.Name)
		if !named || t.View != nil || a.BypassRLS || a.Is(t.ACL.OwnerName()) || t.RowSecurity.OrEmpty().Enabled {
			continue
		}
		if slices.ContainsFunc(kind.Columns, func(name string) bool { return t.Column(name) < 0 }) {
			continue
		}
		target := a.targetOf(t, kind, stem)
		if target == nil || !target.Restricts(a.Actor) || a.policiesShowAll(target) {
			continue
		}
		if a.mayConsumeInto(target) {
			return withholding{target, kind.Values}
		}
		return withholding{target: target}
	}
	return withholding{}
}

// targetOf returns the table after which t is named, or nil. A dropped table counts while its history is kept.
func (a Access) targetOf(t *catalog.Table, kind consumername.Protected, stem string) *catalog.Table {
	mayHaveHash := len(t.Name) > consumername.MaxBytes-4 // The hash does not split a character.
	if target, ok := a.meta.TableNamed(t.Schema, stem); ok && !mayHaveHash {
		return target
	}
	return a.meta.FindTable(func(target *catalog.Table) bool { return target.Schema == t.Schema && kind.Name(target.Name) == t.Name })
}

// policiesShowAll reports whether the role may read all columns of a table, by a policy whose condition is the constant true.
func (a Access) policiesShowAll(t *catalog.Table) bool {
	all := false
	for _, p := range t.RowSecurity.Policies {
		filtersReads := p.Using != nil && (p.Command == 0 || p.Command == privilege.Select)
		if !filtersReads || !slices.ContainsFunc(p.Roles, a.Is) {
			continue
		}
		isTrue := strings.HasSuffix(strings.ToLower(p.Using.Query), " where (true)") // See catalog.Policy.Using.
		if p.Restrictive && !isTrue {
			return false
		}
		all = all || isTrue && !p.Restrictive
	}
	return all && a.Held(privilege.Table, t.ACL)&privilege.Select != 0
}

func (a Access) mayConsumeInto(target *catalog.Table) bool {
	offsets, ok := a.meta.TableNamed(target.Schema, consumername.Companion(target.Name, consumername.OffsetsPrefix, ""))
	return ok && a.Held(privilege.Table, offsets.ACL)&privilege.Update != 0
}

func (a Access) refuseWithheld(t *catalog.Table, w withholding) error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for table %s", t.QualifiedName()).
		WithDetail("It holds records of table %s, whose row-level security restricts role %q.", w.target.QualifiedName(), a.Name).
		WithHint("Use a role that owns it or has BYPASSRLS. Or its owner can enable row-level security on it, and create a policy for the role.")
}
