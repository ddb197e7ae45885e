package matview

import (
	"context"
	"errors"
	"slices"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/rollup"
	"skein/gateway/internal/tablewrite"
	"skein/gateway/internal/txn"
	"skein/internal/base/hlc"
	"skein/internal/base/walltime"
	"skein/internal/exec/viewdelta"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// pipeline is one attempt to refresh a view. The package comment has its steps and invariants.
type pipeline struct {
	began time.Time // when the refresh got its lock
	leads bool      // Timestamps are far ahead of the time of day, and the view reads the clock.
	*Refresher
	env      txn.Env
	id       catalog.TableID // of the view
	analysis *coordinator.Analysis

	// lock sets this.
	view *catalog.Table

	// bind sets these.
	bound  *compiler.Statement
	source planner.Node    // the query, with the values of now()
	delta  *viewdelta.View // nil unless the view is incremental, and its query allows that

	// widen sets this, and updates view.
	recheck bool // The keys of a unique index may have changed, so all rows must be written again.

	// tracePeriods sets this for a rollup.
	periods *rollup.Periods

	// retype or open sets this if it, or an attempt that failed, has replaced the state table of a rollup.
	former Checkpoint

	// open sets these.
	state        *catalog.Table
	formerStages []catalog.Column  // the stageColumns of a state table that it has replaced
	last         Checkpoint        // zero if there is none
	lastRows     []*columnar.Batch // of scanCheckpoints

	// choose sets these.
	changes map[catalog.TableID]viewdelta.Changes

	next Checkpoint // Each step adds what it knows.
}

func (p *pipeline) run(ctx context.Context) error {
	steps := []func(context.Context) error{
		p.lock, p.bind, p.retype, p.widen, p.tracePeriods, p.storePeriodForm, p.open, p.chooseUnlessThawed, p.apply, p.readFeeds, p.countLate, p.freeze, p.record,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return p.markStale(ctx, err)
		}
	}
	return nil
}

// markStale asks for another attempt if a table was dropped or replaced under this one. That attempt finds the table's
// successor, or that the view is gone too.
func (p *pipeline) markStale(ctx context.Context, err error) error {
	if p.source == nil || retry.CanRerun(err) {
		return err
	}
	err = p.cfg.Cluster.ReportDropped(ctx, err, coordinator.ScannedTables(p.source, []*catalog.Table{p.view, p.state})...)
	if sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
		return retry.AsStale(err)
	}
	return err
}

func (p *pipeline) lock(ctx context.Context) error {
	if err := p.findView(ctx); err != nil {
		return err
	}
	if err := txn.LockRefresh(ctx, p.env.Tx, p.view); err != nil {
		return err
	}
	p.began = time.Now()
	p.next.Started = walltime.Of(p.began)
	return p.findView(ctx) // Its owner and its options may have changed during the wait.
}

func (p *pipeline) findView(ctx context.Context) error {
	if err := p.cfg.Cluster.Lease.Confirm(ctx, p.env.State); err != nil {
		return err
	}
	switch p.view = p.cfg.Transactions.Catalog(p.env.Tx).Relation(p.id); {
	case p.view == nil || !p.view.Maintained() || p.view.View.Unpopulated:
		return sqlstate.New(sqlstate.UndefinedTable, "the materialized view %w", ErrViewChanged).WithHint("Run the statement again.")
	case p.view.Lock != nil:
		return cluster.Locked(p.view)
	}
	return nil
}

func (p *pipeline) bind(ctx context.Context) (err error) {
	p.bound, err = p.cfg.Compiler.BindMaintained(ctx, p.env, p.view, false)
	if err != nil {
		return err
	}
	ready, err := p.bound.Substitute(p.env.State, nil)
	if err != nil {
		return err
	}
	p.next.Digest = dependenciesOf(p.view, p.bound).Digest
	p.source = sourceOf(ready)
	if !p.view.View.Refresh.Incremental {
		return nil
	}
	// CREATE has checked the query, but a policy, a view or a function beneath it may have changed since.
	p.delta, err = p.analyze(p.bound)
	if refusal, ok := errors.AsType[*sqlstate.Error](err); ok && refusal.Code == sqlstate.FeatureNotSupported {
		p.delta, p.next.Reason = nil, refusal.Message
		return nil
	}
	if err == nil {
		p.next.Basis = basisOf(p.view, p.delta)
	}
	return err
}

// wantedColumns returns the columns that the view needs for its stored rows and those of its query.
func (p *pipeline) wantedColumns() []catalog.Column {
	return p.bound.Bound.Statement.(*bind.CreateTableAs).Create.Table.Columns
}

// retype continues with a rewritten view if a column needs a wider type.
func (p *pipeline) retype(ctx context.Context) error {
	if !bind.NeedsWiderTypes(p.view, p.wantedColumns()) {
		return nil
	}
	if err := compiler.CheckExact(p.view.Columns, p.wantedColumns()); err != nil && p.view.HasFrozenPeriods() {
		return err
	}
	if err := p.saveCheckpoint(ctx); err != nil {
		return err
	}
	if err := p.Retype(ctx, p.env, p.view, p.wantedColumns()); err != nil {
		return err
	}
	rewritten, ok := p.cfg.Transactions.Catalog(p.env.Tx).TableNamed(p.view.Schema, p.view.Name)
	if !ok {
		return cluster.TabletsChanged(p.view)
	}
	p.id, p.view = rewritten.ID, rewritten
	return p.bind(ctx)
}

