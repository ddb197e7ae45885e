package matview

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/rollup"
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

// bindPeriods needs neither privileges nor populated sources.
func (r *Refresher) bindPeriods(ctx context.Context, env txn.Env, view *catalog.Table) (*rollup.Periods, error) {
	st, err := r.cfg.Compiler.BindMaintained(ctx, env, view, true)
	if err != nil {
		return nil, err
	}
	return periodsOf(view, st)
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
		periods, err := r.bindPeriods(ctx, env, view)
		if err != nil {
			return blocksExpiry(view, err)
		}
		if err := cmp.Or(periods.CheckTTL(t), mayDelayExpiry(meta, view, t)); err != nil {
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
	for _, t := range periods.Expiring() {
		if err := cmp.Or(periods.CheckTTL(t), mayDelayExpiry(r.cfg.Transactions.Catalog(env.Tx), view, t)); err != nil {
			return err
		}
		if !view.HasFrozenPeriods() {
			notice.From(ctx).Add("the first refresh of " + view.QualifiedName() + " freezes what the ttl has left of table " + t.QualifiedName() + ", so its oldest period may be incomplete")
		}
	}
	if view.Freeze().Before.Equal(former.Before) {
		return nil
	}
	return periods.CheckMove(former.Before, time.Now())
}

func mayDelayExpiry(meta *metastore.MetaSnapshot, view, t *catalog.Table) error {
	if meta.AccessOf(view.ACL.OwnerName()).OwnTable(t) == nil {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "the owner of %s must own table %s, because freeze_after can delay its ttl", view.QualifiedName(), t.QualifiedName()).
		WithHint("Give the view to the table's owner, or to a member of that role.")
}

// NeededRows returns conditions over the columns of a table. A row that meets one must not expire, because a rollup has
// yet to freeze its period. No condition is ever NULL.
func (r *Refresher) NeededRows(ctx context.Context, t *catalog.Table) (conditions []planner.Expr, _ error) {
	meta := r.cfg.Cluster.Current().Meta
	for _, view := range rollupsOf(meta, t) {
		if view.View.Unpopulated {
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
