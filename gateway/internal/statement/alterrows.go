package statement

import (
	"cmp"
	"context"

	"skein/catalog"
	"skein/columnar"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/constraint"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/sequence"
	"skein/gateway/internal/txn"
	"skein/sql/bind"
)

// prepareRows validates or rewrites the rows of a locked table, as its plan needs. It returns the
// id of the copy, or 0.
func prepareRows(ctx context.Context, tx *txn.Transaction, e *Executor, plan *bind.AlterPlan, locked *catalog.Table) (catalog.TableID, error) {
	switch plan.Method {
	case bind.ByValidation:
		return 0, validateRows(ctx, tx, e, plan, locked)
	case bind.ByRewrite:
		if err := runValidations(ctx, tx, e, plan, locked); err != nil {
			return 0, err
		}
		target, err := e.ddl.CreateTable(ctx, e.state, tx, inheritLayout(plan.Copy(locked), plan.Table), true)
		if err != nil {
			return 0, err
		}
		if tx != nil {
			sequence.ShowChanges(ctx, tx) // Creating the copy may have created a sequence.
		}
		if err = rewriteRows(ctx, tx, e, plan, locked, target); err != nil && locked.Lock == nil { // Releasing a lock drops the copy.
			e.ddl.DiscardTable(target)
		}
		return target.ID, err
	}
	return 0, nil
}

// validateRows fails if a stored row violates a new constraint.
func validateRows(ctx context.Context, tx *txn.Transaction, e *Executor, plan *bind.AlterPlan, locked *catalog.Table) error {
	if err := runValidations(ctx, tx, e, plan, locked); err != nil {
		return err
	}
	if err := findDuplicates(ctx, tx, e, plan, locked); err != nil {
		return err
	}
	return findOrphans(ctx, tx, e, plan, plan, locked)
}

func runValidations(ctx context.Context, tx *txn.Transaction, e *Executor, plan *bind.AlterPlan, locked *catalog.Table) error {
	validations, err := plan.Validations(e.state.Context(ctx), locked)
	if err != nil {
		return err
	}
	for _, v := range validations {
		root, err := e.compiler.Optimize(ctx, e.state, v.Query)
		if err != nil {
			return err
		}
		found := 0
		err = e.coordinator.Run(ctx, e.state, tx, cluster.NewID(), &coordinator.Job{Root: root}, coordinator.Sink{Batch: func(b *columnar.Batch) error {
			found += b.Rows()
			return nil
		}})
		if err != nil || found > 0 {
			return cmp.Or(err, v.Failure)
		}
	}
	return nil
}

// rewriteRows fills the copy of a locked table.
func rewriteRows(ctx context.Context, tx *txn.Transaction, e *Executor, plan *bind.AlterPlan, locked, target *catalog.Table) error {
	rows, err := plan.Rows(e.state.Context(ctx), locked, target)
	if err != nil {
		return err
	}
	// A transaction checks the foreign keys later, after the copy has replaced the table in its view of the catalog.
	if _, err = e.dml.Fill(ctx, e.state, tx, dml.Request{ID: cluster.NewID()}, target, rows); err != nil || len(plan.ForeignKeys) == 0 || tx != nil {
		return e.sessions.Redact(ctx, tx, err, constraint.Written{Table: plan.Table})
	}
	if target, err = e.cluster.LatestTable(ctx, target); err != nil {
		return err
	}
	return findOrphans(ctx, tx, e, plan, &bind.AlterPlan{}, target)
}
