package statement

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/base/notice"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Cursor is a cursor of DECLARE, or a portal of a protocol. Its query runs in the background, ahead of the fetches. It
// ends on Close, or when its transaction ends or its savepoint is rolled back. It is safe for concurrent use.
type Cursor struct {
	// Portal is the protocol's state, or nil for a cursor of DECLARE.
	Portal any

	info    session.CursorInfo
	session *session.Session
	notices notice.List // of the query

	mu     sync.Mutex
	stmt   *compiler.Statement
	in     *txn.Cursor        // nil outside a transaction
	spool  *coordinator.Spool // nil until it is started
	list   *selectList        // still to be applied to the spool's rows, or nil
	cancel context.CancelCauseFunc
	closed bool
	failed bool // a fetch has failed, so the position is unknown

	// reading guards the fields below.
	reading     sync.Mutex
	rest        *columnar.Batch // the unread rows of a batch, or nil
	position    int64           // the number of rows that were fetched or skipped
	atEnd       bool
	noticesSent int // the number of notices that the client has received
}

// NewCursor creates a cursor in the caller's session, without starting it. An unnamed cursor is not listed.
func (e *Executor) NewCursor(ctx context.Context, tx *txn.Transaction, info session.CursorInfo, st *compiler.Statement, portal any) (*Cursor, error) {
	s, err := e.sessions.Require(ctx, "DECLARE")
	if err != nil {
		return nil, err
	}
	info.At, info.Schema = time.Now(), st.Result
	c := &Cursor{Portal: portal, info: info, session: s, stmt: st}
	if info.Name != "" {
		if err := s.AddCursor(c); err != nil {
			return nil, err
		}
	}
	if err := e.join(ctx, tx, c); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// join ties a cursor to the caller's transaction, unless the cursor already belongs to one.
func (e *Executor) join(ctx context.Context, tx *txn.Transaction, c *Cursor) error {
	t, err := e.sessions.Transaction(ctx, tx)
	if t == nil || t.Aborted() || c.joined() != nil { // A portal for ROLLBACK is bound in an aborted transaction.
		return err
	}
	in, err := t.Cursors.Add(ctx, e.state, c.info.Hold, c.Close)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.in = in
	return err
}

func (c *Cursor) joined() *txn.Cursor {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.in
}

// Info implements session.Cursor.
func (c *Cursor) Info() session.CursorInfo { return c.info }

// Statement returns the statement whose rows the cursor has.
func (c *Cursor) Statement() *compiler.Statement {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stmt
}

// Closed reports whether the cursor has ended.
func (c *Cursor) Closed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

// Close implements session.Cursor. c may be nil.
func (c *Cursor) Close() {
	if c == nil {
		return
	}
	c.mu.Lock()
	in, spool, cancel := c.in, c.spool, c.cancel
	c.closed = true
	c.mu.Unlock()
	if spool != nil {
		cancel(errNoMoreRows)
		spool.Close()
	}
	in.Remove()
	c.session.RemoveCursor(c)
}

// fail stops the query, and makes further fetches fail.
func (c *Cursor) fail() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failed = true
	if c.spool != nil {
		c.cancel(errNoMoreRows)
		c.spool.Close()
	}
}

// StartCursor runs q, the query of st, for a cursor, and takes ownership of q. It returns when the query has its first
// rows, because until then a retry may change its snapshot. A cursor WITH HOLD waits for all rows. For other cursors, a
// data exception is returned by the fetch that reaches it.
//
// Side effects must not happen in the background, during later statements. So a select list with side effects is
// evaluated by each fetch, and a query with side effects elsewhere runs to its end here.
func (e *Executor) StartCursor(ctx context.Context, tx *txn.Transaction, c *Cursor, st *compiler.Statement, q *Query) error {
	settings, err := e.sessions.Settings(ctx, tx)
	if err == nil {
		err = e.join(ctx, tx, c)
	}
	if err == nil && st.HasEffect && !c.info.Hold {
		err = deferSelectList(ctx, e, q)
	}
	if err != nil {
		q.Close()
		return err
	}
	schema, whole := st.Schema(), c.info.Hold || st.HasEffect
	if q.list != nil {
		schema, whole = q.list.input, false
	}
	w := &cursorWriter{spool: e.coordinator.NewSpool(schema, whole), whole: whole, timeout: settings.Timeout, ready: make(chan error, 1)}
	q.fillsCursor, q.unsent, q.cursorIn = true, true, c.joined()
	cancel := e.coordinator.Go(notice.With(ctx, &c.notices), func(ctx context.Context, cancel context.CancelCauseFunc) {
		defer q.Close()
		if w.timeout > 0 {
			w.watch = time.AfterFunc(w.timeout, func() { cancel(coordinator.TimedOut(settings)) })
			defer w.watch.Stop()
		}
		err := e.guarded(func() error { return e.Fetch(ctx, q.ID, q, &batchWriter{executor: e, to: w}) })
		if errors.Is(context.Cause(ctx), errNoMoreRows) { // A concurrent fetch must not mistake the rows so far for the whole result.
			err = sqlstate.New(sqlstate.InvalidCursorState, "cursor %q was closed", c.info.Name)
		}
		w.spool.End(err)
		w.announce(err)
	})
	c.mu.Lock()
	c.stmt, c.spool, c.list, c.cancel = st, w.spool, q.list, cancel
	closed := c.closed
	c.mu.Unlock()
	if closed {
		c.Close()
	}
	if q.in == nil {
		err = w.wait(ctx)
	} else { // The transaction does not count as idle during the wait.
		err = q.in.Run(ctx, settings.IdleInTransaction, w.wait)
	}
	if err != nil && (c.info.Hold || sqlstate.CodeOf(err)[:2] != "22") {
		c.fail()
		return err
	}
	return nil
}

