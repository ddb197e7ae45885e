package ddl

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
)

// WidenView gives a version of a materialized view new column declarations, which must hold its stored rows. tx may be
// nil for a view without writers. The error is cluster.Locked if the caller must look the view up again.
func WidenView(ctx context.Context, e *Executor, state stmtstate.State, tx *txn.Transaction, view *catalog.Table, columns []catalog.Column) error {
	if view.Lock != nil {
		return cluster.Locked(view)
	}
	request := metastore.AlterTable{ID: view.ID, Definition: &metastore.Definition{Version: view.Version, Columns: columns, Indexes: view.Indexes}}
	if tx == nil {
		return e.AlterTable(ctx, request)
	}
	return tx.Write(ctx, state, func(ctx context.Context) error {
		return e.Exclusively(ctx, state, tx, txn.Exclusion{Named: []*catalog.Table{view}}, func() error {
			locked, ok := e.txns.Catalog(tx).Table(view.ID)
			if !ok {
				return cluster.TabletsChanged(view)
			}
			if err := tx.Writes.Stage(ctx, locked); err != nil {
				return err
			}
			return tx.Catalog.Define(ctx, metastore.CatalogChange{Alter: &request})
		})
	})
}
