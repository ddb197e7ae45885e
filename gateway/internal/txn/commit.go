package txn

import (
	"cmp"
	"context"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/effects"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/twophase"
	"skein/internal/proto/lockmove"
	"skein/sqlstate"
)

// Commit atomically makes all writes and catalog changes visible. It ends the transaction whatever the outcome. After
// error 40003 the transaction may have committed, so its staged rows and hidden tables are left in place. After any
// other error it has not.
func (t *Transaction) Commit(ctx context.Context, state stmtstate.State) error {
	var cause error
	t.mu.do(func() {
		t.abortIfDoomed()
		t.running, cause = t.running+1, cmp.Or(t.failure, t.postgres.failed)
	})
	if cause != nil {
		t.Rollback()
		return sqlstate.New(sqlstate.SerializationFailure, "the transaction was aborted, and nothing is committed").
			WithDetail("%s", describeCause(cause)).WithHint("Run the transaction again.")
	}
	err := t.withStatementLock(ctx, state, func(ctx context.Context) error {
		t.merge(1)
		if err := t.Deferred.checkAll(ctx); err != nil {
			return err
		}
		t.mu.do(func() { t.writtenVersions.list = nil }) // The commit changes tables itself, and must not be cancelled for that.
		err := redactCommitError(ctx, t, t.commit(ctx))
		if !twophase.MustAbort(err) {
			t.Writes.detach()
			t.Catalog.detach(err == nil)
		}
		if err == nil {
			t.Cursors.committed()
			t.Outcomes.report(0, outcomeCommitted)
		} else if !twophase.MustAbort(err) {
			t.Outcomes.report(0, outcomeUnknown)
		}
		t.discard()
		t.end()
		return err
	})
	if !t.Ended() {
		t.Rollback()
	}
	if retry.NeedsReplan(err) {
		return sqlstate.New(sqlstate.SerializationFailure, "a table changed while the transaction committed, and nothing is committed").
			WithDetail("%s", describeCause(err)).WithHint("Run the transaction again.")
	}
	return err
}

// commit commits a transaction that has one level.
func (t *Transaction) commit(ctx context.Context) error {
	t.assertCommittable()
	if err := t.Catalog.dropExpiring(ctx); err != nil {
		return err
	}
	changes := len(t.Catalog.definitions) > 0
	for _, writes := range t.Writes.lastLayers() {
		if id := writes.table.ID; t.Catalog.dropped(id) || abandonsState(t, writes.table) {
			t.Writes.dropTable(id)
		}
		changes = changes || writes.changesRows()
	}
	if !changes && t.Reads.undidChecked {
		return t.checkReads(ctx, t.id, t.manager.cluster.Clock.EndMicrosecond())
	}
	if !changes { // Rows that were only locked need no check.
		return nil
	}
	if len(t.Catalog.definitions) > 0 && t.needsReadCheck() {
		if err := t.lockReadTables(ctx); err != nil {
			return err
		}
	}
	return retry.Keeping.Do(ctx, t.manager.cluster.Backoff, func(a retry.Attempt) (again bool, err error) {
		if a.Cause != nil {
			t.Snapshot.Renew()
		}
		err = commitAs(ctx, t, lockmove.CommitID(t.id, a.N))
		return twophase.MustAbort(err) && mayBeRerouted(err), err
	})
}

// commitAs makes one attempt to commit the writes, on the present tablets.
func commitAs(ctx context.Context, t *Transaction, id string) error {
	if err := t.Locks.reroute(ctx); err != nil {
		return err
	}
	opts := tablewrite.Options{State: t.Locks.state, ParentID: t.id, Catalog: t.Catalog.present}
	g := t.manager.writes.BeginGroup(id, t.Snapshot.At(), func(table *catalog.Table) (*tablewrite.Writer, error) { return t.manager.writes.Begin(table, opts) })
	g.Catalog, g.Confirm = t.Catalog.list(), t.confirm
	if t.needsReadCheck() {
		g.CheckReads = func(ctx context.Context, timestamp uint64) error { return t.checkReads(ctx, id, timestamp) }
	}
	for _, writes := range t.Writes.lastLayers() {
		if err := t.addWriter(ctx, g, writes); err != nil {
			return err
		}
	}
	err := g.Commit(ctx)
	if twophase.MustAbort(err) && mayBeRerouted(err) {
		g.AwaitAbort()
	}
	for _, p := range g.Participants() {
		t.Locks.released(lockSite{p.Tablet, p.Worker})
	}
	if !twophase.MustAbort(err) {
		effects.Note(ctx)
	}
	t.manager.cluster.Monitor.NoteCommit()
	return err
}

// redactCommitError returns the error of a commit as the transaction's role may see it. SET LOCAL ROLE ends
// with the transaction, so the caller of Commit cannot decide that.
func redactCommitError(ctx context.Context, t *Transaction, err error) error {
	if !constraint.QuotesValues(err) {
		return err
	}
	var written []constraint.Written
	for _, writes := range t.Writes.lastLayers() {
		written = append(written, constraint.Written{Table: writes.table})
	}
	return t.manager.Redact(ctx, t, err, written...)
}

// addWriter gives a group the writes to a table.
func (t *Transaction) addWriter(ctx context.Context, g *tablewrite.Group, writes *tableWrites) error {
	staged := false
	for _, tablet := range writes.tablets {
		staged = staged || len(tablet.staged) > 0
	}
	if staged { // A transaction that absorbs has no segments of its own.
		if err := t.Writes.flush(ctx, writes); err != nil && (writes.rows > 0 || sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded) {
			return err
		}
	}
	table, err := t.Catalog.latest(writes.table)
	if err == nil {
		_, err = t.Writes.of(table)
	}
	if err == nil {
		err = t.Locks.confirmLocks(ctx, table, writes)
	}
	if err != nil {
		return err
	}
	w, err := g.Writer(table)
	if err != nil {
		return err
	}
	t.Catalog.removeDroppedKeys(table, &writes.pending)
	w.Resume(writes.changes())
	return nil
}
