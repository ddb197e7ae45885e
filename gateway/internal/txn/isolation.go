package txn

import (
	"context"

	"skein/gateway/internal/stmtstate"
	"skein/gateway/session"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// SetIsolation sets one of the levels of package session. It applies from the next statement on.
func (t *Transaction) SetIsolation(ctx context.Context, level string) error {
	return t.withStatementLock(ctx, stmtstate.None, func(context.Context) error { // SET and BEGIN hold no slot.
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.Snapshot.isolation != session.RepeatableRead { // The last statement's snapshot was not kept.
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
	if t.Snapshot.at == 0 || t.Snapshot.outdated || t.Snapshot.isolation != session.RepeatableRead {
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
