package ddl

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
)

// WidenView gives a version of a materialized view new column declarations, which must hold its stored rows. env.Tx may be
// nil for a view without writers. The error is cluster.Locked if the caller must look the view up again.
func WidenView(ctx context.Context, e *Executor, env txn.Env, view *catalog.Table, columns []catalog.Column) error {
	return alterView(ctx, e, env, view, columns)
}

// SetFreeze replaces the Freeze of a version of a rollup, in the transaction of its refresh. The errors are those of WidenView.
func SetFreeze(ctx context.Context, e *Executor, env txn.Env, view *catalog.Table, f catalog.Freeze) error {
	options := *view.View.Refresh
	options.Freeze = f
	return alterView(ctx, e, env, view, view.Columns, metastore.AlterAction{Kind: metastore.AlterRefresh, Refresh: &options})
}

// DetachRollup records that expiry no longer waits for a rollup, so that no refresh replaces its rows with what is left.
// The view's owner must not delay that, so a transaction that has the view's lock loses it, and fails.
func DetachRollup(ctx context.Context, e *Executor, view *catalog.Table) error {
	if view.Lock != nil {
		if err := e.cluster.Apply(ctx, metastore.UnlockTable{ID: view.ID, Epoch: view.Lock.Epoch}); err != nil {
			return err
		}
		now := metastore.VisibleTable(e.cluster.Current().Meta, view.ID)
		if now == nil || !now.IsRollup() {
			return cluster.TabletsChanged(view)
		}
		view = now
	}
	f := view.Freeze()
	f.Detached, f.Copy = true, true
	return SetFreeze(ctx, e, txn.Env{}, view, f)
}

func alterView(ctx context.Context, e *Executor, env txn.Env, view *catalog.Table, columns []catalog.Column, actions ...metastore.AlterAction) error {
	if view.Lock != nil {
		return cluster.Locked(view)
	}
	request := metastore.AlterTable{ID: view.ID, Actions: actions, Definition: &metastore.Definition{Version: view.Version, Columns: columns, Indexes: view.Indexes}}
	if env.Tx == nil {
		return e.AlterTable(ctx, request)
	}
	return env.Tx.Write(ctx, env.State, func(ctx context.Context) error {
		return e.Exclusively(ctx, env, txn.Exclusion{Named: []*catalog.Table{view}}, func() error {
			locked, ok := e.txns.Catalog(env.Tx).Table(view.ID)
			if !ok {
				return cluster.TabletsChanged(view)
			}
			if err := env.Tx.Writes.Stage(ctx, locked); err != nil {
				return err
			}
			return env.Tx.Catalog.Define(ctx, metastore.CatalogChange{Alter: &request})
		})
	})
}
