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
	"skein/internal/types/widening"
	"skein/sql/bind"
)

// rebindsReaders reports whether the views and policies on table t must be bound again to a plan's column types.
// Otherwise they prevent the change. A materialized view lifts that rule, because dropping it would lose its rows.
func rebindsReaders(meta *metastore.MetaSnapshot, plan *bind.AlterPlan, t *catalog.Table) bool {
	switch {
	case plan.Method != bind.ByRewrite && plan.Widened == nil:
		return false
	case plan.RebindsReaders || plan.Table.Mirror != "" || t.View != nil:
		return true
	case plan.Past != nil || !plan.Widens(t) || !meta.Compatibility.Open(compat.DashboardViews):
		return false
	}
	return slices.ContainsFunc(meta.Tables, func(v *catalog.Table) bool { return v.View != nil && metastore.Reads(meta, v, t.ID) })
}

// widensAny reports whether a plan widens one of some columns in place, given their ids.
func widensAny(plan *bind.AlterPlan, ids []int) bool {
	return slices.ContainsFunc(plan.Widened, func(id int) bool { return slices.Contains(ids, id) })
}

// checksOldTypes reports whether a plan widens a unique or foreign key of a table that the transaction has written to.
// The commit would check the values of those writes in the old type, whereas a rewrite checks them at once.
func (e *Executor) checksOldTypes(tx *txn.Transaction, plan *bind.AlterPlan, t *catalog.Table) bool {
	if plan.Widened == nil || !tx.Writes.HasPendingKeys(t.ID) {
		return false
	}
	return slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Unique && widensAny(plan, x.Columns) }) ||
		slices.ContainsFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return widensAny(plan, k.Columns) }) ||
		slices.ContainsFunc(e.txns.Catalog(tx).ReferencesTo(t.ID), func(r catalog.Reference) bool { return widensAny(plan, r.Key.ParentColumns) })
}

// dropsWidened reports whether a plan drops a column that an earlier statement of the transaction has widened. The history
// would know only its old type, with which compaction cannot read the transaction's rows.
func (e *Executor) dropsWidened(plan *bind.AlterPlan, draft *catalog.Table) bool {
	committed, ok := e.cluster.Current().TableByID(draft.ID)
	for i := 0; ok && i < len(draft.Columns); i++ {
		id := draft.ColumnID(i)
		was := committed.ColumnByID(id)
		if was >= 0 && plan.Table.ColumnByID(id) < 0 && widening.Widens(draft.Columns[i].Type, committed.Columns[was].Type) {
			return true
		}
	}
	return false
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
