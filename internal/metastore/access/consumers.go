package access

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/consumername"
	"skein/internal/privilege"
)

// Beside its target table, skein consume keeps tables with whole records and keys, such as the rejects. The target's
// policies cannot filter those, and a grant on a whole schema includes them. So for a role from which the policies may
// hide a row, such a table behaves as if it had WriteOnlyPolicies. That follows from the catalog alone, and therefore
// holds whenever a policy or a grant is made, and whether or not a consumer runs.

// WriteOnlyPolicies allow every write that reads no column, and show no row.
var WriteOnlyPolicies = []catalog.Policy{
	{Command: privilege.Insert, Check: everyRow},
	{Command: privilege.Update, Using: everyRow},
	{Command: privilege.Delete, Using: everyRow},
}

var everyRow = &catalog.View{Query: "SELECT WHERE true", Sources: make([]catalog.ViewSource, 1)}

// MayHideRows is a quick test that is true if HidesRows is true for any role.
func MayHideRows(t *catalog.Table) bool {
	return t.RowSecurity != nil || consumername.MayBeProtected(t.Name)
}

// HidesRows reports whether policies may hide rows of a table from the role, be they its own or those of a consumer's target.
func (a Access) HidesRows(t *catalog.Table) bool { return t.Restricts(a.Actor) || a.HidesRecords(t) }

// HidesRecords reports whether a table belongs to a consumer, and the role must not see its rows. That never holds for
// its owner, nor if it has row-level security of its own.
func (a Access) HidesRecords(t *catalog.Table) bool {
	if t.View != nil || t.System || a.BypassRLS || a.Is(t.ACL.OwnerName()) || t.RowSecurity.OrEmpty().Enabled {
		return false
	}
	return slices.ContainsFunc(consumername.ProtectedKinds, func(kind consumername.Protected) bool { return a.hidesAs(kind, t) })
}

func (a Access) hidesAs(kind consumername.Protected, t *catalog.Table) bool {
	stem, named := kind.Stem(t.Name)
	if !named || slices.ContainsFunc(kind.Columns, func(name string) bool { return t.Column(name) < 0 }) {
		return false
	}
	isTarget := func(target *catalog.Table) bool { return target.Schema == t.Schema && kind.Name(target.Name) == t.Name }
	protects := func(target *catalog.Table) bool {
		return target.Restricts(a.Actor) && !a.policiesShowAll(target) && !(kind.ReadBack && a.mayConsume(t, target))
	}
	target, found := a.meta.TableNamed(t.Schema, stem)
	if mayHaveHash := len(t.Name) > consumername.MaxBytes-4; mayHaveHash { // The hash does not split a character.
		target = a.meta.FindTable(isTarget)
		found = target != nil
	}
	if found {
		return protects(target)
	}
	// The target was dropped, or it was renamed or moved, and may then be any table. A copy of the records has no key.
	return len(t.PrimaryKey) > 0 && a.meta.AnySecured(func(target *catalog.Table, retired bool) bool {
		return (!retired || isTarget(target)) && protects(target)
	})
}

// mayConsume reports whether the role may be the consumer that writes t. Privileges that all roles have, or that cover
// all tables, count only if a policy also lets the role write to the target.
func (a Access) mayConsume(t, target *catalog.Table) bool {
	const changes = privilege.Update | privilege.Delete
	isOwnGrant := func(g privilege.Grant) bool {
		return g.Privileges&changes != 0 && g.Grantee != privilege.Public && a.Is(g.Grantee)
	}
	allowsWrite := func(p catalog.Policy) bool {
		return !p.Restrictive && p.Command != privilege.Select && slices.ContainsFunc(p.Roles, a.Is)
	}
	return slices.ContainsFunc(t.ACL.Entries(privilege.Table), isOwnGrant) ||
		a.HeldOnAnyColumn(t.ACL)&changes != 0 && slices.ContainsFunc(target.RowSecurity.Policies, allowsWrite)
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
