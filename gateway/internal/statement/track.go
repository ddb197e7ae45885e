package statement

import (
	"cmp"
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/redact"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/base/fairshare"
	"skein/internal/base/usage"
	"skein/internal/base/walltime"
	"skein/internal/exec/scalar/sessionfn"
	"skein/sqlstate"
)

// body is the work of a statement. tx is the transaction that it runs in, or nil. e has the statement's state.
type body func(ctx context.Context, tx *txn.Transaction, e *Executor) error

// Ingest runs load as a statement, in tx or else in the session's transaction. It returns the rows stored.
func (e *Executor) Ingest(ctx context.Context, tx *txn.Transaction, text string, load func(context.Context, txn.Env) (int64, error)) (rows int64, err error) {
	err = e.track(ctx, tx, tracking{}, cluster.NewID(), "ingest", text, &rows, func(ctx context.Context, tx *txn.Transaction, e *Executor) (err error) {
		if err = e.sessions.ConfirmWrite(ctx); err == nil {
			rows, err = load(ctx, e.env(tx))
		}
		return err
	})
	return rows, err
}

// track runs f as a registered statement that can be listed, cancelled and timed out. It then records
// metrics and logs the statement. f sets *rows to the rows returned or changed. It runs in tx, or else
// in the session's transaction.
func (e *Executor) track(ctx context.Context, tx *txn.Transaction, how tracking, id, kind, text string, rows *int64, f body) error {
	if e.enclosing != nil {
		in, err := e.sessions.Session(ctx)
		if err != nil {
			return err
		}
		how.meter, how.untimed = e.enclosing.meter, true
		return e.inSession(ctx, tx, in, how, id, kind, e.enclosing.text, f)
	}
	began, version := time.Now(), e.cluster.Current().Version()
	how.meter = new(usage.Meter)
	how.meter.Tick()
	text = redact.Abridged(text)
	in, err := e.sessions.Session(ctx)
	autocommits := kind != transactionKind && (how.autocommit || sessionctx.TransactionOf(tx, in) == nil)
	if err == nil && kind != "query" {
		err = e.sessions.ConfirmMoved(ctx)
	}
	if err == nil {
		err = e.inSession(ctx, tx, in, how, id, kind, text, f)
	}
	if kind != "query" && e.cluster.Current().Version() != version {
		e.cluster.Lease.AwaitLeases(ctx)
	}
	how.meter.Stop()
	if how.isTrial && endsTrial(err) {
		return err
	}
	if autocommits {
		e.metrics.Ended.AddCommit(err)
	}
	ended := coordinator.EndedStatement{ID: id, Kind: kind, Text: text, Prepared: how.prepared, Started: began, Took: time.Since(began), Rows: *rows}
	ended.Writes, ended.Merged, ended.Meter = how.writes || slices.Contains(changingKinds, kind), how.merged, how.meter
	if err == nil && how.direct.Started() {
		e.endOnDelivery(ctx, how.direct, ended)
		return nil
	}
	runsAgain := err == nil && how.undone != nil && how.undone()
	e.ended(ctx, how.monitoring || runsAgain, ended, err)
	if serverFault(err) || sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege {
		return &compiler.Failure{ID: id, Text: text, Began: began, Err: err}
	}
	return err
}

// endOnDelivery ends a query with direct endpoints once the workers have sent its rows.
func (e *Executor) endOnDelivery(ctx context.Context, direct *coordinator.Direct, s coordinator.EndedStatement) {
	direct.OnEnd(func(d coordinator.Delivery) {
		s.Took, s.Rows = max(s.Took, d.Ended.Sub(s.Started)), d.Rows
		e.ended(ctx, false, s, d.Err)
	})
}

// tracking has the options of track. Most of them apply only to queries.
type tracking struct {
	// autocommit says that the query was planned outside a transaction.
	autocommit bool
	// monitoring says that the query reads only system tables, or is Repeated. Such queries run so often that they
	// would evict all others from the history.
	monitoring bool
	// planned says that the query runs no plan, as with SHOW, and so needs no slot.
	planned bool
	// isTrial is as in Query. A query that will run again is not recorded.
	isTrial bool
	// untimed exempts the statement from statement_timeout.
	untimed bool
	// registered, unless nil, is called once the statement can be listed and cancelled.
	registered func()
	// prepared is the text of the PREPARE that the statement executes, or "".
	prepared string
	// direct, unless nil, is a query that continues on the workers after the call has returned.
	direct *coordinator.Direct
	// fillsCursor and cursor are as in Query. A cursor's query has its own timeouts.
	fillsCursor bool
	cursor      *txn.Cursor
	// writes says that a query changes rows, as EXPLAIN ANALYZE may.
	writes bool
	// merged is that of coordinator.EndedStatement. undone, unless nil, reports whether those executions will run again.
	merged int
	undone func() bool
	// meter counts what the statement uses. track sets it.
	meter *usage.Meter
}

