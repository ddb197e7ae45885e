package statement

import (
	"context"

	"skein/columnar"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// cursorKind is the kind of DECLARE, MOVE and CLOSE. The cursor's query is a statement of its own.
const cursorKind = "cursor"

func init() {
	register(handler[*bind.DeclareCursor]{kind: cursorKind, update: declareCursor})
	register(handler[*bind.Move]{kind: cursorKind, update: moveCursor})
	register(handler[*bind.CloseCursor]{kind: cursorKind, exec: closeCursor})
	register(handler[*bind.Fetch]{
		kind: "query", plan: planFetch,
		describe: func(b *bind.Fetch) (compiler.Description, error) {
			return compiler.Description{Result: b.Schema, HasEffect: true}, nil
		},
	})
}

func declareCursor(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (none dml.Result, _ error) {
	b := r.Statement.Bound.Statement.(*bind.DeclareCursor)
	switch {
	case tx == nil && !b.Hold:
		return none, sqlstate.New(sqlstate.NoActiveTransaction, "DECLARE CURSOR can only be used in transaction blocks").
			WithHint("Run BEGIN first, or declare the cursor WITH HOLD.")
	case len(r.Sets) > 1:
		return none, sqlstate.New(sqlstate.FeatureNotSupported, "DECLARE with several parameter sets is not supported")
	}
	st, err := e.compiler.CompilePart(ctx, e.env(tx), r.Statement, b.Query)
	if err != nil {
		return none, err
	}
	c, err := e.NewCursor(ctx, tx, session.CursorInfo{Name: b.Name, Text: r.Statement.Text, Hold: b.Hold, Binary: b.Binary}, st, nil)
	if err != nil {
		return none, err
	}
	q, err := e.queryOf(ctx, tx, st, r.Sets)
	if err == nil {
		err = e.StartCursor(ctx, tx, c, st, q)
	}
	if err != nil {
		c.Close()
	}
	return none, err
}

// queryOf plans a query. A query that locks rows runs at once instead, and queryOf returns its result.
func (e *Executor) queryOf(ctx context.Context, tx *txn.Transaction, st *compiler.Statement, sets [][]*planner.Literal) (*Query, error) {
	if st.IsQuery {
		return e.Plan(ctx, tx, st, sets)
	}
	done, err := e.Update(ctx, tx, st, sets, false)
	if err != nil {
		return nil, err
	}
	return ResultOf(ctx, st, done), nil
}

// Cursor finds a cursor or a portal of the caller's session.
func (e *Executor) Cursor(ctx context.Context, name string) (*Cursor, error) {
	s, err := e.sessions.Session(ctx)
	if c, ok := s.Cursor(name).(*Cursor); ok || err != nil {
		return c, err
	}
	return nil, sqlstate.New(sqlstate.InvalidCursorName, "cursor %q does not exist", name).
		WithHint("A cursor ends with its transaction, unless it is declared WITH HOLD. pg_cursors lists those of this session.")
}

func planFetch(ctx context.Context, _ *txn.Transaction, e *Executor, q *Query, b *bind.Fetch, _ []*planner.Literal) error {
	c, err := e.Cursor(ctx, b.Name)
	if err != nil {
		return err
	}
	if c.info.Schema != b.Schema {
		return sqlstate.New(sqlstate.InvalidCursorState, "cursor %q was declared again while FETCH was being planned", b.Name)
	}
	q.source = &cursorFetch{c, b}
	return nil
}

func moveCursor(ctx context.Context, _ *txn.Transaction, e *Executor, r dml.Request) (done dml.Result, _ error) {
	b := r.Statement.Bound.Statement.(*bind.Move)
	c, err := e.Cursor(ctx, b.Name)
	if err != nil {
		return done, err
	}
	if b.Count == 0 && !b.Absolute && c.onRow() {
		return dml.Result{Rows: 1}, nil
	}
	err = e.advance(ctx, &cursorFetch{c, &b.Fetch}, func(passed *columnar.Batch) error {
		done.Rows += int64(passed.Rows())
		return nil
	})
	return done, err
}

func closeCursor(ctx context.Context, _ *txn.Transaction, e *Executor, b *bind.CloseCursor) error {
	if b.Name == "" {
		s, err := e.sessions.Session(ctx)
		s.CloseCursors()
		return err
	}
	c, err := e.Cursor(ctx, b.Name)
	c.Close()
	return err
}
