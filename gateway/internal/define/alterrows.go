package define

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
	"skein/internal/base/compat"
	"skein/sql/bind"
)

// prepareRows validates or rewrites the rows of a locked table, as its plan needs. It returns the
// id of the copy, or 0.
func (e *Executor) prepareRows(ctx context.Context, env txn.Env, plan *bind.AlterPlan, locked *catalog.Table) (catalog.TableID, error) {
	switch plan.Method {
	case bind.ByValidation:
		altered := *locked
		altered.View = plan.Table.View
		if err := e.views.CheckFreeze(ctx, env, &altered, locked.Freeze()); err != nil {
			return 0, err
		}
		return 0, e.validateRows(ctx, env, plan, locked)
	case bind.ByRewrite:
		if err := e.runValidations(ctx, env, plan, locked); err != nil {
			return 0, err
		}
		empty := inheritLayout(plan.Copy(locked), plan.Table)
		e.setOrigin(empty, cmp.Or(plan.Past, locked).OriginIn(e.cluster.Current().Meta.ClusterID))
		target, err := e.ddl.CreateTable(ctx, env, empty, true)
		if err != nil {
			return 0, err
		}
		if env.Tx != nil {
			sequence.ShowChanges(ctx, env.Tx) // Creating the copy may have created a sequence.
		}
		if err = e.rewriteRows(ctx, env, plan, locked, target); err != nil && locked.Lock == nil { // Releasing a lock drops the copy.
			e.ddl.DiscardTable(target)
		}
		return target.ID, err
	}
	return 0, nil
}

// setOrigin gives a copy its origin. While the gate is closed, the copy counts as a new table.
func (e *Executor) setOrigin(t *catalog.Table, origin int64) {
	if e.cluster.Current().Meta.Compatibility.Open(compat.TableOrigins) {
		t.Origin = origin
	}
}

// validateRows fails if a stored row violates a new constraint.
func (e *Executor) validateRows(ctx context.Context, env txn.Env, plan *bind.AlterPlan, locked *catalog.Table) error {
	if err := e.runValidations(ctx, env, plan, locked); err != nil {
		return err
	}
	if err := e.findDuplicates(ctx, env, plan, locked); err != nil {
		return err
	}
	return e.findOrphans(ctx, env, plan, plan, locked)
}

func (e *Executor) runValidations(ctx context.Context, env txn.Env, plan *bind.AlterPlan, locked *catalog.Table) error {
	validations, err := plan.Validations(env.Context(ctx), locked)
	if err != nil {
		return err
	}
	for _, v := range validations {
		root, err := e.compiler.Optimize(ctx, env.State, v.Query)
		if err != nil {
			return err
		}
		found := 0
		err = e.coordinator.Run(ctx, env, cluster.NewID(), &coordinator.Job{Root: root}, coordinator.Sink{Batch: func(b *columnar.Batch) error {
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
func (e *Executor) rewriteRows(ctx context.Context, env txn.Env, plan *bind.AlterPlan, locked, target *catalog.Table) error {
	rows, err := plan.Rows(env.Context(ctx), locked, target)
	if err != nil {
		return err
	}
	// A transaction checks the foreign keys later, after the copy has replaced the table in its view of the catalog.
	if _, err = e.dml.Fill(ctx, env, dml.Request{ID: cluster.NewID()}, target, rows); err != nil || len(plan.ForeignKeys) == 0 || env.Tx != nil {
		return e.sessions.Redact(ctx, env.Tx, err, constraint.Written{Table: plan.Table})
	}
	if target, err = e.cluster.LatestTable(ctx, target); err != nil {
		return err
	}
	return e.findOrphans(ctx, env, plan, &bind.AlterPlan{}, target)
}
