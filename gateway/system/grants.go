package system

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// secured is an object with an ACL.
type secured struct {
	kind         privilege.Kind
	typeName     string
	schema, name string
	oid          int64
	acl          *privilege.ACL
}

// securedObjects lists the objects that have an ACL.
func (s *State) securedObjects() []secured {
	list := []secured{{privilege.Database, "database", "", Catalog, DatabaseOIDFor(s.PostgreSQL), s.Meta.Policy.OrInitial().Database}}
	schemas := s.Meta.Schemas
	if metastore.IsInitialSchema(s.Meta.Policy, catalog.DefaultSchema) {
		schemas = append([]metastore.Schema{{Name: catalog.DefaultSchema}}, schemas...)
	}
	for _, schema := range schemas {
		list = append(list, secured{privilege.Schema, "schema", "", schema.Name, s.SchemaOID(schema.Name), s.Meta.SchemaACL(schema.Name)})
	}
	for _, t := range slices.Concat(selected(s).tables, selected(s).views) {
		list = append(list, secured{privilege.Table, string(t.Kind()), t.Schema, t.Name, s.RelationOID(t), t.ACL})
	}
	for _, q := range selected(s).sequences {
		list = append(list, secured{privilege.Sequence, "sequence", q.Schema, q.Name, s.sequenceOID(q), q.ACL})
	}
	for _, o := range s.functions() {
		list = append(list, secured{privilege.Function, "function", o.Schema, o.Name + strings.TrimPrefix(o.Signature(), o.QualifiedName()), s.FunctionOID(o), o.ACL})
	}
	return list
}

func granteeName(role string) string {
	if role == privilege.Public {
		return "PUBLIC"
	}
	return privilege.Shown(role)
}

// fillGrants shows an owner as one row with the privilege OWNER, in place of its own grants.
func fillGrants(s *State, r *rows) {
	add := func(kind, schema, name string) *rows {
		return r.row().set("object_type", kind).set("object_schema", unlessZero(schema)).set("object_name", name)
	}
	for _, m := range s.Meta.Policy.OrInitial().Members {
		add("role", "", m.Role).set("grantee", granteeName(m.Member)).set("privilege", "MEMBER").set("grantable", m.Admin)
	}
	for _, o := range s.securedObjects() {
		add(o.typeName, o.schema, o.name).set("grantee", ownerName(o.acl)).set("privilege", "OWNER").set("grantable", true)
		for _, g := range o.acl.Entries(o.kind) {
			for one := range g.Privileges.Each() {
				if g.Grantee != o.acl.OwnerName() {
					add(o.typeName, o.schema, o.name).setGrant(g).set("privilege", one.String()).set("grantable", g.Options&one != 0)
				}
			}
		}
	}
	for _, t := range slices.Concat(selected(s).tables, selected(s).views) {
		for i := 0; len(t.ACL.ColumnGrants()) > 0 && i < len(t.Columns); i++ {
			name := catalog.QuoteIdent(t.Name) + "." + catalog.QuoteIdent(t.Columns[i].Name)
			for _, g := range t.ACL.OfColumn(t.ColumnID(i)) {
				for one := range g.Privileges.Each() {
					add("column", t.Schema, name).setGrant(g).set("privilege", one.String()).set("grantable", g.Options&one != 0)
				}
			}
		}
	}
}

func fillDefaults(s *State, r *rows) {
	for _, d := range s.Meta.Policy.OrInitial().Defaults {
		for one := range d.Privileges.Each() {
			r.row().set("role_name", privilege.Shown(d.Grantor)).set("object_schema", unlessZero(d.Schema)).set("object_type", string(d.Kind)).
				set("grantee", granteeName(d.Grantee)).set("privilege", one.String()).set("grantable", d.Options&one != 0)
		}
	}
}

// concerns reports whether a role has given or received a grant. public counts the grants to PUBLIC as received.
func concerns(access metastore.Access, g privilege.Grant, public bool) bool {
	return access.Is(g.Grantor) || access.Is(g.Grantee) && (public || g.Grantee != privilege.Public)
}

// fillTablePrivileges lists the grants that the role has given or received, with or without those to PUBLIC.
func fillTablePrivileges(public bool) func(*State, *rows) {
	return func(s *State, r *rows) {
		access := s.Meta.AccessOf(s.Role)
		for _, t := range slices.Concat(selected(s).tables, selected(s).views) {
			for _, g := range t.ACL.Entries(privilege.Table) {
				if !concerns(access, g, public) {
					continue
				}
				for one := range g.Privileges.Each() {
					r.row().setGrant(g).setTable(t).set("privilege_type", one.String()).
						set("is_grantable", yesNo(g.Options&one != 0 || g.Grantee == t.ACL.OwnerName())).
						set("with_hierarchy", yesNo(one == privilege.Select))
				}
			}
		}
	}
}
