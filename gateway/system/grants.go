package system

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// accessTables are the system tables about roles and privileges.
var accessTables = []table{
	define("roles", fillOwnRoles, text("role_name"), flag("can_login"), flag("superuser"), flag("predefined"), flag("bypass_rls")),
	define("grants", fillGrants, append(texts("object_type object_schema object_name grantee privilege grantor"), flag("grantable"))...),
	define("default_privileges", fillDefaults, append(texts("role_name object_schema object_type grantee privilege"), flag("grantable"))...),
	defineIn(informationSchema, "table_privileges", fillTablePrivileges(true), tablePrivilegeColumns()...),
	defineIn(informationSchema, "role_table_grants", fillTablePrivileges(false), tablePrivilegeColumns()...),
	defineIn(informationSchema, "column_privileges", fillColumnPrivileges(true), texts(columnPrivilegeColumns)...),
	defineIn(informationSchema, "role_column_grants", fillColumnPrivileges(false), texts(columnPrivilegeColumns)...),
	defineIn(ImplicitSchema, "pg_auth_members", fillAuthMembers, slices.Concat(numbers("roleid member grantor"), flags("admin_option inherit_option set_option"))...),
}

const columnPrivilegeColumns = "grantor grantee table_catalog table_schema table_name column_name privilege_type is_grantable"

func tablePrivilegeColumns() []catalog.Column {
	return texts("grantor grantee table_catalog table_schema table_name privilege_type is_grantable with_hierarchy")
}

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
	list := []secured{{privilege.Database, "database", "", Catalog, databaseOID, s.Meta.Policy.OrInitial().Database}}
	for _, schema := range append([]metastore.Schema{{Name: catalog.DefaultSchema}}, s.Meta.Schemas...) {
		list = append(list, secured{privilege.Schema, "schema", "", schema.Name, s.SchemaOID(schema.Name), s.Meta.SchemaACL(schema.Name)})
	}
	for _, t := range slices.Concat(s.Meta.Tables, s.Meta.Views) {
		list = append(list, secured{privilege.Table, string(t.Kind()), t.Schema, t.Name, s.RelationOID(t), t.ACL})
	}
	for _, q := range s.Meta.Sequences {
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
	for _, m := range s.Meta.Policy.OrInitial().Members {
		r.add("role", nil, m.Role, granteeName(m.Member), "MEMBER", nil, m.Admin)
	}
	for _, o := range s.securedObjects() {
		r.add(o.typeName, orNull(o.schema), o.name, ownerName(o.acl), "OWNER", nil, true)
		for _, g := range o.acl.Entries(o.kind) {
			for one := range g.Privileges.Each() {
				if g.Grantee != o.acl.OwnerName() {
					r.add(o.typeName, orNull(o.schema), o.name, granteeName(g.Grantee), one.String(), privilege.Shown(g.Grantor), g.Options&one != 0)
				}
			}
		}
	}
	for _, t := range slices.Concat(s.Meta.Tables, s.Meta.Views) {
		for i := 0; len(t.ACL.ColumnGrants()) > 0 && i < len(t.Columns); i++ {
			name := catalog.QuoteIdent(t.Name) + "." + catalog.QuoteIdent(t.Columns[i].Name)
			for _, g := range t.ACL.OfColumn(t.ColumnID(i)) {
				for one := range g.Privileges.Each() {
					r.add("column", t.Schema, name, granteeName(g.Grantee), one.String(), privilege.Shown(g.Grantor), g.Options&one != 0)
				}
			}
		}
	}
}

func fillDefaults(s *State, r *rows) {
	for _, d := range s.Meta.Policy.OrInitial().Defaults {
		for one := range d.Privileges.Each() {
			r.add(privilege.Shown(d.Grantor), orNull(d.Schema), string(d.Kind), granteeName(d.Grantee), one.String(), d.Options&one != 0)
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
		for _, t := range slices.Concat(s.Meta.Tables, s.Meta.Views) {
			for _, g := range t.ACL.Entries(privilege.Table) {
				if !concerns(access, g, public) {
					continue
				}
				for one := range g.Privileges.Each() {
					r.add(privilege.Shown(g.Grantor), granteeName(g.Grantee), Catalog, t.Schema, t.Name, one.String(),
						yesNo(g.Options&one != 0 || g.Grantee == t.ACL.OwnerName()), yesNo(one == privilege.Select))
				}
			}
		}
	}
}
