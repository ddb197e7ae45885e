package session

import (
	"slices"
	"strings"
	"sync/atomic"
)

// startup has the startup parameters of a PostgreSQL client, over the user's defaults at the login.
type startup struct {
	given *Settings
	last  atomic.Pointer[[2]*Settings] // the argument and the result of the last call of Session.Defaults
}

// StartPostgreSQL marks a new session as a PostgreSQL client's. Its startup parameters override the user's defaults,
// and RESET returns to them. No other goroutine may use the session yet.
func (s *Session) StartPostgreSQL(user *Settings, parameters [][2]string) error {
	given := *user
	for _, p := range parameters {
		name, err := Name(p[0])
		if err != nil {
			return err
		}
		values, err := Values(name, p[1])
		if err == nil {
			err = given.Set(name, values...)
		}
		if err == nil {
			err = s.Declare(name)
		}
		if err != nil {
			return err
		}
	}
	s.startup = &startup{given: &given}
	s.settings.Store(s.Defaults(user))
	return nil
}

// PostgreSQL reports whether the session is that of a PostgreSQL client. The session may be nil.
func (s *Session) PostgreSQL() bool { return s != nil && s.startup != nil }

// Defaults returns the values that RESET restores, given the user's current defaults. The session may be nil. As in
// PostgreSQL, a client of that protocol keeps the defaults that applied at its login. Only its limits track later
// changes.
func (s *Session) Defaults(user *Settings) *Settings {
	if !s.PostgreSQL() {
		return user
	}
	if last := s.startup.last.Load(); last != nil && last[0] == user {
		return last[1]
	}
	out := *s.startup.given
	out.Limits, out.explicit, out.defaults = user.Limits, nil, &out
	s.startup.last.Store(&[2]*Settings{user, &out})
	return &out
}

// WithSchema returns defaults whose search path starts with a schema. The other schemas stay, so that a name which is
// found without that schema is also found with it.
func (s *Settings) WithSchema(name string) *Settings {
	out := *s
	others := slices.DeleteFunc(slices.Clone(s.SearchPath), func(other string) bool { return other == name })
	out.SearchPath, out.defaults = append([]string{strings.ToValidUTF8(name, "?")}, others...), &out
	return &out
}
