package system

import (
	"slices"
	"strings"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sql/bind"
)

func ownerName(acl *privilege.ACL) string { return privilege.Shown(acl.OwnerName()) }

// users returns the cluster's users, and the calling superuser if the cluster does not store that user.
func (s *State) users() []metastore.User {
	users := slices.DeleteFunc(slices.Clone(s.Meta.Users), func(u metastore.User) bool { return u.Name == privilege.SystemName })
	if _, known := s.Meta.User(s.User); !known && s.User != privilege.SystemName && s.Role == privilege.System {
		users = append(users, metastore.User{Name: s.User, Superuser: true, PasswordHash: "none"})
	}
	return users
}

// roles are the users, the system role and the predefined roles.
func (s *State) roles() []metastore.User {
	roles := append([]metastore.User{{Name: privilege.SystemName, Superuser: true, NoLogin: true}}, s.users()...)
	for _, name := range privilege.Predefined() {
		roles = append(roles, metastore.User{Name: name, NoLogin: true})
	}
	if s.PostgreSQL {
		roles = append(roles, metastore.User{Name: privilege.DatabaseOwner, NoLogin: true})
	}
	return roles
}

// RoleNames lists the roles by their identifiers.
func RoleNames(s State) (list []bind.ObjectText) {
	for _, u := range s.roles() {
		list = append(list, bind.ObjectText{OID: roleOID(u.Name), Text: u.Name})
	}
	return list
}

// canLogIn reports whether a user has a way to log in. For a PostgreSQL session, it reports the LOGIN attribute.
func canLogIn(s *State, u metastore.User) bool {
	return u.CanLogIn() || (u.Link != nil || s.PostgreSQL) && !u.NoLogin
}

// validUntil returns the time at which a password expires, or nil.
func validUntil(u metastore.User) any {
	if u.ValidUntil == nil {
		return nil
	}
	return time.UnixMicro(*u.ValidUntil)
}

// DependsOnRole reports whether the rows of a system table depend on the role that reads it.
func DependsOnRole(t *catalog.Table) bool {
	return t.Schema != ImplicitSchema || strings.HasPrefix(t.Name, "pg_stat") || ShowsSessions(t) || ShowsPositions(t)
}

func fillRoles(s *State, r *rows) {
	for _, u := range s.roles() {
		addRole(s, r, u).set("rolconfig", s.roleConfig(u.Name))
	}
}

// addRole begins a row of pg_roles or pg_authid.
func addRole(s *State, r *rows, u metastore.User) *rows {
	system := u.Name == privilege.SystemName
	createsRoles := system || u.Superuser && !s.PostgreSQL // PostgreSQL shows the attribute, which a superuser does not need.
	return r.row().set("oid", roleOID(u.Name)).set("rolname", u.Name).set("rolsuper", u.Superuser).set("rolcreaterole", createsRoles).
		set("rolcreatedb", system).set("rolcanlogin", canLogIn(s, u)).set("rolbypassrls", system || u.BypassRLS).
		set("rolinherit", !u.NoInherit).set("rolvaliduntil", validUntil(u)).set("rolconnlimit", connectionLimit(u))
}

func fillUser(s *State, r *rows) {
	for _, u := range s.users() {
		if !u.NoLogin {
			r.row().set("usename", u.Name).set("usesysid", roleOID(u.Name)).set("usesuper", u.Superuser).set("usebypassrls", u.BypassRLS).
				set("valuntil", validUntil(u)).set("useconfig", s.roleConfig(u.Name))
		}
	}
}

func fillOwnRoles(s *State, r *rows) {
	for _, u := range s.Meta.Users {
		r.row().set("role_name", u.Name).set("can_login", !u.NoLogin).set("superuser", u.Superuser).set("bypass_rls", u.BypassRLS)
	}
	for _, name := range privilege.Predefined() {
		r.row().set("role_name", name).set("predefined", true)
	}
}

func fillAuthMembers(s *State, r *rows) {
	for _, m := range s.Meta.Policy.OrInitial().Members {
		member := roleOID(m.Member)
		if m.Member == privilege.Public {
			member = 0
		}
		r.row().set("roleid", roleOID(m.Role)).set("member", member).set("grantor", ownerOID).set("admin_option", m.Admin)
	}
}

func fillGroups(s *State, r *rows) {
	for _, u := range s.roles() {
		if canLogIn(s, u) {
			continue
		}
		members := []int64{}
		for _, m := range s.Meta.Policy.OrInitial().Members {
			if m.Role == u.Name && m.Member != privilege.Public {
				members = append(members, roleOID(m.Member))
			}
		}
		r.row().set("groname", u.Name).set("grosysid", roleOID(u.Name)).set("grolist", members)
	}
}

// fillApplicableRoles lists the memberships that the role has, or only those with the admin option.
func fillApplicableRoles(admin bool) func(*State, *rows) {
	return func(s *State, r *rows) {
		access := s.Meta.AccessOf(s.Role)
		for _, m := range s.Meta.Policy.OrInitial().Members {
			if access.Is(m.Member) && (m.Admin || !admin) {
				r.row().set("grantee", granteeName(m.Member)).set("role_name", m.Role).set("is_grantable", yesNo(m.Admin))
			}
		}
	}
}

func fillEnabledRoles(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, u := range s.roles() {
		if access.Is(u.Name) {
			r.row().set("role_name", u.Name)
		}
	}
}
