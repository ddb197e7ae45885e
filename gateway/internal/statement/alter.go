package statement

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.AlterTable]{kind: "ddl", transactional: true, exec: alterTable})
}

// alterRetries bounds how often ALTER TABLE starts over after a concurrent change.
var alterRetries = retry.Policy{Attempts: 10, Doublings: 3}

// alterTable runs ALTER TABLE. One command of the meta group commits all its actions.
func alterTable(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.AlterTable) error {
	return untilLocked(ctx, tx, e, func() (bool, error) {
		t, err := alteredTable(ctx, tx, e, b)
		if t == nil || err != nil {
			return false, err
		}
		if err = alterVersion(ctx, tx, e, b, t); err == nil {
			noteOpenAccess(ctx, tx, e, b.Actions)
		}
		return retry.CanRerun(err) && !txn.IsConflict(err) || sqlstate.CodeOf(err) == sqlstate.UndefinedTable && rewritten(ctx, e, t), err
	})
}

// alteredTable returns the latest version of the table, or nil if IF EXISTS finds none. It checks the caller's
// ownership.
func alteredTable(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.AlterTable) (*catalog.Table, error) {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return nil, err
	}
	in, err := e.sessions.Scope(ctx, e.state, tx)
	if err != nil {
		return nil, err
	}
	t, err := e.compiler.LookupRelation(ctx, in, b.Name.Schema, b.Name.Name)
	if b.IfExists && sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
		return nil, nil
	}
	if err == nil {
		err = cmp.Or(e.mayAlter(ctx, tx, t, b.Actions...), maySecure(ctx, tx, e, t, b.Actions), mayAlterMirrored(e, in, t, b.Actions))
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
func alterVersion(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.AlterTable, t *catalog.Table) error {
	if t.Lock != nil {
		return cluster.Locked(t)
	}
	plan, err := b.PlanWith(e.state.Context(ctx), t, func(c *catalog.Column) (planner.Expr, error) { return e.compiler.Default(ctx, e.state, tx, t, c) })
	if err != nil {
		return err
	}
	if err := gateMaintained(e, plan.Table); err != nil {
		return err
	}
	if !t.Maintained() || !t.View.Refresh.Incremental && plan.Table.Maintained() && plan.Table.View.Refresh.Incremental { // A failing view can still be altered.
		if err := e.views.Check(ctx, e.state, tx, plan.Table); err != nil {
			return err
		}
	}
	if tx != nil {
		return alterWithDeferred(ctx, e, tx, b.Actions, plan, t)
	}
	if rebindsReaders(plan) {
		return e.txns.Implicit(ctx, e.state, false, func(ctx context.Context, tx *txn.Transaction) error { return alterInTransaction(ctx, e, tx, plan, t) })
	}
	if !failsWriters(plan, t) || t.Kind() == catalog.KindView {
		return alterOutsideTransaction(ctx, e, b, plan, t)
	}
	x := txn.Exclusion{Named: []*catalog.Table{t}, Related: plan.Parents}
	if plan.Method == bind.ByRewrite || plan.Cascade { // Writers of child tables would lose their key locks or their foreign keys.
		x.Related = slices.Concat(x.Related, e.ddl.Children(nil, t.ID))
	}
	return e.ddl.Exclusively(ctx, e.state, nil, x, func() error { return alterOutsideTransaction(ctx, e, b, plan, t) })
}

// alterOutsideTransaction applies a plan to table t under autocommit.
func alterOutsideTransaction(ctx context.Context, e *Executor, b *bind.AlterTable, plan *bind.AlterPlan, t *catalog.Table) error {
	request := alterRequest(plan, t)
	if plan.Method < bind.ByValidation {
		return e.ddl.AlterTable(ctx, request)
	}
	if plan.Method == bind.ByValidation && len(plan.Unique) == 1 && len(b.Actions) == 1 && len(plan.Actions) == 0 {
		return addUniqueOnline(ctx, nil, e, plan, t, request)
	}
	return e.ddl.WithParentsLocked(ctx, e.state, nil, plan.Parents, func(ctx context.Context, locks *metastore.ParentLocks) error {
		return e.ddl.WithWriteLock(ctx, nil, t, func(ctx context.Context, locked *catalog.Table) error {
			if _, err := prepareRows(ctx, nil, e, plan, locked); err != nil {
				return err
			}
			request.Definition.Version, request.Definition.Unlock, request.Definition.ParentLocks = locked.Version, true, locks
			return e.ddl.AlterTable(ctx, request)
		})
	})
}

// failsWriters reports whether a plan prevents open transactions from committing their writes to the table.
func failsWriters(plan *bind.AlterPlan, t *catalog.Table) bool {
	renames := func(a bind.AlterAction) bool { return a.Kind == bind.RenameTable || a.Kind == bind.SetSchema }
	before := *t
	before.Columns = slices.Clone(t.Columns)
	before.AssignColumnIDs() // The plan's table has ids too.
	return plan.Method >= bind.ByValidation || slices.ContainsFunc(plan.Actions, renames) || !txn.SameRules(&before, plan.Table)
}

// alterRequest returns the command that applies a plan to a version of its table.
func alterRequest(plan *bind.AlterPlan, t *catalog.Table) metastore.AlterTable {
	request := metastore.AlterTable{ID: t.ID, Restores: plan.Past != nil, Mirror: t.Mirror}
	for _, a := range plan.Actions {
		request.Actions = append(request.Actions, metastore.AlterAction{
			Kind: alterKinds[a.Kind], Name: a.Name, NewName: a.NewName, Column: a.Column, Quiet: a.Quiet, On: a.On, Replicas: a.Replicas, Cascade: a.Cascade,
			Retention: a.Retention, TTL: a.TTL, Refresh: a.Refresh, Policy: a.Policy,
		})
	}
	if plan.Method >= bind.ByDefinition {
		request.Definition = &metastore.Definition{
			Version: t.Version, Columns: plan.Table.Columns, Checks: plan.Table.Checks, Indexes: plan.Table.Indexes,
			ForeignKeys: plan.Table.ForeignKeys, KeyName: plan.Table.KeyName, Restarts: plan.Restarts, Cascade: plan.Cascade,
		}
	}
	return request
}

var alterKinds = map[bind.AlterKind]metastore.AlterKind{
	bind.AddColumn:    metastore.AlterAddColumn,
	bind.DropColumn:   metastore.AlterDropColumn,
	bind.RenameColumn: metastore.AlterRenameColumn,
	bind.RenameTable:  metastore.AlterRenameTable,
	bind.SetSchema:    metastore.AlterSetSchema,
	bind.SetAutoSplit: metastore.AlterAutoSplit,
	bind.SetReplicas:  metastore.AlterReplicas,

	bind.SetHistoryRetention: metastore.AlterHistoryRetention,
	bind.SetTTL:              metastore.AlterTTL,
	bind.SetMirror:           metastore.AlterMirror,
	bind.SetRefresh:          metastore.AlterRefresh,

	bind.SetRowSecurity:   metastore.AlterRowSecurity,
	bind.ForceRowSecurity: metastore.AlterForceRowSecurity,
	bind.CreatePolicy:     metastore.AlterCreatePolicy,
	bind.AlterPolicy:      metastore.AlterPolicy,
	bind.RenamePolicy:     metastore.AlterRenamePolicy,
	bind.CommentPolicy:    metastore.AlterCommentPolicy,
	bind.DropPolicy:       metastore.AlterDropPolicy,
	bind.SetBarrier:       metastore.AlterBarrier,
	bind.SetInvoker:       metastore.AlterInvoker,
}
