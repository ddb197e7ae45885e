package engine

import (
	"context"
	"errors"

	"skein/gateway/auth"
	"skein/gateway/internal/backend"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/sql/bind"
	"skein/sqlstate"
)

// ConnectPostgres is Connect for a PostgreSQL client, whose session has PostgreSQL's defaults. The startup
// parameters are names and values of settings. A later one overrides an earlier one, and RESET returns to them.
func (e *Engine) ConnectPostgres(ctx context.Context, id auth.Identity, host string, socket *session.Socket, processID uint32, parameters [][2]string) (*Conn, error) {
	c, err := e.Connect(ctx, id, host)
	if err != nil {
		return nil, err
	}
	opened, err := e.sessions.Session(c.ctx)
	if err == nil {
		opened.ProcessID.Store(processID)
		opened.Socket.Store(socket)
		err = e.sessions.StartPostgreSQL(c.ctx, opened, parameters)
	}
	if err == nil {
		c.backend, err = e.backends.Of(c.ctx, opened)
	}
	if err != nil {
		e.executor.LogFault(c.ctx, err)
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Publish lets the sessions of all gateways list, cancel and terminate a connection.
func (c *Conn) Publish(as backend.Connection) { c.backend.Attach(as) }

// ReportedSettings returns the names and values for PostgreSQL's ParameterStatus messages, in a fixed order.
func (e *Engine) ReportedSettings(ctx context.Context) ([][2]string, error) {
	settings, err := e.sessions.Settings(ctx, nil)
	if err != nil {
		return nil, err
	}
	return settings.Reported(), nil
}

// BeginImplicit begins an implicit transaction block. EndImplicit ends it, unless a statement already has. It does
// nothing inside a transaction, or if the session does not follow PostgreSQL's rules for transactions.
func (e *Engine) BeginImplicit(ctx context.Context) error {
	in, err := e.sessions.Session(ctx)
	if err != nil || sessionctx.TransactionOf(nil, in) != nil || !e.sessions.OwnSettings(ctx, in).PostgreSQLTransactions {
		return err
	}
	t, err := e.executor.Begin(ctx, in)
	if err == nil {
		t.SetImplicit(true)
	}
	return err
}

// CheckLeading checks a statement that is not the last of its request. In a session without implicit blocks, it refuses
// SET LOCAL, which would not affect the later statements.
func (e *Engine) CheckLeading(ctx context.Context, st *compiler.Statement) error {
	return e.executor.CheckLeading(ctx, nil, st)
}

// EndImplicit commits an implicit block, or rolls it back after Fail. It does nothing if BEGIN has made the
// transaction explicit. The block has ended even if it returns an error.
func (e *Engine) EndImplicit(ctx context.Context) error {
	t, err := e.sessions.Transaction(ctx, nil)
	if !t.IsImplicit() {
		return err
	}
	return e.executor.EndImplicit(ctx, t)
}

// Fail records in the session's transaction that the client receives an error. Under PostgreSQL's rules, the
// transaction then refuses statements until a rollback.
func (e *Engine) Fail(ctx context.Context, err error) {
	t, _ := e.sessions.Transaction(ctx, nil) // An ended session has no transaction.
	t.StatementFailed(err)
}

// predictOutcome returns Result.Warning and Result.RolledBack for a statement that is about to run.
func (e *Engine) predictOutcome(ctx context.Context, tx *txn.Transaction, st *compiler.Statement) (warning *sqlstate.Error, rollsBack bool) {
	control, _ := st.Bound.Statement.(*bind.Transaction)
	set, _ := st.Bound.Statement.(*bind.Set)
	_, constraints := st.Bound.Statement.(*bind.SetConstraints)
	if control == nil && !constraints && (set == nil || !set.Local) {
		return nil, false
	}
	t, _ := e.sessions.Transaction(ctx, tx) // The statement reports an ended session.
	explicit := t != nil && !t.IsImplicit()
	switch {
	case constraints && t == nil:
		return sqlstate.New(sqlstate.NoActiveTransaction, "SET CONSTRAINTS can only be used in transaction blocks"), false
	case control == nil && t == nil:
		return sqlstate.New(sqlstate.NoActiveTransaction, "SET LOCAL can only be used in transaction blocks"), false
	case control == nil:
	case control.Action == bind.SetTransaction && t == nil:
		return sqlstate.New(sqlstate.NoActiveTransaction, "SET TRANSACTION can only be used in transaction blocks"), false
	case control.Action == bind.Begin && explicit:
		return sqlstate.New(sqlstate.ActiveTransaction, "there is already a transaction in progress"), false
	case (control.Action == bind.Commit || control.Action == bind.Rollback) && !explicit:
		return sqlstate.New(sqlstate.NoActiveTransaction, "there is no transaction in progress"), false
	case control.Action == bind.Commit:
		return nil, t.Aborted()
	}
	return nil, false
}
