package txn

import (
	"cmp"
	"context"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/pb"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/twophase"
	"skein/planner"
	"skein/sqlstate"
)

// collector connects a transaction with its subtransactions. It receives what the Writers of statements would otherwise
// have committed, and implements the store of the WriteSet. Its methods need the statement lock.
//
// Invariant: when collect succeeds, the transaction has locked the statement's deleted rows and new keys, and has
// checked or deferred its unique values. Foreign keys are checked when the statement ends.
type collector struct {
	manager  *Manager
	id       string // of the transaction
	catalog  *CatalogChanges
	reads    *ReadSet
	writes   *WriteSet
	locks    *LockSet
	keys     *keyChecker
	deferred *DeferredChecks

	mu      *mutex
	written int64 // rows, including those that were undone
}

// Begin returns a Writer for a statement. Unless env.Tx is nil, the caller runs inside Write,
// and the Writer's Commit only adds to the transaction.
func (m *Manager) Begin(ctx context.Context, env Env, table *catalog.Table) (*tablewrite.Writer, error) {
	if env.Tx == nil {
		return m.writes.Begin(table, tablewrite.Options{State: env.State})
	}
	if err := env.Tx.Catalog.use(table); err != nil {
		return nil, err
	}
	return env.Tx.collector.subtransaction(table, env.StatementTime)
}

// BeginGroup is Begin for several tables, whose rows to delete are read at a snapshot.
func (m *Manager) BeginGroup(ctx context.Context, env Env, snapshot uint64) *tablewrite.Group {
	return m.writes.BeginGroup(cluster.NewID(), snapshot, func(table *catalog.Table) (*tablewrite.Writer, error) { return m.Begin(ctx, env, table) })
}

// subtransaction returns a Writer that only stages rows. Its checks see statementTime, which may be zero.
func (c *collector) subtransaction(table *catalog.Table, statementTime time.Time) (*tablewrite.Writer, error) {
	state := c.locks.state
	state.StatementTime = statementTime
	return c.manager.writes.Begin(table, tablewrite.Options{State: state, ParentID: c.id, Collect: c.collect})
}

func (c *collector) latest(written *catalog.Table) (*catalog.Table, error) {
	return c.catalog.latest(written)
}

func (c *collector) stage(ctx context.Context, table *catalog.Table, rows []*columnar.Batch) ([]tablewrite.Staged, error) {
	w, err := c.subtransaction(table, time.Time{})
	if err != nil {
		return nil, errChanged(table, "was altered")
	}
	w.Resume(tablewrite.Changes{Rows: rows})
	staged, err := w.Stage(ctx)
	if retry.NeedsReplan(err) {
		return nil, errChanged(table, "was altered")
	}
	return staged, err
}

func (c *collector) read(ctx context.Context, scan *planner.Scan, staged []*pb.Uncommitted, emit func(*columnar.Batch) error) error {
	return c.manager.Queries(Env{State: c.locks.state})(ctx, constraint.OwnRows(scan), constraint.Read{Validation: staged[0], Others: staged[1:]}, emit)
}

func (c *collector) abort(unused []twophase.Staged) {
	m := c.manager
	m.background.Go(func() { m.commits.Abort(m.cluster.Current(), unused) })
}

// collect takes over what a statement has written, and locks and checks it. After an error, the
// caller undoes the level.
func (c *collector) collect(ctx context.Context, w *tablewrite.Writer) error {
	top, changes, wanted := c.writes.top(w.Table()), w.Changes(ctx), claims{}
	for tablet, ids := range changes.Deletes {
		if ids.CheckedRemove(TakenRowID) && ids.IsEmpty() {
			continue
		}
		top.tablet(tablet).deleted.Or(ids)
		wanted.of(tablet).rows = committedRows(ids)
	}
	if err := c.locks.useEarly(w.Table(), wanted); err != nil {
		w.Abort()
		return err
	}
	if referenced := c.locks.claimReferenced(w.Table(), changes.Pending.References.Removed()); len(referenced) > 0 {
		if err := c.locks.lockWithKeys(ctx, w.Table(), LockMode{}, wanted, referenced); err != nil {
			w.Abort()
			return err
		}
		clear(wanted)
	}
	if err := c.addRows(ctx, w, changes, top, wanted); err != nil {
		if sqlstate.CodeOf(err) == sqlstate.UniqueViolation {
			c.reads.addKeys(w.Table(), changes.Rows)
		}
		return err
	}
	top.unchecked.Merge(changes.Pending.References)
	c.mu.do(func() { c.written += max(w.Written(), w.Deleted()) })
	return c.writes.flushIfFull(ctx)
}

// addRows takes over the new rows of a statement, and takes its locks.
func (c *collector) addRows(ctx context.Context, w *tablewrite.Writer, changes tablewrite.Changes, top *tableWrites, wanted claims) (err error) {
	table := w.Table()
	values, later := c.deferred.divideUnique(table, changes.Pending.Unique)
	// A short list of values is checked before the rows are added, so that the check does not force the rows to be
	// staged.
	early := len(values) > 0 && !w.Large() && values.Listed()
	if early {
		err = c.keys.checkUnique(ctx, table, values, wanted, values.Taken)
		clear(wanted)
	}
	switch {
	case err != nil:
	case w.Large():
		err = c.addStaged(ctx, w, top, wanted)
	default:
		if err = c.addBuffered(w, changes.Rows, top, wanted); sqlstate.CodeOf(err) == sqlstate.UniqueViolation {
			// The duplicate may come from a row that another transaction is changing.
			for _, claim := range wanted {
				claim.keys = nil
			}
			return cmp.Or(c.locks.lock(ctx, table, LockMode{}, wanted), err)
		}
	}
	if err == nil {
		err = c.locks.lock(ctx, table, LockMode{}, wanted)
	}
	if err == nil {
		err = c.deferred.addUnique(ctx, table, later)
	}
	if top.pending.Merge(constraint.Pending{Unique: changes.Pending.Unique}); err != nil || early || len(values) == 0 {
		return err
	}
	return c.keys.checkUnique(ctx, table, values, claims{}, values.Collisions)
}

// addStaged ends the streams of a large write. Its primary keys are locked and checked on the workers that have staged
// them.
func (c *collector) addStaged(ctx context.Context, w *tablewrite.Writer, top *tableWrites, wanted claims) error {
	table := w.Table()
	all, err := c.writes.inAnyLayout(table)
	if err == nil {
		err = c.writes.flush(ctx, all...)
	}
	if err != nil {
		w.Abort()
		return err
	}
	staged, err := w.Stage(ctx)
	if err != nil {
		return err
	}
	if len(table.PrimaryKey) > 0 && w.Assigns(table.PrimaryKey) {
		for _, s := range staged {
			wanted.of(s.Tablet).staged = true
		}
	}
	return c.writes.record(staged, top)
}

// addBuffered takes the rows of a small write. It refuses a key that is buffered already.
func (c *collector) addBuffered(w *tablewrite.Writer, held []*columnar.Batch, top *tableWrites, wanted claims) error {
	all, err := c.writes.inAnyLayout(w.Table())
	if err != nil || len(held) == 0 {
		return err
	}
	rows, err := batchutil.Concat(held)
	if err != nil {
		return err
	}
	added := &tableWrites{buffer: []*columnar.Batch{rows}, rows: rows.Len, bytes: batchutil.RowWidth(rows.Cols...) * int64(rows.Len)}
	if len(w.Table().PrimaryKey) > 0 {
		added.keys, err = claimKeys(w, rows, append(all, added), wanted)
		if err != nil {
			return err
		}
	}
	return c.writes.buffer(top, added)
}
