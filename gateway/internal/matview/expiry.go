package matview

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sqlstate"
)

// This file has what expiry asks about rollups.

const (
	// longCreation is the time after which expiry reports that it waits for an uncommitted rollup.
	longCreation = 10 * time.Minute
	// lockPatience bounds the wait of a pass for the locks of views.
	lockPatience = time.Second
)

// Boundaries returns the present boundary of each view for which the expiry of a table waits. It is zero if the view may
// need any row, as while a transaction creates or alters it.
func (r *Refresher) Boundaries(ctx context.Context, t *catalog.Table) (map[catalog.TableID]time.Time, error) {
	if err := r.cfg.Cluster.Lease.Confirm(ctx, stmtstate.None); err != nil {
		return nil, err
	}
	meta, boundaries := r.cfg.Cluster.Current().Meta, map[catalog.TableID]time.Time{}
	for _, view := range rollupsOf(meta, t) {
		if mayDelayExpiry(meta, view, t) {
			boundaries[view.ID] = view.Freeze().Before
		}
	}
	for _, view := range lockedViewsOf(meta, t) {
		boundaries[view.ID] = time.Time{}
	}
	for _, hidden := range meta.Hidden {
		view := hidden.Table
		if !view.IsRollup() || !mayRead(meta, view, t) || !mayDelayExpiry(meta, view, t) {
			continue
		}
		if walltime.Since(time.UnixMilli(hidden.CreatedUnixMS)) > longCreation {
			return nil, sqlstate.New(sqlstate.ObjectNotInState, "no row can expire until the transaction that creates materialized view %s ends, or for a day if its gateway has died", view.QualifiedName())
		}
		boundaries[view.ID] = time.Time{}
	}
	return boundaries, nil
}

// lockedViewsOf returns the materialized views of a table that a transaction is altering. Only that transaction knows
// whether it makes one a rollup, or reopens its periods.
func lockedViewsOf(meta *metastore.MetaSnapshot, t *catalog.Table) []*catalog.Table {
	return slices.DeleteFunc(slices.Clone(metastore.TablesWith(meta, metastore.IsLocked)), func(v *catalog.Table) bool {
		return !metastore.Reads(meta, v, t.ID) || !mayDelayExpiry(meta, v, t)
	})
}

// mayRead is metastore.Reads for an uncommitted view. It may read any table through its transaction's new views and functions.
func mayRead(meta *metastore.MetaSnapshot, view, t *catalog.Table) bool {
	isNewView := func(s catalog.ViewSource) bool {
		_, stored := meta.Table(s.Table)
		return s.Table != 0 && !stored && meta.Relation(s.Table) == nil
	}
	isNewObject := func(id catalog.ObjectID) bool { return meta.Object(id) == nil }
	hasUnknownParts := slices.ContainsFunc(view.View.Sources, isNewView) || slices.ContainsFunc(view.View.Uses(nil), isNewObject)
	return hasUnknownParts && !metastore.IsInternal(t.ID) || metastore.Reads(meta, view, t.ID)
}

// releaseExpiredLocks unlocks the views of a table whose gateways have died. Nobody else may ever wait for them.
func (r *Refresher) releaseExpiredLocks(ctx context.Context, t *catalog.Table) {
	ctx, cancel := context.WithTimeout(ctx, lockPatience)
	defer cancel()
	for _, view := range lockedViewsOf(r.cfg.Cluster.Current().Meta, t) {
		if view.Lock.UntilUnixMS <= r.cfg.Cluster.LockTime(view.Lock) {
			_ = r.cfg.Cluster.AwaitUnlocked(ctx, stmtstate.None, nil, view.ID) // The next pass tries again.
		}
	}
}

// NeededRows returns conditions over the columns of a table. A row that meets one must not expire, because a rollup has
// yet to freeze its period. No condition is ever NULL. It detaches the rollups whose owners do not own the table.
func (r *Refresher) NeededRows(ctx context.Context, t *catalog.Table) (conditions []planner.Expr, _ error) {
	r.releaseExpiredLocks(ctx, t)
	meta := r.cfg.Cluster.Current().Meta
	for _, view := range rollupsOf(meta, t) {
		if !mayDelayExpiry(meta, view, t) {
			if view.View.Unpopulated { // It has no rows to protect.
				continue
			}
			if err := ddl.DetachRollup(ctx, r.cfg.DDL, view); err != nil {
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
