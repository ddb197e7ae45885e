package engine

import (
	"context"

	"skein/gateway/internal/txn"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Status is the state of a session's transaction.
type Status int

// The states.
const (
	Idle    Status = iota // The session has no transaction.
	Active                // Statements run in its transaction.
	Aborted               // Statements fail until a rollback.
)

// Status returns the state of the transaction of the caller's session, whether Begin or BEGIN began it.
func (e *Engine) Status(ctx context.Context) (Status, error) {
	switch t, err := e.sessions.Transaction(ctx, nil); {
	case t == nil:
		return Idle, err
	case t.Aborted():
		return Aborted, err
	}
	return Active, nil
}

// Begin begins a transaction and returns its handle. If the client has a session token, the session's calls without a
// handle run in the transaction too. After the statement COMMIT or ROLLBACK, the handle passes to a new transaction.
// Only the methods Commit and Rollback invalidate the handle.
func (e *Engine) Begin(ctx context.Context) (handle string, err error) {
	t, err := e.begin(ctx)
	if err != nil {
		return "", err
	}
	t.SetHandle(t.ID())
	return t.ID(), nil
}

// begin does not report a lost session, but makes the first statement do so, because ADBC falls back to autocommit if
// it cannot begin a transaction.
func (e *Engine) begin(ctx context.Context) (*txn.Transaction, error) {
	if e.sessions.ClientID(ctx) == "" {
		return e.executor.Begin(ctx, nil)
	}
	if err := e.sessions.PostponeLoss(ctx); err != nil {
		return nil, err
	}
	previous, _ := e.sessions.Transaction(ctx, nil) // Require fails in the same way.
	if previous != nil && previous.Aborted() {
		previous.Rollback()
	}
	in, err := e.sessions.Require(ctx, "a transaction")
	if err != nil {
		return nil, err
	}
	return e.executor.Begin(ctx, in)
}

// BeginAborted gives the caller's session a transaction that has failed with cause, so that its next
// statements do not commit by themselves. It does nothing for a client without a token.
func (e *Engine) BeginAborted(ctx context.Context, cause error) {
	if e.sessions.ClientID(ctx) == "" {
		return
	}
	if t, err := e.begin(ctx); err == nil {
		t.Fail(cause)
	}
}

// Commit commits the transaction of a handle. If that fails, the transaction has ended too.
func (e *Engine) Commit(ctx context.Context, handle string) error {
	t, err := e.findToEnd(ctx, handle)
	if err == nil {
		t.TakeHandle()
		err = e.executor.Control(ctx, t, &bind.Transaction{Action: bind.Commit})
	}
	if err != nil && t != nil {
		t.Rollback() // The commit may have been refused before it began.
	}
	return err
}

// Rollback rolls back the transaction of a handle, unless it has ended.
func (e *Engine) Rollback(ctx context.Context, handle string) error {
	t, err := e.findToEnd(ctx, handle)
	if err == nil {
		e.executor.Rollback(t)
	} else if sqlstate.CodeOf(err) != sqlstate.NoActiveTransaction {
		return err
	}
	return nil
}

// findToEnd returns the transaction of a handle. If that was lost with its session, it ends the aborted transaction
// that has taken its place, and fails.
func (e *Engine) findToEnd(ctx context.Context, handle string) (*txn.Transaction, error) {
	if err := e.sessions.PostponeLoss(ctx); err != nil {
		return nil, err
	}
	t, err := e.txns.Find(ctx, handle)
	if open, _ := e.sessions.Transaction(ctx, nil); err != nil && open != nil { // An ended session has no transaction.
		if _, cause := open.Failure(); cause != nil && sqlstate.CodeOf(cause) == sqlstate.SessionExpired {
			open.Rollback()
		}
	}
	return t, err
}

// Savepoint runs bind.Savepoint, bind.Release or bind.RollbackTo in the transaction of a handle.
func (e *Engine) Savepoint(ctx context.Context, handle string, action bind.TransactionAction, name string) error {
	t, err := e.txns.Find(ctx, handle)
	if err != nil {
		return err
	}
	return e.executor.Control(ctx, t, &bind.Transaction{Action: action, Savepoint: name})
}

// Transaction returns the caller's open transaction of a handle. It returns nil for an empty handle.
func (e *Engine) Transaction(ctx context.Context, handle string) (*txn.Transaction, error) {
	if handle == "" {
		return nil, nil
	}
	if _, err := e.sessions.Session(ctx); err != nil { // This ends the transaction of a client that has moved.
		return nil, err
	}
	return e.txns.Find(ctx, handle)
}

// PreparedIn is Transaction for the handle that a statement was prepared under. Once that transaction has ended, the
// statement runs in the session's current transaction, because ADBC reuses prepared statements across transactions.
func (e *Engine) PreparedIn(ctx context.Context, handle string) (*txn.Transaction, error) {
	t, err := e.Transaction(ctx, handle)
	if err == nil || sqlstate.CodeOf(err) != sqlstate.NoActiveTransaction {
		return t, err
	}
	if in, lost := e.sessions.Session(ctx); lost != nil || in != nil && in.Kept() {
		return nil, lost
	}
	return nil, err
}
