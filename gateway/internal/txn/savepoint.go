package txn

import (
	"context"

	"skein/gateway/internal/stmtstate"
	"skein/sqlstate"
)

// maxSavepoints bounds the savepoints that a transaction has at a time.
const maxSavepoints = 10_000

// level is the part of a transaction since a savepoint or the start of a statement.
//
// # Savepoints
//
// A transaction is a stack of levels. Its writes, catalog changes, settings, cursors and audit records are each tagged
// with the index of their level, and beginLevel, merge and undo keep them in step. A statement that writes runs in its
// own level, which makes it atomic.
//
// Invariant: undoing a level never depends on reaching a worker. Deletes and buffered inserts exist only on the
// gateway. Staged rows belong to subtransactions, which a read or the commit includes only if the gateway names them. A
// lost abort therefore only wastes space. Rows staged under the transaction's own id could not be rolled back in this
// way.
type level struct {
	name  string // of the savepoint, or ""
	locks uint64 // the LockSet's number of the savepoint
}

func isSavepoint(l level) bool { return l.name != "" }

// Savepoint marks the present state. Of several savepoints with one name, the newest counts.
func (t *Transaction) Savepoint(ctx context.Context, state stmtstate.State, name string) error {
	return t.withStatementLock(ctx, state, func(ctx context.Context) error {
		if len(t.levels) > maxSavepoints {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the transaction has %d savepoints", maxSavepoints).WithHint("Release those that are not needed.")
		}
		t.Writes.fold(ctx)
		t.beginLevel(name)
		return nil
	})
}

// Release removes a savepoint and all later ones, and keeps their writes.
func (t *Transaction) Release(ctx context.Context, state stmtstate.State, name string) error {
	return t.atSavepoint(ctx, state, name, t.merge)
}

// RollbackTo undoes the writes since a savepoint, releases the locks that were taken since, and keeps the savepoint.
func (t *Transaction) RollbackTo(ctx context.Context, state stmtstate.State, name string) error {
	return t.atSavepoint(ctx, state, name, t.rollbackTo)
}

func (t *Transaction) rollbackTo(at int) {
	savepoint := t.levels[at]
	if t.Snapshot.serializable() {
		t.Writes.eachLayerSince(at, t.Reads.addUndone)
	}
	t.undo(at)
	t.Locks.releaseSince(savepoint.locks)
	t.beginLevel(savepoint.name)
}

func (t *Transaction) atSavepoint(ctx context.Context, state stmtstate.State, name string, f func(at int)) error {
	return t.withStatementLock(ctx, state, func(context.Context) error {
		for at := len(t.levels) - 1; at > 0; at-- {
			if t.levels[at].name == name {
				f(at)
				return nil
			}
		}
		return sqlstate.New(sqlstate.InvalidSavepoint, "savepoint %q does not exist", name)
	})
}

// beginLevel adds a level, with the name of a savepoint or "".
func (t *Transaction) beginLevel(name string) {
	t.mu.do(func() { t.local.level = len(t.levels) })
	t.Outcomes.level = len(t.levels)
	begun := level{name: name}
	if name != "" {
		begun.locks = t.Locks.newSavepoint()
	}
	t.Catalog.level, t.levels = len(t.levels), append(t.levels, begun)
	t.Writes.beginLevel()
}

// merge moves the levels from at on into the one before.
func (t *Transaction) merge(at int) {
	t.mu.do(func() { t.local.merge(at) })
	t.Cursors.merge(at)
	t.Advisory.merge(at)
	t.Outcomes.merge(at)
	t.levels = t.levels[:at]
	t.Catalog.merge(at)
	t.Writes.merge(at)
	t.Deferred.levels.merge(at)
}

// undo removes the levels from at on, and drops what they have staged and created.
func (t *Transaction) undo(at int) {
	t.Cursors.undo(at)
	t.Outcomes.report(at, outcomeRolledBack)
	t.mu.do(func() {
		t.local.cut(at)
		t.writtenVersions.list = t.writtenVersions.list[:0] // They may name a draft that is being undone. The list is rebuilt when the statement lock is released.
	})
	t.levels = t.levels[:at]
	t.Writes.undo(at)
	t.Deferred.levels.undo(at)
	t.Catalog.undo(at)
	t.Advisory.undo(at)
}
