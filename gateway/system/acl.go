package system

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/privilege"
)

// aclOf is the value of a column such as relacl. It is NULL for the grants that PostgreSQL gives a new object.
func aclOf(k privilege.Kind, acl *privilege.ACL) either {
	var out either
	grants, owner := acl.Entries(k), acl.OwnerName()
	if len(grants) != 1 || grants[0].Grantee != owner || grants[0].Privileges != k.All() {
		out.flight = acl.Text(k)
	}
	usual := initialGrants(k, owner)
	if len(grants) != len(usual) || slices.ContainsFunc(grants, func(g privilege.Grant) bool { return !slices.Contains(usual, g) }) {
		out.postgres = aclItems(k, grants)
	}
	return out
}

// initialGrants are those that a NULL stands for in PostgreSQL.
func initialGrants(k privilege.Kind, owner string) []privilege.Grant {
	own := privilege.Grant{Grantee: owner, Grantor: owner, Privileges: k.All()}
	switch {
	case k.Open():
		return []privilege.Grant{{Grantee: privilege.Public, Grantor: owner, Privileges: k.All()}, own}
	case k == privilege.Database:
		return []privilege.Grant{{Grantee: privilege.Public, Grantor: owner, Privileges: privilege.Temporary | privilege.Connect}, own}
	}
	return []privilege.Grant{own}
}

// aclItems returns the text of each grant as an aclitem.
func aclItems(k privilege.Kind, grants []privilege.Grant) []string {
	items := make([]string, len(grants))
	for i, g := range grants {
		rights := privilege.ACL{Grants: []privilege.Grant{{Grantee: privilege.Public, Privileges: g.Privileges, Options: g.Options}}}
		letters, _, _ := strings.Cut(strings.TrimPrefix(rights.Text(k), "{"), "/")
		items[i] = letters + "/" + aclName(g.Grantor)
		if g.Grantee != privilege.Public {
			items[i] = aclName(g.Grantee) + items[i]
		}
	}
	return items
}

func aclName(role string) string {
	name := privilege.Shown(role)
	if strings.Trim(strings.ToLower(name), "abcdefghijklmnopqrstuvwxyz0123456789_") != "" {
		return sqllex.QuoteName(name)
	}
	return name
}

// defaultACL is a row of pg_default_acl.
type defaultACL struct {
	oid          int64
	role, schema string
	kind         privilege.Kind
	grants       []privilege.Grant
}

// defaultACLs has an entry for each role, schema and kind. One for all schemas includes the initial grants.
func defaultACLs(s *State) (list []defaultACL) {
	type key struct {
		role, schema string
		kind         privilege.Kind
	}
	var keys []key
	grants := map[key][]privilege.Grant{}
	for _, d := range s.Meta.Policy.OrInitial().Defaults {
		k := key{d.Grantor, d.Schema, d.Kind}
		if grants[k] == nil {
			if keys = append(keys, k); d.Schema == "" {
				grants[k] = initialGrants(d.Kind, d.Grantor)
			}
		}
		if d.Closes() {
			grants[k] = slices.DeleteFunc(grants[k], func(g privilege.Grant) bool { return g.Grantee == privilege.Public })
		} else {
			grants[k] = append(grants[k], d.Grant)
		}
	}
	for _, k := range keys {
		list = append(list, defaultACL{hashOID(k.role + "\x00" + k.schema + "\x00" + string(k.kind)), k.role, k.schema, k.kind, grants[k]})
	}
	return list
}

func fillDefaultACLs(s *State, r *rows) {
	codes := map[privilege.Kind]string{privilege.Table: "r", privilege.Sequence: "S", privilege.Function: "f", privilege.Type: "T", privilege.Schema: "n"}
	for _, k := range defaultACLs(s) {
		var schema int64
		if k.schema != "" {
			schema = s.SchemaOID(k.schema)
		}
		r.row().set("oid", k.oid).set("defaclrole", roleOID(k.role)).set("defaclnamespace", schema).
			set("defaclobjtype", codes[k.kind]).set("defaclacl", aclItems(k.kind, k.grants))
	}
}

// columnACL is the value of attacl. It is NULL for a column without grants of its own.
func columnACL(t *catalog.Table, ordinal int) either {
	grants := t.ACL.OfColumn(t.ColumnID(ordinal))
	if grants == nil {
		return either{}
	}
	return either{flight: (&privilege.ACL{Grants: grants}).Text(privilege.Table), postgres: aclItems(privilege.Table, grants)}
}

// fillColumnPrivileges lists for each column its own grants and those on its table.
func fillColumnPrivileges(public bool) func(*State, *rows) {
	return func(s *State, r *rows) {
		access := s.Meta.AccessOf(s.Role)
		for _, t := range s.standardRelations() {
			for i := 0; !t.System && i < len(t.Columns); i++ {
				type entry struct {
					grantor, grantee string
					privilege        privilege.Set
					grantable        bool
				}
				listed := map[entry]bool{}
				for _, g := range t.ACL.ForColumn(t.ColumnID(i)).Grants {
					for one := range (g.Privileges & privilege.OnColumns).Each() {
						e := entry{g.Grantor, g.Grantee, one, g.Options&one != 0 || g.Grantee == t.ACL.OwnerName()}
						if concerns(access, g, public) && !listed[e] {
							listed[e] = true
							r.row().setGrant(g).setColumn(t, i).set("privilege_type", one.String()).set("is_grantable", yesNo(e.grantable))
						}
					}
				}
			}
		}
	}
}

// fillUsagePrivileges lists USAGE on sequences.
func fillUsagePrivileges(public bool) func(*State, *rows) {
	return func(s *State, r *rows) {
		access := s.Meta.AccessOf(s.Role)
		for _, q := range selected(s).sequences {
			for _, g := range q.ACL.Entries(privilege.Sequence) {
				if g.Privileges&privilege.Usage != 0 && concerns(access, g, public) {
					r.row().setGrant(g).set("object_schema", q.Schema).set("object_name", q.Name).set("object_type", "SEQUENCE").
						set("privilege_type", "USAGE").set("is_grantable", yesNo(g.Options&privilege.Usage != 0 || g.Grantee == q.ACL.OwnerName()))
				}
			}
		}
	}
}
