package define

import (
	"cmp"
	"context"
	"slices"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/internal/metastore"
	"skein/internal/schema/tableoption"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// alterRetries bounds how often ALTER TABLE starts over after a concurrent change.
var alterRetries = retry.Policy{Attempts: 10, Doublings: 3}

// AlterTable runs ALTER TABLE. One command of the meta group commits all its actions.
func (e *Executor) AlterTable(ctx context.Context, env txn.Env, b *bind.AlterTable) error {
	return e.untilLocked(ctx, env, func() (bool, error) {
		t, err := e.alteredTable(ctx, env, b)
		if t == nil || err != nil {
			return false, err
		}
		if err = e.alterVersion(ctx, env, b, t); err == nil {
			e.noteOpenAccess(ctx, env, b.Actions)
		}
		return retry.CanRerun(err) && !txn.IsConflict(err) || sqlstate.CodeOf(err) == sqlstate.UndefinedTable && e.rewritten(ctx, t), err
	})
}

// alteredTable returns the latest version of the table, or nil if IF EXISTS finds none. It checks the caller's
// ownership.
func (e *Executor) alteredTable(ctx context.Context, env txn.Env, b *bind.AlterTable) (*catalog.Table, error) {
	if _, err := e.cluster.Fresh(ctx); err != nil {
		return nil, err
	}
	in, err := e.scopeOf(ctx, env, b.Name, b.IfExists)
	if err != nil {
		return nil, err
	}
	t, err := e.compiler.LookupRelation(ctx, in, b.Name.Schema, b.Name.Name)
	if b.IfExists && sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
		return nil, nil
	}
	if err == nil {
		err = cmp.Or(e.mayAlter(ctx, env, t, b.Actions...), e.maySecure(ctx, env, t, b.Actions), e.mayAlterMirrored(in, t, b.Actions))
	}
	return t, err
}

// rewritten reports whether another statement has rewritten a table.
func (e *Executor) rewritten(ctx context.Context, t *catalog.Table) bool {
	snap, err := e.cluster.Fresh(ctx)
	if err != nil {
		return false
	}
	now, ok := snap.Latest(t)
	return ok && now.ID != t.ID
}

// alterVersion applies the statement to one version of its table.
func (e *Executor) alterVersion(ctx context.Context, env txn.Env, b *bind.AlterTable, t *catalog.Table) error {
	if t.Lock != nil {
		return cluster.Locked(t)
	}
	plan, err := b.PlanWith(env.Context(ctx), t, func(c *catalog.Column) (planner.Expr, error) { return e.compiler.Default(ctx, env, t, c) })
	if err != nil {
		return err
	}
	if haveNoEffect(b.Actions) {
		return nil
	}
	if err := e.gateMaintained(plan.Table); err != nil {
		return err
	}
	if !t.Maintained() || !t.View.Refresh.Incremental && plan.Table.Maintained() && plan.Table.View.Refresh.Incremental { // A failing view can still be altered.
		if err := e.views.Check(ctx, env, plan.Table); err != nil {
			return err
		}
	}
	if err := e.views.CheckTTL(ctx, env, t, plan.Table); err != nil {
		return err
	}
	if err := e.views.RecordPeriodForm(ctx, env, t, plan.Table); err != nil {
		return err
	}
	apply := func(ctx context.Context, env txn.Env) error { return e.applyPlan(ctx, env, b, plan, t) }
	if bind.SameColumns(t, plan.Table) && !slices.ContainsFunc(b.Actions, renamesTable) {
		return apply(ctx, env)
	}
	change := named(t.Name)
	for _, a := range b.Actions {
		change.names = append(change.names, a.NewName)
		change.cascade = change.cascade || a.Cascade && a.Kind == bind.DropColumn
	}
	return e.keepingMacroCallers(ctx, env, change, apply)
}

// haveNoEffect reports whether there are actions, and all of them only check the table.
func haveNoEffect(actions []bind.AlterAction) bool {
	return len(actions) > 0 && !slices.ContainsFunc(actions, func(a bind.AlterAction) bool { return !a.HasNoEffect() })
}

func renamesTable(a bind.AlterAction) bool {
	return a.Kind == bind.RenameTable || a.Kind == bind.SetSchema
}

// applyPlan applies a checked plan to table t.
func (e *Executor) applyPlan(ctx context.Context, env txn.Env, b *bind.AlterTable, plan *bind.AlterPlan, t *catalog.Table) error {
	if env.Tx != nil {
		return e.alterWithDeferred(ctx, env, b.Actions, plan, t)
	}
	if rebindsReaders(e.txns.Catalog(env.Tx), plan, t) {
		return e.txns.Implicit(ctx, env.State, false, func(ctx context.Context, env txn.Env) error { return e.alterInTransaction(ctx, env, plan, t) })
	}
	if !failsWriters(plan, t) || t.Kind() == catalog.KindView {
		return e.alterOutsideTransaction(ctx, env, b, plan, t)
	}
	x := txn.Exclusion{Named: []*catalog.Table{t}, Related: plan.Parents}
	if plan.Method == bind.ByRewrite || plan.Cascade { // Writers of child tables would lose their key locks or their foreign keys.
		x.Related = slices.Concat(x.Related, e.ddl.Children(nil, t.ID))
	}
	return e.ddl.Exclusively(ctx, env.In(nil), x, func() error { return e.alterOutsideTransaction(ctx, env, b, plan, t) })
}

