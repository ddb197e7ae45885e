package define

import (
	"context"
	"fmt"

	"skein/catalog"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/sql/bind"
	"skein/sqlstate"
)

// CreateView runs CREATE VIEW.
func (e *Executor) CreateView(ctx context.Context, env txn.Env, b *bind.CreateView) error {
	return e.keepingMacroCallers(ctx, env, named(b.View.Name), func(ctx context.Context, env txn.Env) error { return e.createView(ctx, env, b) })
}

func (e *Executor) createView(ctx context.Context, env txn.Env, b *bind.CreateView) error {
	if done, err := e.reshapeView(ctx, env, b); done || err != nil {
		return err
	}
	if b.Superseded == nil {
		err := e.defineView(ctx, env, b)
		if b.IfNotExists && sqlstate.CodeOf(err) == sqlstate.DuplicateTable {
			return nil
		}
		return err
	}
	return e.atomically(ctx, env, func(ctx context.Context, env txn.Env) error {
		if err := e.DropTables(ctx, env, b.Superseded); err != nil {
			return err
		}
		return e.defineView(ctx, env, b)
	})
}

func (e *Executor) defineView(ctx context.Context, env txn.Env, b *bind.CreateView) error {
	view := *b.View
	if err := e.requireRowSecurity(); err != nil && (view.View.Barrier || view.View.Invoker) {
		return err
	}
	owner, err := e.sessions.AssignOwner(ctx, &view, b.Temporary)
	if err == nil {
		err = e.authorizeCreate(ctx, env, &view, b.Replace)
	}
	if err != nil {
		return err
	}
	if b.Interim != nil {
		interim := view
		interim.Columns = b.Interim.Columns
		if err := e.ddl.CreateView(ctx, env.Tx, &interim, true); err != nil {
			return err
		}
	}
	if err := e.ddl.CreateView(ctx, env.Tx, &view, b.Replace); err != nil {
		return err
	}
	return e.sessions.CheckOwner(owner)
}

// AlterView runs ALTER VIEW.
func (e *Executor) AlterView(ctx context.Context, env txn.Env, b *bind.AlterView) error {
	view, err := e.relation(ctx, env, b.Name, b.Kind, b.IfExists)
	if view == nil {
		return err
	}
	if len(view.Indexes) > 0 {
		return e.AlterTable(ctx, env, b.OfTable())
	}
	if err := e.mayAlter(ctx, env, view, b.Action); err != nil {
		return err
	}
	plan := &bind.AlterPlan{Table: view, Actions: []bind.AlterAction{b.Action}}
	return e.keepingMacroCallers(ctx, env, named(view.Name, b.Action.NewName), func(ctx context.Context, env txn.Env) error {
		if env.Tx != nil {
			return e.alterInTransaction(ctx, env, plan, view)
		}
		return e.ddl.AlterTable(ctx, alterRequest(plan, view))
	})
}

// scopeOf returns the scope in which a statement looks a name up.
func (e *Executor) scopeOf(ctx context.Context, env txn.Env, name bind.TableName, ifExists bool) (*sessionctx.Scope, error) {
	in, err := e.sessions.Scope(ctx, env)
	if err != nil || !ifExists || !in.IsAlias(name.Schema) {
		return in, err
	}
	notice.From(ctx).Add(fmt.Sprintf("schema %q does not exist, skipping: after IF EXISTS, write %s for the default schema", name.Schema, catalog.DefaultSchema))
	return in.WithoutAlias(), nil
}

// relation finds a relation that must be of a kind. With ifExists, a missing one is nil.
func (e *Executor) relation(ctx context.Context, env txn.Env, name bind.TableName, kind catalog.RelationKind, ifExists bool) (*catalog.Table, error) {
	in, err := e.scopeOf(ctx, env, name, ifExists)
	if err != nil {
		return nil, err
	}
	t, err := e.compiler.LookupRelation(ctx, in, name.Schema, name.Name)
	switch {
	case ifExists && sqlstate.CodeOf(err) == sqlstate.UndefinedTable:
		return nil, nil
	case err == nil && t.Kind() != kind:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is a %s, not a %s", t.QualifiedName(), t.Kind(), kind)
	}
	return t, err
}
