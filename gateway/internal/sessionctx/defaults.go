package sessionctx

import (
	"context"
	"sync"

	"skein/gateway/internal/caller"
	"skein/gateway/session"
	"skein/internal/base/compat"
	"skein/internal/privilege"
)

// userDefaults caches the defaults of the users who have made a call under one policy.
type userDefaults struct {
	policy *privilege.Policy
	byUser sync.Map // of userKey to *session.Settings
}

type userKey struct {
	name      string
	superuser bool
	postgres  bool
}

// Defaults returns the settings that RESET restores in a session, with the caller's limits. They are those of the user
// who has logged in, regardless of SET ROLE. The session may be nil.
func (m *Manager) Defaults(ctx context.Context, s *session.Session) *session.Settings {
	user := m.userDefaults(ctx, s.PostgreSQL())
	call, isCall := caller.Of(ctx).(caller.Call)
	if isCall && call.Schema() != "" && m.cluster.Current().Meta.Compatibility.Open(compat.SchemaHeader) {
		user = user.WithSchema(call.Schema())
	}
	return s.Defaults(user)
}

// StartPostgreSQL marks the caller's new session as a PostgreSQL client's, and applies its startup parameters.
func (m *Manager) StartPostgreSQL(ctx context.Context, s *session.Session, parameters [][2]string) error {
	user := m.userDefaults(ctx, true)
	for _, p := range parameters {
		if err := m.checkMirrorGate(ctx, p[0]); err != nil {
			return err
		}
		if err := m.checkIsolationGate(ctx, p[0], p[1]); err != nil {
			return err
		}
	}
	if err := s.StartPostgreSQL(user, parameters); err != nil {
		return err
	}
	asked := s.Settings()
	if asked.NoRowSecurity != user.NoRowSecurity {
		m.record(ctx, Change{Name: "row_security", Values: []string{map[bool]string{true: "off", false: "on"}[asked.NoRowSecurity]}}, nil)
	}
	if asked.Role == user.Role {
		return nil
	}
	var err error
	if asked.Role != "" {
		err = m.CheckRole(ctx, asked.Role)
	}
	m.record(ctx, Change{Name: "role", Values: []string{asked.Role}}, err)
	return err
}

// userDefaults returns the defaults of a protocol, overridden by those of the caller's role.
func (m *Manager) userDefaults(ctx context.Context, postgres bool) *session.Settings {
	base := m.store.Defaults()
	if postgres {
		base = m.postgresDefaults
	}
	policy := m.cluster.Current().Meta.Policy
	if policy == nil || len(policy.Settings) == 0 {
		return base
	}
	cache := m.defaults.Load()
	if cache == nil || cache.policy != policy {
		cache = &userDefaults{policy: policy}
		m.defaults.Store(cache)
	}
	who := m.cluster.Signer.Caller(ctx)
	key := userKey{who.User, who.Superuser, postgres}
	found, ok := cache.byUser.Load(key)
	if !ok {
		found, _ = cache.byUser.LoadOrStore(key, base.ForUser(policy, who.User, who.Superuser))
	}
	return found.(*session.Settings)
}

// OwnSettings returns the user's current defaults, overridden by what the session has set. The session may be nil. The
// result lacks the changes of SET LOCAL, and may exceed the user's limits.
func (m *Manager) OwnSettings(ctx context.Context, s *session.Session) *session.Settings {
	if s == nil {
		return m.Defaults(ctx, nil)
	}
	return s.Settings().Over(m.Defaults(ctx, s))
}