// trackQuery is track for a query. It runs in the transaction that it was planned in, or in none.
func (e *Executor) trackQuery(ctx context.Context, id string, q *Query, rows *int64, f func(context.Context, *Executor) error) error {
	_, analyzes := q.source.(analyzedStatements)
	_, fetches := q.source.(*cursorFetch)
	how := tracking{autocommit: q.in == nil, planned: q.jobs() == nil && !analyzes, registered: q.Registered, direct: q.direct}
	how.fillsCursor, how.cursor, how.monitoring = q.fillsCursor, q.cursorIn, q.Repeated && fetches
	how.isTrial, how.writes = q.isTrial, analyzes && q.HasEffect()
	if q.stmt != nil {
		how.prepared = q.stmt.Prepared()
	}
	if len(q.jobs()) == 1 && !q.stmt.ReadsFiles() {
		tables := coordinator.ScannedTables(q.jobs()[0].Root, nil)
		how.monitoring = q.Repeated || len(tables) > 0 && !slices.ContainsFunc(tables, func(t *catalog.Table) bool { return !t.System })
	}
	return e.track(ctx, q.in, how, id, "query", q.Text, rows, func(ctx context.Context, _ *txn.Transaction, e *Executor) error { return f(ctx, e) })
}

// inSession runs f as one registered statement of a session, which may be nil, in tx or else the session's transaction.
func (e *Executor) inSession(ctx context.Context, tx *txn.Transaction, in *session.Session, how tracking, id, kind, text string, f body) error {
	settings := e.sessions.SettingsOf(ctx, tx, in)
	if (how.untimed || how.fillsCursor) && settings.Timeout > 0 {
		settings = new(*settings)
		settings.Timeout = 0
	}
	if in != nil && !how.fillsCursor {
		defer e.sessions.Begin(in)()
	}
	if how.meter == nil {
		how.meter = new(usage.Meter)
	}
	if e.enclosing == nil {
		how.meter.Limits = usage.Limits{Scan: settings.UserLimits().Scan.Value, Fetch: settings.UserLimits().Fetch.Value}
	}
	who := e.cluster.Signer.Caller(ctx)
	ctx, end, err := e.queries.Start(how.meter.Attach(ctx), id, who, text, settings)
	if err != nil {
		return err
	}
	defer end()
	if how.registered != nil {
		how.registered()
	}
	t := sessionctx.TransactionOf(tx, in)
	e = withState(e, startState(e.state, id, who.User, settings))
	if kind == "ingest" {
		e.state.Writes, e.state.StatementTime = true, walltime.Now()
	}
	if !how.autocommit {
		e.state = t.WithClock(e.state)
	}
	ctx, release := e.sequences.Begin(ctx, &e.state, t)
	defer release()
	calls := &sessionCalls{statementSettings: statementSettings{sessions: e.sessions, settings: settings}, e: e}
	if !how.autocommit {
		calls.tx = t
	}
	if e.enclosing != nil {
		calls.changeIn = t
	}
	if err := calls.enter(ctx, in); err != nil {
		return err
	}
	defer calls.leave()
	ctx, e.state.PID = cluster.WithFence(sessionfn.WithSource(ctx, calls), calls), calls.pid()
	if t != nil {
		t.SetIdleCeiling(settings.UserLimits().IdleInTransaction)
	}
	if write := f; t != nil && kind == "ingest" {
		f = func(ctx context.Context, tx *txn.Transaction, e *Executor) error {
			return t.Write(ctx, e.state, func(ctx context.Context) error { return write(ctx, tx, e) })
		}
	}
	if alone := f; t != nil && e.enclosing == nil && !how.autocommit && how.cursor == nil {
		f = func(ctx context.Context, tx *txn.Transaction, e *Executor) error {
			if err := t.CheckNoRoutine(); err != nil {
				return err
			}
			return alone(ctx, tx, e)
		}
	}
	// The transaction is not idle while its statement waits for a slot.
	if counted := f; !how.planned && !slices.Contains(uncountedKinds, kind) {
		f = func(ctx context.Context, tx *txn.Transaction, e *Executor) error {
			slot, err := e.coordinator.AcquireSlot(ctx, who.User, settings.UserLimits())
			if err != nil {
				return err
			}
			defer slot.Release()
			e.state.Slot = slot
			e.state.NewTask().Yield(ctx.Done()) // A flood of statements that are too short to yield waits here.
			return counted(ctx, tx, e)
		}
	}
	switch {
	case t == nil && kind == "ingest" && settings.DefaultReadOnly:
		err = readOnlySession()
	case t == nil || how.autocommit:
		err = f(ctx, nil, e)
	case how.cursor != nil:
		err = how.cursor.Run(func() error { return f(ctx, t, e) })
	case kind == transactionKind: // It must also run in an aborted transaction.
		err = f(ctx, t, e)
	default:
		err = t.Run(ctx, settings.IdleInTransaction, func(ctx context.Context) error { return f(ctx, t, e) })
	}
	if err = cmp.Or(err, calls.checkRetry()); err != nil {
		calls.undo(ctx, t)
	}
	return coordinator.NameLimit(settings.UserLimits(), retry.Cause(ctx, err))
}

// startState returns the state of a statement that starts. For a nested statement, state is that of the outer one.
func startState(state stmtstate.State, id, user string, settings *session.Settings) stmtstate.State {
	state.ID, state.Settings, state.Rules, state.Plans = id, settings, settings.Rules, new(stmtstate.Plans)
	state.User = fairshare.User{Name: user, Weight: cmp.Or(int(settings.UserLimits().Weight.Value), state.User.Weight)}
	state.LockTimeout = cmp.Or(settings.LockTimeout, state.LockTimeout)
	return state
}

// changingKinds are the kinds that the history keeps apart from reads.
var changingKinds = slices.Concat(rowKinds, []string{"ddl", "ingest", "copy", "call"})

// uncountedKinds are exempt from max_concurrent_queries. A user at that limit must be able to commit and to cancel.
var uncountedKinds = []string{setKind, transactionKind, cursorKind, "call"}
