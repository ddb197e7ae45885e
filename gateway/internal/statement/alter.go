package statement

import (
	"cmp"
	"context"

	"skein/catalog"
	"skein/columnar"
	"skein/consensus"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.AlterTable]{kind: "ddl", transactional: true, exec: alterTable})
}

// alterAttempts bounds how often ALTER TABLE starts over after a concurrent change.
// alterDoublings bounds the pause in between.
const alterAttempts, alterDoublings = 10, 3

// alterTable runs ALTER TABLE. One command of the meta group commits all its actions.
func alterTable(ctx context.Context, e *Executor, b *bind.AlterTable) error {
	return e.cluster.Retry(ctx, alterAttempts, alterDoublings, func() (bool, error) {
		t, err := alteredTable(ctx, e, b)
		if t == nil || err != nil {
			return false, err
		}
		err = alterVersion(ctx, e, b, t)
		return retry.CanRerun(err) || sqlstate.CodeOf(err) == sqlstate.UndefinedTable && rewritten(ctx, e, t), err
	})
}

// alteredTable returns the latest version of the table, or nil if IF EXISTS finds none. The
// caller must own it.
func alteredTable(ctx context.Context, e *Executor, b *bind.AlterTable) (*catalog.Table, error) {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return nil, err
	}
	in, err := e.sessions.Scope(ctx)
	if err != nil {
		return nil, err
	}
	t, err := e.compiler.LookupRelation(ctx, in, b.Name.Schema, b.Name.Name)
	if b.IfExists && sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
		return nil, nil
	}
	if err == nil {
		err = e.mayAlter(ctx, t, b.Actions...)
	}
	return t, err
}

// rewritten reports whether another statement has rewritten a table.
func rewritten(ctx context.Context, e *Executor, t *catalog.Table) bool {
	snap, err := e.cluster.Fresh(ctx)
	if err != nil {
		return false
	}
	now, ok := snap.Latest(t)
	return ok && now.ID != t.ID
}

// alterVersion applies the statement to one version of its table.
func alterVersion(ctx context.Context, e *Executor, b *bind.AlterTable, t *catalog.Table) error {
	if t.Lock != nil {
		return cluster.Locked(t)
	}
	plan, err := b.Plan(ctx, t)
	if err != nil {
		return err
	}
	request := consensus.AlterTable{RequestID: cluster.NewID(), ID: t.ID}
	for _, a := range plan.Actions {
		request.Actions = append(request.Actions, consensus.AlterAction{
			Kind: alterKinds[a.Kind], Name: a.Name, NewName: a.NewName, Column: a.Column, Quiet: a.Quiet, On: a.On, Replicas: a.Replicas, Cascade: a.Cascade,
		})
	}
	if plan.Method >= bind.ByDefinition {
		request.Definition = &consensus.Definition{
			Version: t.Version, Columns: plan.Table.Columns, Checks: plan.Table.Checks, Indexes: plan.Table.Indexes,
			ForeignKeys: plan.Table.ForeignKeys, KeyName: plan.Table.KeyName, Restarts: plan.Restarts, Cascade: plan.Cascade,
		}
	}
	if plan.Method < bind.ByValidation || txn.From(ctx) != nil { // which refuses all but renames
		return e.ddl.AlterTable(ctx, request)
	}
	if plan.Method == bind.ByValidation && len(plan.Unique) == 1 && len(b.Actions) == 1 && len(plan.Actions) == 0 {
		return addUniqueOnline(ctx, e, plan, t, request)
	}
	return e.ddl.WithParentsLocked(ctx, plan.Parents, func(ctx context.Context, locks *consensus.ParentLocks) error {
		return e.ddl.WithWriteLock(ctx, t, func(ctx context.Context, locked *catalog.Table) error {
			prepare := validateRows
			if plan.Method == bind.ByRewrite {
				prepare = rewriteRows
			}
			if err := prepare(ctx, e, plan, locked); err != nil {
				return err
			}
			request.Definition.Version, request.Definition.Unlock, request.Definition.ParentLocks = locked.Version, true, locks
			return e.ddl.AlterTable(ctx, request)
		})
	})
}

var alterKinds = map[bind.AlterKind]consensus.AlterKind{
	bind.AddColumn:    consensus.AlterAddColumn,
	bind.DropColumn:   consensus.AlterDropColumn,
	bind.RenameColumn: consensus.AlterRenameColumn,
	bind.RenameTable:  consensus.AlterRenameTable,
	bind.SetSchema:    consensus.AlterSetSchema,
	bind.SetAutoSplit: consensus.AlterAutoSplit,
	bind.SetReplicas:  consensus.AlterReplicas,
}

// validateRows fails if a stored row violates a new constraint.
func validateRows(ctx context.Context, e *Executor, plan *bind.AlterPlan, locked *catalog.Table) error {
	validations, err := plan.Validations(ctx, locked)
	if err != nil {
		return err
	}
	for _, v := range validations {
		root, err := e.compiler.Optimize(ctx, v.Query)
		if err != nil {
			return err
		}
		found := 0
		err = e.coordinator.Run(ctx, cluster.NewID(), &coordinator.Job{Root: root}, coordinator.Sink{Batch: func(b *columnar.Batch) error {
			found += b.Rows()
			return nil
		}})
		if err != nil || found > 0 {
			return cmp.Or(err, v.Failure)
		}
	}
	if err := findDuplicates(ctx, e, plan, locked); err != nil {
		return err
	}
	return findOrphans(ctx, e, plan, plan, locked)
}

// rewriteRows fills the copy of a locked table.
func rewriteRows(ctx context.Context, e *Executor, plan *bind.AlterPlan, locked *catalog.Table) error {
	target, err := e.ddl.CreateTable(ctx, plan.Copy(locked), true)
	if err != nil {
		return err
	}
	rows, err := plan.Rows(ctx, locked, target)
	if err != nil {
		return err
	}
	if _, err = e.dml.Fill(ctx, dml.Request{ID: cluster.NewID()}, target, rows); err != nil || len(plan.ForeignKeys) == 0 {
		return err
	}
	if target, err = e.cluster.LatestTable(ctx, target); err != nil {
		return err
	}
	return findOrphans(ctx, e, plan, &bind.AlterPlan{}, target)
}
