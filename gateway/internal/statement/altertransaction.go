package statement

import (
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/ddl"
	"skein/gateway/internal/sequence"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/sql/bind"
)

// alterInTransaction applies a plan for table t inside a transaction.
func alterInTransaction(ctx context.Context, e *Executor, tx *txn.Transaction, plan *bind.AlterPlan, t *catalog.Table) error {
	if err := e.ddl.CheckAllKinds(tx); err != nil && len(plan.Restarts) > 0 {
		return err
	}
	request := alterRequest(plan, t)
	switch {
	case request.OnlyRenames():
		var x txn.Exclusion
		if ddl.HasWriters(t) {
			x.Named = append(x.Named, t)
		}
		return e.ddl.Exclusively(ctx, e.state, tx, x, func() error { return tx.Catalog.Define(ctx, metastore.CatalogChange{Rename: &request}) })
	case t.Kind() == catalog.KindView: // It has no rows, and so no lock.
		return tx.Catalog.Define(ctx, metastore.CatalogChange{Alter: &request})
	case slices.ContainsFunc(plan.Actions, func(a bind.AlterAction) bool { return a.Kind == bind.SetReplicas }):
		return ddl.NotInTransaction()
	case slices.ContainsFunc(plan.Table.Columns, func(c catalog.Column) bool { return c.Sequence != nil && c.Sequence.ID == 0 }):
		plan.Method = bind.ByRewrite // Creating the copy creates the new sequence, so that later statements can use it.
	}
	return tx.Write(ctx, e.state, func(ctx context.Context) error { // A failed attempt releases its locks.
		if err := lockForAlter(ctx, e, tx, plan, t); err != nil {
			return err
		}
		locked, ok := e.txns.Catalog(tx).Table(t.ID)
		if !ok {
			return cluster.TabletsChanged(t)
		}
		if err := tx.Writes.Stage(ctx, locked); err != nil {
			return err
		}
		if plan.Method == bind.ByRewrite {
			if err := tx.Recheck(ctx, locked); err != nil {
				return err
			}
		}
		if rebindsReaders(plan) {
			readers, err := e.compiler.RebindReaders(ctx, e.state, tx, plan.Table)
			if err != nil {
				return err
			}
			request.Definition.Readers = readers
		}
		sequence.ShowChanges(ctx, tx)
		rewritten, err := prepareRows(ctx, tx, e, plan, locked)
		if err != nil {
			return err
		}
		if err := tx.Catalog.Define(ctx, metastore.CatalogChange{Alter: &request, Copy: rewritten}); err != nil || rewritten == 0 {
			if rewritten != 0 {
				e.txns.DiscardTable(rewritten)
			}
			return err
		}
		filled, ok := e.txns.Catalog(tx).Table(rewritten)
		if !ok {
			return cluster.TabletsChanged(t)
		}
		return findOrphans(ctx, tx, e, plan, &bind.AlterPlan{}, filled)
	})
}

// lockForAlter locks a table and its new parents. Other writers do not see the copy of a rewrite, so a rewrite also
// locks all tables that share a foreign key with the table. CASCADE locks the children.
func lockForAlter(ctx context.Context, e *Executor, tx *txn.Transaction, plan *bind.AlterPlan, t *catalog.Table) error {
	x := txn.Exclusion{Named: []*catalog.Table{t}, Related: slices.Clone(plan.Parents)}
	if plan.Method == bind.ByRewrite || plan.Cascade {
		x.Related = append(x.Related, e.ddl.Children(tx, t.ID)...)
	}
	for _, r := range e.txns.Catalog(tx).ReferencesFrom(t.ID) {
		if plan.Method == bind.ByRewrite && !r.Hidden {
			x.Related = append(x.Related, r.Parent.ID)
		}
	}
	return e.ddl.Exclusively(ctx, e.state, tx, x, func() error { return nil })
}

// addForeignKeys adds foreign keys to a table that the transaction has just created.
func addForeignKeys(ctx context.Context, e *Executor, tx *txn.Transaction, t *catalog.Table, keys []catalog.ForeignKey) error {
	plan := &bind.AlterPlan{Method: bind.ByDefinition, Table: new(*t)}
	plan.Table.ForeignKeys = keys
	for _, key := range keys {
		if key.Parent != 0 {
			plan.Parents = append(plan.Parents, key.Parent)
		}
	}
	return alterInTransaction(ctx, e, tx, plan, t)
}
