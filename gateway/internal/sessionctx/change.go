package sessionctx

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"skein/gateway/internal/audit"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
)

// Change is SET or RESET of one setting.
type Change struct {
	Name   string
	Values []string // nil for RESET
	// Local lets the value last until the transaction ends. Outside one, the value is only checked.
	Local bool
}

// Change changes a setting of a session, and returns settings that have the new value.
func (m *Manager) Change(ctx context.Context, tx *txn.Transaction, s *session.Session, c Change) (_ *session.Settings, err error) {
	name, err := session.Name(c.Name)
	if err != nil {
		return nil, err
	}
	if err := m.checkMirrorGate(ctx, name); err != nil && c.Values != nil {
		return nil, err
	}
	if err := m.checkIsolationGate(ctx, name, c.Values...); err != nil {
		return nil, err
	}
	t := TransactionOf(tx, s)
	switch name {
	case "role", session.AuthorizationSetting:
		if err := checkRoleChange(ctx, name); err != nil {
			return nil, err
		}
		if c.Values == nil && m.SettingsOf(ctx, t, s).Role == "" { // Connection pools reset the role constantly, which is not worth an audit record.
			break
		}
		fallthrough
	case "row_security":
		c.Name = name
		defer func() { m.record(ctx, c, err) }()
	}
	if t != nil && c.Values != nil && (name == session.IsolationSetting || name == session.ReadOnlySetting) {
		err := setMode(ctx, t, name, c.Values)
		return m.SettingsOf(ctx, t, s), err
	}
	changed := m.Shown(ctx, s, t.Settings(m.OwnSettings(ctx, s)))
	if c.Values == nil {
		err = changed.Reset(name, m.Defaults(ctx, s))
	} else if err = changed.Set(name, c.Values...); err == nil && name == "role" && changed.Role != "" {
		err = m.CheckRole(ctx, changed.Role)
	}
	if err == nil && name == session.AuthorizationSetting { // The session's user cannot change, so this only ends SET ROLE.
		name, err = "role", changed.Set("role", "none")
	}
	if err == nil {
		err = s.Declare(name)
	}
	if err != nil {
		return nil, err
	}
	return changed, m.keep(ctx, t, s, txn.Setting{Name: name, From: changed.Only(name), Local: c.Local})
}

// record writes a change to the audit log.
func (m *Manager) record(ctx context.Context, c Change, err error) {
	if c.Name == "role" && slices.Equal(c.Values, []string{"none"}) {
		c.Values = nil
	}
	audit.Record(ctx, m.audit, audit.Setting, m.cluster.Signer.Caller(ctx).User, err,
		slog.String("name", c.Name), slog.String("value", fmt.Sprintf("%.128s", strings.Join(c.Values, ", "))), slog.Bool("local", c.Local))
}

func setMode(ctx context.Context, t *txn.Transaction, name string, values []string) error {
	if name == session.ReadOnlySetting {
		readOnly, err := session.ParseReadOnly(values...)
		if err != nil {
			return err
		}
		return t.SetReadOnly(readOnly)
	}
	level, err := session.ParseIsolation(name, values...)
	if err != nil {
		return err
	}
	return t.SetIsolation(ctx, level)
}

// ResetAll resets the settings of a session, apart from its role.
func (m *Manager) ResetAll(ctx context.Context, tx *txn.Transaction, s *session.Session) error {
	t, defaults := TransactionOf(tx, s), m.Defaults(ctx, s)
	changes := m.SettingsOf(ctx, t, s).NoRowSecurity != defaults.NoRowSecurity
	err := m.keep(ctx, t, s, txn.Setting{From: defaults})
	if changes {
		m.record(ctx, Change{Name: "row_security"}, err)
	}
	return err
}

// keep stores a change in the transaction if a rollback must undo it, and otherwise in the session. t may be nil.
func (m *Manager) keep(ctx context.Context, t *txn.Transaction, s *session.Session, c txn.Setting) error {
	switch {
	case t != nil && (c.Local || t.FollowsPostgreSQL()):
		return t.Set(c)
	case c.Local:
		return nil
	case t != nil:
		t.DropLocal(c.Name)
	}
	return m.Apply(ctx, s, c)
}

// Apply makes changes permanent in a session.
func (m *Manager) Apply(ctx context.Context, s *session.Session, changes ...txn.Setting) error {
	if len(changes) == 0 {
		return nil
	}
	return s.Change(func(to *session.Settings) error {
		defaults := m.Defaults(ctx, s)
		for _, c := range changes {
			if err := to.Reset(c.Name, c.From); err != nil {
				return err
			}
		}
		*to = *to.Over(defaults)
		return nil
	})
}
