package system

import (
	"slices"

	"skein/internal/privilege"
)

// The values of deptype in pg_shdepend.
const (
	ownerDependency  = "o"
	grantDependency  = "a"
	policyDependency = "r"
)

// fillRoleDependencies fills pg_shdepend, with the roles that each object names. As in PostgreSQL, it omits the roles
// that cannot be dropped.
func fillRoleDependencies(s *State, r *rows) {
	pinned := append([]string{privilege.Public, privilege.System, privilege.SystemName}, privilege.Predefined()...)
	add := func(e catalogEntry, kind string, roles ...string) {
		for _, role := range slices.Compact(slices.Sorted(slices.Values(roles))) {
			if slices.Contains(pinned, role) {
				continue
			}
			r.row().set("classid", s.classOID(e.class)).set("objid", e.oid).set("objsubid", e.column).set("refobjid", roleOID(role)).set("deptype", kind)
			if e.class != "pg_database" {
				r.set("dbid", DatabaseOIDFor(s.PostgreSQL))
			}
		}
	}
	addOwned := func(e catalogEntry, owner string, grants []privilege.Grant) {
		add(e, ownerDependency, owner)
		add(e, grantDependency, rolesOfGrants(grants, owner)...)
	}
	for _, o := range s.securedObjects() {
		if class := securedClasses[o.kind]; class != "" {
			addOwned(catalogEntry{class, o.oid, 0}, o.acl.OwnerName(), o.acl.Entries(o.kind))
		}
	}
	for _, o := range s.Meta.Objects {
		if o.Kind() == privilege.Type {
			addOwned(catalogEntry{"pg_type", s.objectOID(o.ID), 0}, o.ACL.OwnerName(), o.ACL.Entries(privilege.Type))
		}
	}
	for _, d := range defaultACLs(s) {
		addOwned(catalogEntry{"pg_default_acl", d.oid, 0}, d.role, d.grants)
	}
	for _, t := range slices.Concat(selected(s).tables, selected(s).views) {
		for i := range t.Columns {
			if grants := t.ACL.OfColumn(t.ColumnID(i)); grants != nil {
				add(catalogEntry{"pg_class", s.RelationOID(t), i + 1}, grantDependency, rolesOfGrants(grants, t.ACL.OwnerName())...)
			}
		}
		for i, p := range t.RowSecurity.OrEmpty().Policies {
			add(catalogEntry{"pg_policy", policyOID(s, t, i), 0}, policyDependency, p.Roles...)
		}
	}
}

var securedClasses = map[privilege.Kind]string{
	privilege.Database: "pg_database", privilege.Schema: "pg_namespace", privilege.Table: "pg_class", privilege.Sequence: "pg_class",
	privilege.Function: "pg_proc",
}

// rolesOfGrants returns the grantees and grantors other than the owner.
func rolesOfGrants(grants []privilege.Grant, owner string) (roles []string) {
	for _, g := range grants {
		roles = append(roles, g.Grantee, g.Grantor)
	}
	return slices.DeleteFunc(roles, func(role string) bool { return role == owner })
}
