package define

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
func (e *Executor) alterInTransaction(ctx context.Context, env txn.Env, plan *bind.AlterPlan, t *catalog.Table) error {
	if err := e.ddl.CheckAllKinds(env.Tx); err != nil && len(plan.Restarts) > 0 {
		return err
	}
	if e.checksOldTypes(env.Tx, plan, t) || e.dropsWidened(plan, t) {
		plan.Method = bind.ByRewrite
	}
	request := alterRequest(plan, t)
	switch {
	case request.OnlyRenames():
		var x txn.Exclusion
		if ddl.HasWriters(t) {
			x.Named = append(x.Named, t)
		}
		return e.ddl.Exclusively(ctx, env, x, func() error { return env.Tx.Catalog.Define(ctx, metastore.CatalogChange{Rename: &request}) })
	case t.Kind() == catalog.KindView: // It has no rows, and so no lock.
		return env.Tx.Catalog.Define(ctx, metastore.CatalogChange{Alter: &request})
	case slices.ContainsFunc(plan.Actions, func(a bind.AlterAction) bool { return a.Kind == bind.SetReplicas }):
		return ddl.NotInTransaction()
	case slices.ContainsFunc(plan.Table.Columns, func(c catalog.Column) bool { return c.Sequence != nil && c.Sequence.ID == 0 }):
		plan.Method = bind.ByRewrite // Creating the copy creates the new sequence, so that later statements can use it.
	}
	return env.Tx.Write(ctx, env.State, func(ctx context.Context) error { // A failed attempt releases its locks.
		if err := e.lockForAlter(ctx, env, plan, t); err != nil {
			return err
		}
		locked, ok := e.txns.Catalog(env.Tx).Table(t.ID)
		if !ok {
			return cluster.TabletsChanged(t)
		}
		if err := env.Tx.Writes.Stage(ctx, locked); err != nil {
			return err
		}
		if plan.Method == bind.ByRewrite {
			if err := env.Tx.Recheck(ctx, locked); err != nil {
				return err
			}
		}
		if rebindsReaders(e.txns.Catalog(env.Tx), plan, t) {
			readers, err := e.compiler.RebindReaders(ctx, env, plan.Table)
			if err != nil {
				return err
			}
			request.Definition.Readers = readers
		}
		sequence.ShowChanges(ctx, env.Tx)
		rewritten, err := e.prepareRows(ctx, env, plan, locked)
		if err != nil {
			return err
		}
		if err := env.Tx.Catalog.Define(ctx, metastore.CatalogChange{Alter: &request, Copy: rewritten}); err != nil || rewritten == 0 {
			if rewritten != 0 {
				e.txns.DiscardTable(rewritten)
			}
			return err
		}
		filled, ok := e.txns.Catalog(env.Tx).Table(rewritten)
		if !ok {
			return cluster.TabletsChanged(t)
		}
		return e.findOrphans(ctx, env, plan, &bind.AlterPlan{}, filled)
	})
}

// lockForAlter locks a table and its new parents. Other writers do not see the copy of a rewrite, so a rewrite also
// locks all tables that share a foreign key with the table. CASCADE locks the children. A widening locks the parents,
// whose writers would search for orphans with the old types.
func (e *Executor) lockForAlter(ctx context.Context, env txn.Env, plan *bind.AlterPlan, t *catalog.Table) error {
	x := txn.Exclusion{Named: []*catalog.Table{t}, Related: slices.Clone(plan.Parents)}
	if plan.Method == bind.ByRewrite || plan.Cascade {
		x.Related = append(x.Related, e.ddl.Children(env.Tx, t.ID)...)
	}
	for _, r := range e.txns.Catalog(env.Tx).ReferencesFrom(t.ID) {
		if (plan.Method == bind.ByRewrite || widensAny(plan, r.Key.Columns)) && !r.Hidden {
			x.Related = append(x.Related, r.Parent.ID)
		}
	}
	return e.ddl.Exclusively(ctx, env, x, func() error { return nil })
}

// addForeignKeys adds foreign keys to a table that the transaction has just created.
func (e *Executor) addForeignKeys(ctx context.Context, env txn.Env, t *catalog.Table, keys []catalog.ForeignKey) error {
	plan := &bind.AlterPlan{Method: bind.ByDefinition, Table: new(*t)}
	plan.Table.ForeignKeys = keys
	for _, key := range keys {
		if key.Parent != 0 {
			plan.Parents = append(plan.Parents, key.Parent)
		}
	}
	return e.alterInTransaction(ctx, env, plan, t)
}

// onlyNames reports whether some actions change nothing but names and policies. Deferred checks depend on neither.
func onlyNames(actions []bind.AlterAction) bool {
	kinds := []bind.AlterKind{
		bind.RenameTable, bind.RenameColumn, bind.RenameConstraint, bind.SetSchema,
		bind.CreatePolicy, bind.AlterPolicy, bind.RenamePolicy, bind.CommentPolicy, bind.DropPolicy,
	}
	return !slices.ContainsFunc(actions, func(a bind.AlterAction) bool { return !slices.Contains(kinds, a.Kind) })
}

// alterWithDeferred is alterInTransaction for a table that may have deferred checks, or modes from SET CONSTRAINTS.
func (e *Executor) alterWithDeferred(ctx context.Context, env txn.Env, actions []bind.AlterAction, plan *bind.AlterPlan, t *catalog.Table) error {
	if !onlyNames(actions) {
		if err := env.Tx.Deferred.Settle(ctx, "alter", t); err != nil {
			return err
		}
	}
	if err := e.alterInTransaction(ctx, env, plan, t); err != nil {
		return err
	}
	renamed := map[string]string{}
	var dropped []string
	for _, a := range actions {
		if a.Kind == bind.RenameConstraint {
			renamed[a.Name] = a.NewName
		} else if a.DropsConstraint() {
			dropped = append(dropped, a.Name)
		}
	}
	env.Tx.Deferred.Follow(t, renamed, dropped)
	return nil
}
