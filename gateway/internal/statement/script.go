package statement

import (
	"context"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/ipcstream"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Admit is txn.Manager.Admit for the session of ctx.
func (e *Executor) Admit(ctx context.Context, tx *txn.Transaction) (_ context.Context, done func(), err error) {
	open, err := e.sessions.Transaction(ctx, tx)
	if err != nil {
		return nil, nil, err
	}
	return e.txns.Admit(ctx, open)
}

// RunLeading runs all statements of a script but the last, which it returns compiled. If a statement fails, a
// transaction that the script has begun is rolled back.
func (e *Executor) RunLeading(ctx context.Context, tx *txn.Transaction, s *compiler.Script) (_ *compiler.Statement, err error) {
	before, err := e.sessions.Transaction(ctx, tx)
	if err != nil {
		return nil, err
	}
	defer func() {
		if open, _ := e.sessions.Transaction(ctx, tx); err != nil && open != nil && open != before {
			open.Rollback()
		}
	}()
	for i := 0; ; i++ {
		st, err := e.compiler.Compile(ctx, e.env(tx), s.Statement(i))
		if err != nil || i == s.Len()-1 {
			return st, s.Failed(ctx, before, i, err)
		}
		if err = e.CheckLeading(ctx, tx, st); err == nil {
			_, err = e.runUnread(ctx, tx, st)
		}
		if err != nil {
			return nil, s.Failed(ctx, before, i, err)
		}
	}
}

// PlanLast plans the query that RunLeading has returned.
func (e *Executor) PlanLast(ctx context.Context, tx *txn.Transaction, s *compiler.Script, last *compiler.Statement) (*Query, error) {
	q, err := e.Plan(ctx, tx, last, nil)
	if err != nil {
		return nil, e.LastFailed(ctx, tx, s, err)
	}
	q.script = s
	return q, nil
}

// updateScript runs a script for its effect and returns the last statement's row count.
func (e *Executor) updateScript(ctx context.Context, tx *txn.Transaction, s *compiler.Script) (dml.Result, error) {
	ctx, done, err := e.Admit(ctx, tx)
	if err != nil {
		return dml.Result{}, err
	}
	defer done()
	last, err := e.RunLeading(ctx, tx, s)
	if err != nil {
		return dml.Result{}, err
	}
	rows, err := e.runUnread(ctx, tx, last)
	return dml.Result{Rows: rows}, e.LastFailed(ctx, tx, s, err)
}

// runUnread runs a statement to its end, discards its result and counts the changed rows.
func (e *Executor) runUnread(ctx context.Context, tx *txn.Transaction, st *compiler.Statement) (int64, error) {
	if !st.IsQuery {
		done, err := e.Update(ctx, tx, st, nil, true)
		done.Returning.Close()
		return done.Rows, err
	}
	return 0, discardRows(ctx, e, tx, st, nil)
}

// discardRows runs a query to its end.
func discardRows(ctx context.Context, e *Executor, tx *txn.Transaction, st *compiler.Statement, args [][]*planner.Literal) error {
	q, err := e.Plan(ctx, tx, st, args)
	if err != nil {
		return err
	}
	defer q.Close()
	return e.Fetch(ctx, q.ID, q, ipcstream.Discard())
}

// LastFailed adds the outcome of a script's earlier statements to the error of its last. It returns nil for nil.
func (e *Executor) LastFailed(ctx context.Context, tx *txn.Transaction, s *compiler.Script, err error) error {
	if err == nil {
		return nil
	}
	open, _ := e.sessions.Transaction(ctx, tx) // The statement has reported an ended session.
	return s.Failed(ctx, open, s.Len()-1, err)
}

// QueryFailed is LastFailed for a query that ends a script. It returns err for another query.
func (e *Executor) QueryFailed(ctx context.Context, tx *txn.Transaction, q *Query, err error) error {
	if q.script == nil {
		return err
	}
	return e.LastFailed(ctx, tx, q.script, err)
}

// CheckLeading refuses SET LOCAL in a script under autocommit, where the later statements would not see it.
func (e *Executor) CheckLeading(ctx context.Context, tx *txn.Transaction, st *compiler.Statement) error {
	if set, ok := st.Bound.Statement.(*bind.Set); !ok || !set.Local {
		return nil
	}
	if in, err := e.sessions.Transaction(ctx, tx); in != nil || err != nil {
		return err
	}
	return sqlstate.New(sqlstate.NoActiveTransaction, "SET LOCAL in a script needs a transaction").WithHint("Begin the script with BEGIN.")
}
