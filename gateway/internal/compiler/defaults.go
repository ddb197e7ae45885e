package compiler

import (
	"cmp"
	"context"

	"skein/catalog"
	"skein/gateway/internal/fileset"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Default binds the default of a column of t for the caller's session. It serves the writes that are planned while they run:
// ingests and ADD COLUMN.
func (c *Compiler) Default(ctx context.Context, state stmtstate.State, tx *txn.Transaction, t *catalog.Table, column *catalog.Column) (planner.Expr, error) {
	in, err := c.sessions.CachedScope(ctx, tx)
	if err != nil {
		return nil, err
	}
	return bindDefault(ctx, c, state, tx, in, t, column)
}

// ActionDefault is Default for a foreign key's SET DEFAULT. As in PostgreSQL, it has the privileges of the table's
// owner, who could otherwise run expressions as each role that changes the parent.
func (c *Compiler) ActionDefault(ctx context.Context, state stmtstate.State, tx *txn.Transaction, t *catalog.Table, column *catalog.Column) (planner.Expr, error) {
	session, err := c.sessions.CachedScope(ctx, tx)
	if err != nil {
		return nil, err
	}
	in, owner := *session, t.ACL.OwnerName()
	in.Role, in.User, in.Login, in.Mirror = owner, owner, cmp.Or(in.Login, in.User, sessionctx.AnonymousUser), ""
	e, err := bindDefault(bind.AsOwner(ctx, owner), c, state, tx, &in, t, column)
	if err != nil || column.Sequence != nil || owner == session.Role || in.Access(c.cluster.Current()).Superuser || !planner.ContainsExpr(e, actsAsSession) {
		return e, err
	}
	return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "SET DEFAULT would run the default of column %q of %s with the privileges of another role than its owner", column.Name, t.QualifiedName()).
		WithHint("The default uses a sequence or acts on the session. Change the referencing rows first, or SET ROLE to the owner.")
}

// actsAsSession reports whether an operation has the privileges of the session's role while it runs.
func actsAsSession(e planner.Expr) bool {
	call, ok := e.(*planner.Call)
	return ok && call.Func != "current_setting" && planner.NeedsSession(&planner.Values{Rows: [][]planner.Expr{{&planner.Call{Func: call.Func}}}})
}

func bindDefault(ctx context.Context, c *Compiler, state stmtstate.State, tx *txn.Transaction, in *sessionctx.Scope, t *catalog.Table, column *catalog.Column) (planner.Expr, error) {
	reads := &sources{text: column.Default, tx: tx, statement: state, lakes: new(fileset.Lakes)}
	return bind.WriterDefault(state.Context(ctx), in.Session, c.catalog(in, reads), t, column)
}