// alterOutsideTransaction applies a plan to table t under autocommit.
func (e *Executor) alterOutsideTransaction(ctx context.Context, env txn.Env, b *bind.AlterTable, plan *bind.AlterPlan, t *catalog.Table) error {
	request := alterRequest(plan, t)
	if plan.Method < bind.ByValidation {
		return e.ddl.AlterTable(ctx, request)
	}
	onlyAddsIndex := len(plan.Unique) == 1 && len(b.Actions) == 1 && len(plan.Actions) == 0 && plan.Widened == nil
	if plan.Method == bind.ByValidation && onlyAddsIndex {
		return e.addUniqueOnline(ctx, env.In(nil), plan, t, request)
	}
	return e.ddl.WithParentsLocked(ctx, env.In(nil), plan.Parents, func(ctx context.Context, locks *metastore.ParentLocks) error {
		return e.ddl.WithWriteLock(ctx, nil, t, func(ctx context.Context, locked *catalog.Table) error {
			if _, err := e.prepareRows(ctx, env.In(nil), plan, locked); err != nil {
				return err
			}
			request.Definition.Version, request.Definition.Unlock, request.Definition.ParentLocks = locked.Version, true, locks
			return e.ddl.AlterTable(ctx, request)
		})
	})
}

// failsWriters reports whether a plan prevents open transactions from committing their writes to the table.
func failsWriters(plan *bind.AlterPlan, t *catalog.Table) bool {
	before := *t
	before.Columns = slices.Clone(t.Columns)
	before.AssignColumnIDs() // The plan's table has ids too.
	return plan.Method >= bind.ByValidation || slices.ContainsFunc(plan.Actions, renamesTable) || !txn.SameRules(&before, plan.Table)
}

// alterRequest returns the command that applies a plan to a version of its table.
func alterRequest(plan *bind.AlterPlan, t *catalog.Table) metastore.AlterTable {
	request := metastore.AlterTable{ID: t.ID, Restores: plan.Past != nil, Mirror: t.Mirror}
	for _, a := range plan.Actions {
		action := metastore.AlterAction{
			Kind: metaKind(a.Kind), Name: a.Name, NewName: a.NewName, Column: a.Column, Quiet: a.Quiet, On: a.On, Replicas: a.Replicas, Cascade: a.Cascade,
			Retention: a.Retention, TTL: a.TTL, Refresh: a.Refresh, Policy: a.Policy, Value: a.Value,
		}
		if a.Kind == bind.SetSortKey {
			action = metastore.OptionAction(tableoption.SortKey, plan.Table)
		}
		request.Actions = append(request.Actions, action)
	}
	if plan.Method >= bind.ByDefinition {
		request.Definition = &metastore.Definition{
			Version: t.Version, Columns: plan.Table.Columns, Checks: plan.Table.Checks, Indexes: plan.Table.Indexes,
			ForeignKeys: plan.Table.ForeignKeys, KeyName: plan.Table.KeyName, Restarts: plan.Restarts, Cascade: plan.Cascade,
		}
	}
	return request
}

// metaKind returns the meta group's name for a kind of action.
func metaKind(kind bind.AlterKind) metastore.AlterKind {
	if option := bind.AlteredOption(kind); option != "" {
		return metastore.AlterKind(option)
	}
	return alterKinds[kind]
}

// alterKinds has the kinds that set no option.
var alterKinds = map[bind.AlterKind]metastore.AlterKind{
	bind.AddColumn:    metastore.AlterAddColumn,
	bind.DropColumn:   metastore.AlterDropColumn,
	bind.RenameColumn: metastore.AlterRenameColumn,
	bind.RenameTable:  metastore.AlterRenameTable,
	bind.SetSchema:    metastore.AlterSetSchema,

	bind.SetRowSecurity:   metastore.AlterRowSecurity,
	bind.ForceRowSecurity: metastore.AlterForceRowSecurity,
	bind.CreatePolicy:     metastore.AlterCreatePolicy,
	bind.AlterPolicy:      metastore.AlterPolicy,
	bind.RenamePolicy:     metastore.AlterRenamePolicy,
	bind.CommentPolicy:    metastore.AlterCommentPolicy,
	bind.DropPolicy:       metastore.AlterDropPolicy,
}
