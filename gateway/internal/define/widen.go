package define

import (
	"context"
	"reflect"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/txn"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/sql/bind"
)

// rebindsReaders reports whether the views and policies on table t must be bound again to a plan's column types.
// Otherwise they prevent the change. A materialized view lifts that rule, because dropping it would lose its rows.
func rebindsReaders(meta *metastore.MetaSnapshot, plan *bind.AlterPlan, t *catalog.Table) bool {
	switch {
	case plan.Method != bind.ByRewrite:
		return false
	case plan.RebindsReaders || plan.Table.Mirror != "" || t.View != nil:
		return true
	case plan.Past != nil || !plan.Widens(t) || !meta.Compatibility.Open(compat.DashboardViews):
		return false
	}
	return slices.ContainsFunc(meta.Tables, func(v *catalog.Table) bool { return v.View != nil && metastore.Reads(meta, v, t.ID) })
}

// RetypeView rewrites a version of a materialized view with wider types, in the transaction env.Tx. The view gets a new id.
func (e *Executor) RetypeView(ctx context.Context, env txn.Env, view *catalog.Table, wanted []catalog.Column) error {
	if view.Lock != nil {
		return cluster.Locked(view)
	}
	plan, err := e.compiler.PlanWidening(ctx, env, view, wanted)
	if err != nil {
		return err
	}
	return e.alterInTransaction(ctx, env, plan, view)
}

// retypeReplaced gives the materialized view that a refresh is about to replace the types of its new table t.
func (e *Executor) retypeReplaced(ctx context.Context, env txn.Env, t *catalog.Table) error {
	return e.untilLocked(ctx, env, func() (bool, error) {
		old, ok := e.txns.Catalog(env.Tx).TableNamed(t.Schema, t.Name)
		if !ok || old.View == nil || !bind.NeedsWiderTypes(old, t.Columns) {
			return false, nil
		}
		if !reflect.DeepEqual(old.View.Sources, t.View.Sources) || old.View.Query != t.View.Query {
			return false, coordinator.Redefined(old) // The types of t may be outdated.
		}
		if err := e.sessions.Check(ctx, env, func(a metastore.Access) error { return a.OwnTable(old) }); err != nil {
			return false, err
		}
		return false, e.atomically(ctx, env, func(ctx context.Context, env txn.Env) error { return e.RetypeView(ctx, env, old, t.Columns) })
	})
}
