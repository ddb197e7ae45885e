package txn

import (
	"context"
	"slices"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/session"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// KeepsSnapshot reports whether all statements of a transaction share one snapshot under an isolation level.
func KeepsSnapshot(level string) bool {
	return level == session.RepeatableRead || level == session.Serializable
}

// RequireSerializable fails while the gate of SERIALIZABLE is closed.
func RequireSerializable(c *cluster.Client) error {
	return c.RequireGate(compat.Serializable, "the isolation level SERIALIZABLE")
}

// IsSerializable reports whether the statement runs under SERIALIZABLE. Outside a transaction, the session's default decides.
func (e Env) IsSerializable() bool {
	if e.Tx != nil {
		return e.Tx.Snapshot.serializable()
	}
	return e.Settings != nil && e.Settings.DefaultIsolation == session.Serializable
}

// ImplicitAsSession is Implicit for a statement whose writes depend on its reads. The transaction is serializable if that
// is the session's default.
func (m *Manager) ImplicitAsSession(ctx context.Context, state stmtstate.State, optimistic bool, f func(context.Context, Env) error) error {
	return m.Implicit(ctx, state, optimistic, func(ctx context.Context, env Env) error {
		if env.In(nil).IsSerializable() {
			if err := env.Tx.SetIsolation(ctx, session.Serializable); err != nil {
				return err
			}
		}
		return f(ctx, env)
	})
}

// SetIsolation sets one of the levels of package session. It applies from the next statement on. SERIALIZABLE covers a
// whole transaction, so it can be neither entered nor left once there is a snapshot.
func (t *Transaction) SetIsolation(ctx context.Context, level string) error {
	if level == session.Serializable {
		if err := RequireSerializable(t.manager.cluster); err != nil {
			return err
		}
	}
	return t.withStatementLock(ctx, stmtstate.None, func(context.Context) error { // SET and BEGIN hold no slot.
		t.mu.Lock()
		defer t.mu.Unlock()
		entersOrLeaves := (level == session.Serializable) != (t.Snapshot.isolation == session.Serializable)
		if entersOrLeaves && t.Snapshot.at != 0 {
			return sqlstate.New(sqlstate.ActiveTransaction, "the isolation level cannot change to or from SERIALIZABLE after the transaction's first query").
				WithHint("Roll back, and choose the level in BEGIN.")
		}
		if inSavepoint := slices.ContainsFunc(t.levels, isSavepoint); entersOrLeaves && inSavepoint { // ROLLBACK TO would not restore the level.
			return sqlstate.New(sqlstate.ActiveTransaction, "the isolation level cannot change to or from SERIALIZABLE after a savepoint").
				WithHint("Roll back, and choose the level in BEGIN.")
		}
		if !KeepsSnapshot(t.Snapshot.isolation) { // The last statement's snapshot was not kept.
			t.Snapshot.read, t.Snapshot.outdated = false, true
		}
		t.Snapshot.isolation, t.local.result = level, nil
		return nil
	})
}

// FixedSnapshot returns the snapshot that all statements of the transaction share, and the metadata as of
// then. That is nil before the first statement that needs one, under READ COMMITTED, and if t is nil.
func (t *Transaction) FixedSnapshot() (uint64, *metastore.MetaSnapshot) {
	if t == nil {
		return 0, nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Snapshot.at == 0 || t.Snapshot.outdated || !KeepsSnapshot(t.Snapshot.isolation) {
		return 0, nil
	}
	return t.Snapshot.at, t.Snapshot.meta
}

// Outdated aborts the transaction, and returns the error for a statement that is valid only under the snapshot's
// definitions. cause is the statement's error under the current definitions.
func (t *Transaction) Outdated(cause error) error {
	err := sqlstate.New(sqlstate.SerializationFailure, "a definition that the statement needs was changed or dropped after the transaction's snapshot").
		WithDetail("%s", describeCause(cause)).WithHint("Roll back, and run the transaction again.")
	t.mu.do(func() { t.abortAsync(err, true) })
	return err
}
