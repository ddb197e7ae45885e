package system

import "skein/sqlstate"

// fillAuthID fills pg_authid. No table shows a password's hash, and NULL would say that the role has no password. A
// statement that reads one therefore fails.
func fillAuthID(s *State, r *rows) {
	if !s.Meta.AccessOf(s.Role).Superuser {
		r.refusal = sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for table pg_authid").WithHint("Read pg_roles.")
		return
	}
	for _, u := range s.roles() {
		if !r.wants(roleOID(u.Name), "rolname", u.Name) {
			continue
		}
		if stored, _ := s.Meta.User(u.Name); stored.PasswordHash != "" && r.needs("rolpassword") {
			r.refusal = sqlstate.New(sqlstate.FeatureNotSupported, "reading the password of role %q is not supported", u.Name).
				WithHint("Leave out rolpassword, or read pg_roles.")
			return
		}
		addRole(s, r, u)
	}
}
