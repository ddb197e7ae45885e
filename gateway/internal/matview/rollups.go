package matview

import (
	"context"
	"errors"
	"slices"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/rollup"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/internal/staging"
	"skein/planner"
	"skein/sqlstate"
)

// This file has what DDL and expiry ask about rollups.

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

// CheckRollups refuses a new definition t of a relation, if its freeze options or its TTL are unsafe for a rollup.
func (r *Refresher) CheckRollups(ctx context.Context, env txn.Env, old, t *catalog.Table) error {
	if t.IsRollup() && t.Freeze() != old.Freeze() {
		return r.checkRollup(ctx, env, t, old.Freeze())
	}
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

func (r *Refresher) checkRollup(ctx context.Context, env txn.Env, view *catalog.Table, former catalog.Freeze) error {
	periods, err := r.bindPeriods(ctx, env, view)
	if err != nil {
		return err
	}
	if err := checkSources(r.cfg.Transactions.Catalog(env.Tx), view, periods); err != nil {
		return err
	}
	for _, t := range periods.Expiring() {
		if err := periods.CheckTTL(t); err != nil {
			return err
		}
		if !view.HasFrozenPeriods() {
			notice.From(ctx).Add("the first refresh of " + view.QualifiedName() + " freezes what the ttl has left of table " + t.QualifiedName() + ", so its oldest period may be incomplete")
		}
	}
	if f := view.Freeze(); f.Before.Equal(former.Before) && f.Detached == former.Detached {
		return nil
	}
	return periods.CheckMove(former, time.Now(), func(query planner.Node) (int64, error) { return r.oldestPeriod(ctx, env, query) })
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

// detach records that expiry no longer waits for a rollup, so that no refresh replaces its rows with what is left.
func (r *Refresher) detach(ctx context.Context, view *catalog.Table) error {
	f := view.Freeze()
	f.Detached, f.Copy = true, true
	return r.cfg.Transactions.Implicit(ctx, stmtstate.None, false, func(ctx context.Context, env txn.Env) error {
		return ddl.SetFreeze(ctx, r.cfg.DDL, env, view, f)
	})
}

// Boundaries returns the present boundary of each rollup for which the expiry of a table waits.
func (r *Refresher) Boundaries(ctx context.Context, t *catalog.Table) (map[catalog.TableID]time.Time, error) {
	if err := r.cfg.Cluster.Lease.Confirm(ctx, stmtstate.None); err != nil {
		return nil, err
	}
	boundaries := map[catalog.TableID]time.Time{}
	for _, view := range rollupsOf(r.cfg.Cluster.Current().Meta, t) {
		if !view.View.Unpopulated {
			boundaries[view.ID] = view.Freeze().Before
		}
	}
	return boundaries, nil
}

// NeededRows returns conditions over the columns of a table. A row that meets one must not expire, because a rollup has
// yet to freeze its period. No condition is ever NULL. It detaches the rollups whose owners do not own the table.
func (r *Refresher) NeededRows(ctx context.Context, t *catalog.Table) (conditions []planner.Expr, _ error) {
	meta := r.cfg.Cluster.Current().Meta
	for _, view := range rollupsOf(meta, t) {
		if view.View.Unpopulated {
			continue
		}
		if !mayDelayExpiry(meta, view, t) {
			if err := r.detach(ctx, view); err != nil {
				return nil, err
			}
			continue
		}
		periods, err := r.bindPeriods(ctx, txn.Env{}, view)
		if err == nil {
			err = periods.CheckExpiry(t)
		}
		if err != nil {
			return nil, blocksExpiry(view, err)
		}
		conditions = append(conditions, periods.Open(t.ID))
	}
	if now := metastore.VisibleTable(r.cfg.Cluster.Current().Meta, t.ID); conditions != nil && (now == nil || now.Version != t.Version) {
		return nil, cluster.TabletsChanged(t) // The conditions may read other columns.
	}
	return conditions, nil
}

// blocksExpiry names the view in an error of its definition.
func blocksExpiry(view *catalog.Table, err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return err
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "no row can expire until materialized view %s is mended or dropped: %s", view.QualifiedName(), cause.Message)
}
