package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tableset"
)

// undropPolicies checks the policies of an undropped table. A condition whose meaning has changed becomes false.
// dropped is the metadata version since which the policies have not been updated.
func undropPolicies(s *Set, t *catalog.Table, dropped uint64, left *metastore.Undropped) {
	for _, p := range t.RowSecurity.OrEmpty().Policies {
		t.RowSecurity = t.RowSecurity.With(p.MapConditions(func(v *catalog.View) *catalog.View {
			if current := revivedCondition(s, t, *v, dropped); current != nil {
				return current
			}
			notef(left, "a condition of policy %q came back as false, because something that it names was dropped or changed; ALTER POLICY can replace it. It was: %s", p.Name, v.Query)
			return metastore.FalseCondition(t)
		}))
	}
}

// revivedCondition returns a condition of t with the present names of its columns' types, or nil if it is stale.
func revivedCondition(s *Set, t *catalog.Table, v catalog.View, dropped uint64) *catalog.View {
	var used []catalog.Column
	v.Sources = slices.Clone(v.Sources)
	for i := range v.Sources {
		source := &v.Sources[i]
		from := s.tables.Relation(source.Table)
		switch {
		case source.Table == 0:
			continue
		case source.Table == t.ID:
			from = t
		case from == nil:
			return nil
		}
		source.Columns = slices.Clone(source.Columns)
		for k, c := range source.Columns {
			if !c.Used() {
				continue
			}
			at := c.Ordinal(from)
			if at < 0 || from != t && !provides(from, c) {
				return nil
			}
			source.Columns[k].Type, used = catalog.TypeName(from.Columns[at].Type), append(used, from.Columns[at])
		}
	}
	for _, id := range v.Uses(used) {
		if o := s.objects.get(id); o == nil || o.Relabeled >= dropped {
			return nil
		}
	}
	return &v
}

// removeFromRetiredPolicies removes a dropped role from the policies of retired tables, because a later role may reuse
// its name.
func removeFromRetiredPolicies(tables *tableset.Set, role string) {
	for _, old := range tables.Retired() {
		if security := withoutRole(old.Table.RowSecurity, role); security != old.Table.RowSecurity {
			tables.Amend(old, func(r *tableset.Record) { r.Table.RowSecurity = security })
		}
	}
}

// revertRetiredPolicies gives the tables that a transaction has retired their policies from before the transaction. The
// transaction may have dropped some of them first, together with objects that they reference.
func revertRetiredPolicies(s, before *Set) {
	for _, r := range s.tables.Find(tableset.EndedAt(s.Now)) {
		was := before.tables.Relation(r.Table.ID)
		if was == nil || was.RowSecurity == r.Table.RowSecurity {
			continue
		}
		security := was.RowSecurity
		for user := range before.roles.users.All() {
			role := user.Name
			if _, kept := s.roles.users.Lookup(role); !kept {
				security = withoutRole(security, role)
			}
		}
		s.tables.Amend(r, func(r *tableset.Record) { r.Table.RowSecurity = security })
	}
}