// cursorWriter is the batchReceiver of a cursor's query.
type cursorWriter struct {
	spool     *coordinator.Spool
	whole     bool // StartCursor waits for the whole result
	statement context.Context
	state     stmtstate.State
	ready     chan error
	// watch cancels the query if one batch takes longer than the statement timeout. It is nil without one.
	watch   *time.Timer
	timeout time.Duration
}

func (w *cursorWriter) announce(err error) {
	select {
	case w.ready <- err:
	default:
	}
}

func (w *cursorWriter) wait(ctx context.Context) error {
	select {
	case err := <-w.ready:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (w *cursorWriter) begin(ctx context.Context, state stmtstate.State, _ *arrow.Schema) {
	w.statement, w.state = ctx, state
	if !w.whole {
		w.announce(nil)
	}
}

func (w *cursorWriter) receive(b *columnar.Batch) error {
	if w.watch != nil && w.watch.Stop() {
		defer w.watch.Reset(w.timeout)
	}
	return w.spool.Put(w.statement, w.state, b)
}

// cursorFetch is the resultSource of a FETCH.
type cursorFetch struct {
	cursor *Cursor
	*bind.Fetch
}

func (f *cursorFetch) send(ctx context.Context, _ *txn.Transaction, e *Executor, _ *Query, to coordinator.Sink) error {
	return e.advance(ctx, f, to.Batch)
}

// Resume returns the query that fetches count rows from a started cursor.
func (e *Executor) Resume(ctx context.Context, c *Cursor, count int64) (*Query, error) {
	st := c.Statement()
	in, err := e.sessions.Transaction(ctx, nil)
	return &Query{
		ID: cluster.NewID(), Text: st.Text, Schema: st.EncodedSchema(), Repeated: true, stmt: st, in: in,
		source: &cursorFetch{c, &bind.Fetch{Count: count}},
	}, err
}

// advance moves a cursor, and sends the rows that it does not skip to emit.
func (e *Executor) advance(ctx context.Context, f *cursorFetch, emit coordinator.BatchFunc) error {
	c := f.cursor
	c.reading.Lock()
	defer c.reading.Unlock()
	c.mu.Lock()
	st, spool, list, usable := c.stmt, c.spool, c.list, c.spool != nil && !c.failed && !c.closed
	c.mu.Unlock()
	if !usable {
		return sqlstate.New(sqlstate.ObjectNotInState, "portal %q cannot be run", c.info.Name).WithHint("It has failed, was closed, or has no rows.")
	}
	if !c.info.Hold { // A cursor WITH HOLD has already read all its rows.
		if err := e.compiler.Recheck(ctx, e.state, st); err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedTable {
			return err
		}
	}
	skip, take, err := c.distance(f.Fetch)
	if err != nil {
		return err
	}
	drop := func(*columnar.Batch) error { return nil }
	if list != nil {
		budget := e.coordinator.NewBudget(e.state)
		drop, emit = list.before(ctx, budget, drop), list.before(ctx, budget, emit)
	}
	if err = c.pass(ctx, spool, skip, drop); err == nil {
		err = c.pass(ctx, spool, take, emit)
	}
	if err != nil {
		c.fail()
	}
	all := c.notices.All()
	notice.From(ctx).Add(all[c.noticesSent:]...)
	c.noticesSent = len(all)
	return err
}

// distance returns how many rows a FETCH skips, and how many it then takes.
func (c *Cursor) distance(f *bind.Fetch) (skip, take int64, err error) {
	ahead, onRow := f.Count, c.position > 0 && !c.atEnd
	if f.Absolute && f.Count >= 0 {
		ahead -= c.position
	}
	switch {
	case ahead > 0 && f.One:
		return ahead - 1, 1, nil
	case ahead > 0:
		return 0, ahead, nil
	case f.Count == 0 && !f.Absolute && !onRow, c.position == 0 && (f.Count == 0 || !f.Absolute):
		return 0, 0, nil
	}
	return 0, 0, sqlstate.New(sqlstate.ObjectNotInState, "cursor can only scan forward").WithHint("Declare the cursor again to start over.")
}

// onRow reports whether the last fetch has ended on a row.
func (c *Cursor) onRow() bool {
	c.reading.Lock()
	defer c.reading.Unlock()
	return c.position > 0 && !c.atEnd
}

// pass sends up to n rows to emit.
func (c *Cursor) pass(ctx context.Context, spool *coordinator.Spool, n int64, emit coordinator.BatchFunc) (err error) {
	for n > 0 && !c.atEnd {
		b := c.rest
		if b == nil {
			if b, err = spool.Next(ctx); err != nil {
				return err
			}
		}
		c.rest, c.atEnd = nil, b == nil
		if c.atEnd {
			break
		}
		if int64(b.Rows()) > n {
			b, c.rest = batchutil.SliceRows(b, 0, int(n)), batchutil.SliceRows(b, int(n), b.Rows())
		}
		n, c.position = n-int64(b.Rows()), c.position+int64(b.Rows())
		if err := emit(b); err != nil {
			return err
		}
	}
	return nil
}
