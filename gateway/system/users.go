package system

// fillUsers has a row per user, sorted by name.
func fillUsers(s *State, r *rows) {
	for _, u := range s.Meta.Users {
		if !u.NoLogin {
			r.row().set("user_id", u.ID).set("user_name", u.Name).set("superuser", u.Superuser).set("has_password", u.PasswordHash != "")
		}
	}
}
