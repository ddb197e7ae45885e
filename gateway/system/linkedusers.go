package system

// fillLinkedUsers has a row per user of single sign-on. Only a superuser sees the rows of other users.
func fillLinkedUsers(s *State, r *rows) {
	all := s.Meta.AccessOf(s.Role).Superuser
	for _, u := range s.Meta.Users {
		if u.Link != nil && (all || u.Name == s.User) {
			r.row().set("user_name", u.Name).set("issuer", u.Link.Issuer).set("subject", u.Link.Subject).
				set("roles", append([]string{}, u.Link.Roles...)).set("superuser", u.Link.Superuser)
		}
	}
}
