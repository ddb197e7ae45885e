package statement

import (
	"context"

	"skein/catalog"
	"skein/gateway/internal/txn"
	"skein/sql/bind"
	"skein/sqlstate"
)

func init() {
	register(handler[*bind.CreateView]{kind: "ddl", transactional: true, exec: createView})
	register(handler[*bind.AlterView]{kind: "ddl", transactional: true, exec: alterView})
}

func createView(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.CreateView) error {
	if b.Superseded == nil {
		return defineView(ctx, tx, e, b)
	}
	return atomically(ctx, tx, e, func(ctx context.Context, tx *txn.Transaction) error {
		if err := dropTables(ctx, tx, e, b.Superseded); err != nil {
			return err
		}
		return defineView(ctx, tx, e, b)
	})
}

func defineView(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.CreateView) error {
	view := *b.View
	if err := requireRowSecurity(e); err != nil && (view.View.Barrier || view.View.Invoker) {
		return err
	}
	owner, err := e.sessions.AssignOwner(ctx, &view, b.Temporary)
	if err == nil {
		err = e.authorizeCreate(ctx, tx, &view, b.Replace)
	}
	if err != nil {
		return err
	}
	if b.Interim != nil {
		interim := view
		interim.Columns = b.Interim.Columns
		if err := e.ddl.CreateView(ctx, tx, &interim, true); err != nil {
			return err
		}
	}
	if err := e.ddl.CreateView(ctx, tx, &view, b.Replace); err != nil {
		return err
	}
	return e.sessions.CheckOwner(owner)
}

func alterView(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.AlterView) error {
	view, err := e.relation(ctx, tx, b.Name, b.Kind, b.IfExists)
	if view == nil {
		return err
	}
	if len(view.Indexes) > 0 {
		return alterTable(ctx, tx, e, b.OfTable())
	}
	if err := e.mayAlter(ctx, tx, view, b.Action); err != nil {
		return err
	}
	plan := &bind.AlterPlan{Table: view, Actions: []bind.AlterAction{b.Action}}
	if tx != nil {
		return alterInTransaction(ctx, e, tx, plan, view)
	}
	return e.ddl.AlterTable(ctx, alterRequest(plan, view))
}

// relation finds a relation that must be of a kind. With ifExists, a missing one is nil.
func (e *Executor) relation(ctx context.Context, tx *txn.Transaction, name bind.TableName, kind catalog.RelationKind, ifExists bool) (*catalog.Table, error) {
	in, err := e.sessions.Scope(ctx, e.state, tx)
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
