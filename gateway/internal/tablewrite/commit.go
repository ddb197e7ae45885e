package tablewrite

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"skein/flightproto/pb"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/twophase"
	"skein/internal/base/batchsize"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Commit makes the rows visible, all or none, and returns their number.
func (w *Writer) Commit(ctx context.Context) (int64, error) {
	if w.empty() {
		return 0, nil
	}
	defer w.txn.heartbeat.Stop()
	w.state = committing
	if w.role == subtransaction {
		return w.rows, w.opts.Collect(ctx, w)
	}
	w.DisablePresplit()
	if err := w.commit(ctx); err != nil {
		return 0, err
	}
	return w.rows, nil
}

// commit stages and commits a standalone write.
func (w *Writer) commit(ctx context.Context) error {
	if err := w.stage(ctx); err != nil {
		return err
	}
	if parts := w.stagedParts(); len(parts) == 1 && parts[0].result.GetCommitTimestamp() != 0 {
		return w.acknowledge(ctx, parts[0])
	}
	err := commitStaged(ctx, w.cfg, &twophase.Commit{ID: w.txn.id, Snapshot: w.snap}, w)
	if w.restartWithUploads(err) {
		return w.commit(ctx)
	}
	return err
}

// noteGrowth tells ManyRowsIn if the write may have made its table large.
func (w *Writer) noteGrowth() {
	if w.rows >= int64(batchsize.PatchRows) || w.absorbs() {
		w.cfg.grown.Store(true)
	}
}

// commitStaged adds the writers' staged parts to a commit, and runs it. It aborts the writers only if the commit has
// definitely failed.
func commitStaged(ctx context.Context, cfg *Config, commit *twophase.Commit, writers ...*Writer) error {
	var constrained []*Writer
	for _, w := range writers {
		for _, p := range w.stagedParts() {
			w.committed = append(w.committed, &twophase.Participant{
				Tablet: p.tablet, Segments: p.segments(), Deletes: p.staged(), Epoch: w.table.WriteEpoch,
				Subtransactions: p.absorbs, Inline: p.inline, PreparesFirst: w.txn.named != nil && p.mayBeEmpty,
			})
		}
		w.txn.startHeartbeat(ctx)
		commit.What, commit.Tables = cmp.Or(commit.What, w.describe()), append(commit.Tables, w.bound)
		commit.Heartbeats = append(commit.Heartbeats, w.txn.heartbeat)
		if !w.pending.Empty() {
			constrained = append(constrained, w)
		}
	}
	commit.Participants = orderParticipants(writers)
	for _, w := range constrained {
		w.prechecked = w.precheck(ctx)
	}
	if len(constrained) > 0 {
		commit.Validate = func(ctx context.Context) error {
			for _, w := range constrained {
				if err := cfg.Checker.Validate(ctx, w.prepared()); err != nil {
					return err
				}
			}
			return nil
		}
	}
	release, err := lockKeys(ctx, cfg, commit.ID, constrained)
	if err == nil {
		err = cfg.Commits.Commit(ctx, commit)
		release()
	}
	for _, w := range writers {
		w.noteGrowth()
		if twophase.MustAbort(err) {
			if w.txn.mayHaveCommitted() { // A named write is the only writer.
				err = w.txn.settle(commit.What, err)
			}
			w.Abort()
		}
	}
	return err
}

// precheck calls constraint.Checker.Precheck for a large write that only adds rows. Any other write would usually collide
// with the rows that it replaces.
func (w *Writer) precheck(ctx context.Context) constraint.Prechecked {
	onlyAdds := w.deleted == 0 && w.OnConflict == pb.WriteHeader_ERROR
	if !onlyAdds || w.pending.Unique.Listed() || !w.locksKeys() {
		return nil
	}
	staged := w.stagedRows()
	if len(staged) == 0 || slices.ContainsFunc(w.stagedParts(), func(p *writePart) bool { return p.inline != nil }) {
		return nil
	}
	checked, err := w.cfg.Checker.Precheck(ctx, w.prepared(), staged)
	if err != nil && ctx.Err() == nil && sqlstate.CodeOf(err) != sqlstate.UniqueViolation {
		w.cfg.Logger.Info("the early check of unique values failed, so the commit checks them all", "table", w.table.QualifiedName(), "err", err)
	}
	return checked
}

// lockKeys locks the keys of autocommit writers. A writer with a parent transaction has had its keys locked by the
// parent.
func lockKeys(ctx context.Context, cfg *Config, txn string, writers []*Writer) (release func(), err error) {
	writers = slices.DeleteFunc(slices.Clone(writers), func(w *Writer) bool { return w.opts.ParentID != "" || !w.locksKeys() })
	if len(writers) == 0 {
		return func() {}, nil
	}
	if w := writers[0]; w.defersListing() { // It is the only one.
		release, err := cfg.Checker.Lock(ctx, txn, []constraint.Prepared{w.prepared()}, true)
		if sqlstate.CodeOf(err) != sqlstate.LockNotAvailable {
			return release, err
		}
		if err := w.listKeys(ctx); err != nil {
			return nil, err
		}
	}
	var writes []constraint.Prepared
	for _, w := range writers {
		writes = append(writes, w.prepared())
	}
	return cfg.Checker.Lock(ctx, txn, writes, false)
}

func (w *Writer) prepared() constraint.Prepared {
	catalog := w.opts.Catalog
	if catalog == nil {
		catalog = func() *metastore.MetaSnapshot { return w.cluster.Current().Meta }
	}
	return constraint.Prepared{
		State: w.opts.State, Txn: w.txn.id, Table: w.table, Pending: w.pending, Catalog: catalog, Checked: w.opts.ParentID != "",
		Prechecked: w.prechecked,
	}
}

func (w *Writer) describe() string {
	return fmt.Sprintf("%d rows into %s", w.rows, w.table.QualifiedName())
}

func (w *Writer) empty() bool { return w.rows == 0 && w.deleted == 0 && !w.absorbs() }

// Stored returns the number of rows that a committed write inserted or replaced.
func (w *Writer) Stored() (rows int64) {
	for _, p := range w.committed {
		rows += int64(p.Changes.GetInserted() + p.Changes.GetReplaced())
	}
	return rows
}

// stage sends the remaining rows and deletes on the write's path. After an error, the transaction has ended.
func (w *Writer) stage(ctx context.Context) (err error) {
	w.deleted = w.countDeletes()
	if w.isSmall() {
		err = w.sendSmall(ctx)
	} else {
		w.path = w.choose(ctx, nil)
		err = w.path.send(ctx, w)
	}
	if err == nil {
		w.countPath()
	}
	return err
}

// Abort drops everything that was staged. It never fails, because staged rows on unreachable workers expire.
func (w *Writer) Abort() {
	w.kept.drop()
	w.DisablePresplit()
	w.txn.heartbeat.Stop()
	w.uploads.close()
	w.handover.staged = nil
	w.txn.abortParts(w.partsWith(func(p *writePart) bool { return p.addr != "" || p.begun }))
}
