package system

// linkedUsersTable has a row per user of single sign-on. Only a superuser sees those of others.
var linkedUsersTable = define("linked_users", fillLinkedUsers, text("user_name"), text("issuer"), text("subject"), textArray("roles"), flag("superuser"))

func fillLinkedUsers(s *State, r *rows) {
	all := s.Meta.AccessOf(s.Role).Superuser
	for _, u := range s.Meta.Users {
		if u.Link != nil && (all || u.Name == s.User) {
			r.add(u.Name, u.Link.Issuer, u.Link.Subject, append([]string{}, u.Link.Roles...), u.Link.Superuser)
		}
	}
}