func (p *pipeline) widen(ctx context.Context) error {
	columns, changed := bind.WidenColumns(p.view.Columns, p.wantedColumns())
	if !changed {
		return nil
	}
	if err := ddl.WidenView(ctx, p.cfg.DDL, p.env, p.view, columns); err != nil {
		return err
	}
	// An expression can see the padding of a CHAR(n).
	p.recheck = slices.ContainsFunc(p.view.Indexes, func(x catalog.Index) bool { return x.Unique && x.Computed() })
	return p.findView(ctx)
}

func (p *pipeline) open(ctx context.Context) (err error) {
	former := metastore.StateTable(p.cfg.Cluster.Current().Meta, p.id)
	wanted := metastore.EnsureState{View: p.id, Columns: stateColumns(p.stageColumns())}
	if former != nil && !wanted.SatisfiedBy(former) {
		if err := p.saveCheckpoint(ctx); err != nil {
			return err
		}
	}
	p.state, err = ddl.EnsureState(ctx, p.cfg.DDL, p.view, wanted.Columns)
	if err != nil {
		return err
	}
	if former != nil && former.ID != p.state.ID {
		p.formerStages = former.Columns[checkpointColumn+1:]
	}
	if err := p.readCheckpoint(ctx); err != nil {
		return err
	}
	// Without a row to delete, nothing would make two first refreshes conflict.
	if len(p.lastRows) == 0 && !p.env.Tx.Catalog.Owns(p.id) {
		if err := p.replaceCheckpoint(ctx, nil, Checkpoint{Late: p.former.Late, Offsets: p.former.Offsets}); err != nil {
			return err
		}
		if err := p.readCheckpoint(ctx); err != nil {
			return err
		}
		if len(p.lastRows) == 0 {
			return txn.TooNew(p.view)
		}
	}
	for _, source := range coordinator.ScannedTables(p.source, nil) { // The refresh may read them with historical scans.
		p.env.Tx.Reads.AddTable(source)
	}
	now := p.env.Tx.Snapshot.At()
	// An incremental refresh takes the timestamps of two snapshots for the old and the new value of now(). While those are far
	// ahead, the view is computed in full with the time of day, and its checkpoint has no timestamp to go on from.
	if p.delta != nil && p.delta.ReadsClock() && walltime.IsFarAhead(hlc.TimeOf(now)) {
		p.delta, p.leads = p.delta.At(hlc.TimestampOf(walltime.Now())), true
		return nil
	}
	if p.delta != nil {
		p.delta = p.delta.At(now)
	}
	if !slices.ContainsFunc(coordinator.ScannedTables(p.source, nil), p.hasOwnWrites) {
		p.next.At = p.env.Tx.Snapshot.At()
	}
	return nil
}

// stageColumns returns the columns in which the state table stores the outputs of the query's stages.
func (p *pipeline) stageColumns() []catalog.Column {
	if p.delta == nil {
		return nil
	}
	return p.delta.StateColumns()
}

func (p *pipeline) hasOwnWrites(t *catalog.Table) bool { return txn.HasChanged(p.env.Tx, t.ID) }

// readCheckpoint moves the snapshot to the present if it can. After this read, only another attempt moves it.
func (p *pipeline) readCheckpoint(ctx context.Context) error {
	p.env.Tx.Snapshot.Renew()
	found := 0
	err := p.query(ctx, p.env, scanCheckpoints(p.state), coordinator.Sink{Verify: p.cfg.Compiler.Verifier(p.bound), Batch: func(rows *columnar.Batch) error {
		p.lastRows = append(p.lastRows, rows.Clone())
		return decodeCheckpoints(rows, func(_ catalog.TableID, c Checkpoint) {
			if !c.isPlaceholder() {
				p.last, found = c, found+1
			} else if c.Late.Since != 0 || c.Offsets != nil {
				p.former = c
			}
		})
	}})
	if found > 1 { // A view's write lock does not fence a first refresh that leaves the view empty.
		p.last = Checkpoint{}
	}
	return err
}

func (p *pipeline) record(ctx context.Context) error {
	p.next.Duration = time.Since(p.began)
	return p.replaceCheckpoint(ctx, p.env.Tx, p.next)
}

// replaceCheckpoint deletes the rows of stage 0 that open has read, and adds one. If tx is nil, it commits.
func (p *pipeline) replaceCheckpoint(ctx context.Context, tx *txn.Transaction, c Checkpoint) error {
	row, err := checkpointRow(p.state, c)
	if err != nil {
		return err
	}
	return p.write(ctx, tx, p.state, func(w *tablewrite.Writer) error {
		for _, rows := range p.lastRows {
			if err := w.Delete(rows); err != nil {
				return err
			}
		}
		return w.Write(ctx, row)
	})
}

// write adds to tx what f writes to a table.
func (p *pipeline) write(ctx context.Context, tx *txn.Transaction, t *catalog.Table, f func(*tablewrite.Writer) error) error {
	w, err := p.cfg.Transactions.Begin(ctx, p.env.In(tx), p.withNewTablets(t))
	if err != nil {
		return err
	}
	w.Snapshot = p.env.Tx.Snapshot.At()
	if err := f(w); err != nil {
		w.Abort()
		return err
	}
	if _, err = w.Commit(ctx); txn.IsConflict(err) { // Users do not know the state table.
		return txn.ConcurrentUpdate(p.view)
	}
	return err
}

// withNewTablets returns a table with the tablets that an earlier write has added.
func (p *pipeline) withNewTablets(t *catalog.Table) *catalog.Table {
	if now, ok := p.cfg.Transactions.Catalog(p.env.Tx).Table(t.ID); ok && now.Version == t.Version {
		return now
	}
	return t
}

// asOwner returns the context in which the system tables show what the view's owner may see.
func (p *pipeline) asOwner(ctx context.Context) context.Context {
	return bind.AsOwner(ctx, p.view.ACL.OwnerName())
}
