package matview

import (
	"context"
	"errors"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/rollup"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/base/notice"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/proto/staging"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// This file has what DDL asks about rollups.

func periodsOf(view *catalog.Table, st *compiler.Statement) (*rollup.Periods, error) {
	if !st.Bound.Timeless() {
		return nil, rollup.Refuse(view, "its query reads the current time", "Use now() or current_date in the query that reads the view.")
	}
	periods, err := rollup.Analyze(view, sourceOf(st.Bound.Statement))
	if err != nil {
		return nil, err
	}
	return periods, periods.CheckUnchanged()
}

// bindPeriods needs neither privileges nor populated sources. It ignores policies, so it covers all rows that a refresh may read.
func (r *Refresher) bindPeriods(ctx context.Context, env txn.Env, view *catalog.Table) (*rollup.Periods, error) {
	st, err := r.cfg.Compiler.BindMaintained(ctx, env, view, true)
	if err != nil {
		return nil, err
	}
	unmaskScans(sourceOf(st.Bound.Statement), map[planner.Node]bool{})
	return periodsOf(view, st)
}

// unmaskScans removes the filter false, which stands for the policies in a query that is bound without data.
func unmaskScans(n planner.Node, seen map[planner.Node]bool) {
	if seen[n] {
		return
	}
	seen[n] = true
	if scan, ok := n.(*planner.Scan); ok {
		scan.Filter = nil
	}
	for _, input := range n.Inputs() {
		unmaskScans(input, seen)
	}
}

func rollupsOf(meta *metastore.MetaSnapshot, t *catalog.Table) []*catalog.Table {
	return slices.DeleteFunc(slices.Clone(metastore.TablesWith(meta, metastore.IsMaintained)), func(v *catalog.Table) bool {
		return !v.IsRollup() || v.Freeze().Copy || staging.IsSchema(v.Schema) || !metastore.Reads(meta, v, t.ID)
	})
}

// CheckTTL refuses a new definition t of a table, if its TTL is unsafe for a rollup.
func (r *Refresher) CheckTTL(ctx context.Context, env txn.Env, old, t *catalog.Table) error {
	if t.TTL == nil || t.TTL == old.TTL {
		return nil
	}
	meta := r.cfg.Transactions.Catalog(env.Tx)
	for _, view := range rollupsOf(meta, t) {
		if !mayDelayExpiry(meta, view, t) {
			continue
		}
		periods, err := r.bindPeriods(ctx, env, view)
		if err != nil {
			return blocksExpiry(view, err)
		}
		if err := periods.CheckTTL(t); err != nil {
			return err
		}
	}
	return nil
}

// WithPeriodForm returns the statement's new table, in which a rollup records whether its period has a newer form.
func (r *Refresher) WithPeriodForm(st *compiler.Statement) *catalog.Table {
	view := st.Bound.Statement.(*bind.CreateTableAs).Create.Table
	if !view.IsRollup() {
		return view
	}
	periods, err := rollup.Analyze(view, sourceOf(st.Bound.Statement))
	if err != nil || !r.hasNewerForm(periods) { // CheckFreeze reports the error.
		return view
	}
	out, query, options := *view, *view.View, *view.View.Refresh
	options.Freeze.NewerForm = true
	query.Refresh, out.View = &options, &query
	return &out
}

// RecordPeriodForm is WithPeriodForm for the new definition of an altered view. It changes that definition's options in place.
func (r *Refresher) RecordPeriodForm(ctx context.Context, env txn.Env, old, view *catalog.Table) error {
	hasSamePeriod := old.IsRollup() && old.Freeze().Column == view.Freeze().Column
	if !view.IsRollup() || hasSamePeriod {
		return nil
	}
	periods, err := r.bindPeriods(ctx, env, view)
	if err != nil {
		return err
	}
	view.View.Refresh.Freeze.NewerForm = r.hasNewerForm(periods)
	return nil
}

// hasNewerForm is false while the gate is closed, because CheckFreeze then refuses such periods.
func (r *Refresher) hasNewerForm(periods *rollup.Periods) bool {
	isOpen := r.cfg.Cluster.Current().Meta.Compatibility.Open(compat.EpochPeriods)
	return isOpen && (periods.HasLeadingFactor() || periods.CallsEpoch())
}

// CheckFreeze refuses the freeze options of a view if they have changed and are unsafe. The caller has created or locked
// the view, so no row expires between this check and its commit.
func (r *Refresher) CheckFreeze(ctx context.Context, env txn.Env, view *catalog.Table, former catalog.Freeze) error {
	if !view.IsRollup() || view.Freeze() == former {
		return nil
	}
	periods, err := r.bindPeriods(ctx, env, view)
	if err != nil {
		return err
	}
	if err := checkSources(r.cfg.Transactions.Catalog(env.Tx), view, periods); err != nil {
		return err
	}
	if periods.HasLeadingFactor() {
		if err := r.cfg.Cluster.RequireGate(compat.EpochPeriods, "a period with a factor before the epoch"); err != nil {
			return err
		}
	}
	if periods.CallsEpoch() {
		if err := r.cfg.Cluster.RequireGate(compat.EpochPeriods, "a period with the function epoch"); err != nil {
			return err
		}
	}
	isNew := former.After == 0 && !view.HasFrozenPeriods()
	if isNew && !view.Freeze().Paused {
		notice.From(ctx).Add(view.QualifiedName() + " freezes the periods older than freeze_after once its table has rows; to load a backlog other than with skein consume, create it with freeze_paused = true")
	}
	for _, t := range periods.Expiring() {
		if err := periods.CheckTTL(t); err != nil {
			return err
		}
		if isNew {
			notice.From(ctx).Add(view.QualifiedName() + " starts with what the ttl has left of table " + t.QualifiedName() + ", so its oldest period may be incomplete")
		}
	}
	if f := view.Freeze(); f.Before.Equal(former.Before) && f.Detached == former.Detached {
		return nil
	}
	return periods.CheckMove(former, walltime.Now(), func(query planner.Node) (int64, error) { return r.oldestPeriod(ctx, env, query) })
}

// oldestPeriod implements rollup.Oldest.
func (r *Refresher) oldestPeriod(ctx context.Context, env txn.Env, query planner.Node) (int64, error) {
	oldest := int64(rollup.NoPeriod)
	err := r.query(ctx, env, query, coordinator.Sink{Batch: func(b *columnar.Batch) error {
		periods, err := b.Cols[0].Flatten()
		if err != nil {
			return err
		}
		return batchutil.EachRow(b, func(at int) error {
			if !periods.IsNull(at) {
				oldest = columnar.Values[int64](periods)[at]
			}
			return nil
		})
	}})
	return oldest, err
}

func mayDelayExpiry(meta *metastore.MetaSnapshot, view, t *catalog.Table) bool {
	return meta.AccessOf(view.ACL.OwnerName()).OwnTable(t) == nil
}

// checkSources fails if a rollup reads rows whose expiry would not wait for it.
func checkSources(meta *metastore.MetaSnapshot, view *catalog.Table, periods *rollup.Periods) error {
	for _, t := range append(periods.Tables(), periods.Expiring()...) {
		if !mayDelayExpiry(meta, view, t) {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "the owner of %s must own table %s, because freeze_after can delay a ttl", view.QualifiedName(), t.QualifiedName()).
				WithHint("Give the view to the table's owner, or to a member of that role.")
		}
	}
	for _, t := range periods.Lookups() {
		if followsExpiry(meta, t, map[catalog.TableID]bool{}) {
			return rollup.Refuse(view, "a ttl beneath materialized view "+t.QualifiedName()+" would change them", "Join that view in the query that reads the rollup.")
		}
	}
	return nil
}

// followsExpiry reports whether a relation is a materialized view that changes when rows expire.
func followsExpiry(meta *metastore.MetaSnapshot, view *catalog.Table, seen map[catalog.TableID]bool) bool {
	if view.View == nil || view.IsRollup() || seen[view.ID] {
		return false
	}
	seen[view.ID] = true
	return slices.ContainsFunc(meta.Tables, func(t *catalog.Table) bool {
		mayShrink := t.TTL != nil || t.View != nil
		return mayShrink && metastore.Reads(meta, view, t.ID) && (t.TTL != nil || followsExpiry(meta, t, seen))
	})
}

// blocksExpiry names the view in an error of its definition.
func blocksExpiry(view *catalog.Table, err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "no row can expire until materialized view %s is mended or dropped: %s", view.QualifiedName(), cause.Message)
}
