package statement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/redact"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/gateway/session"
	"skein/internal/base/notice"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sqlstate"
)

// Query is a planned statement whose result the client has yet to fetch.
type Query struct {
	// ID identifies the statement in listings and cancel requests.
	ID string
	// Text is the SQL text without passwords.
	Text string
	// Schema is the public schema of the result.
	Schema *coordinator.ResultSchema
	// Registered, unless nil, is called once the query is listed, before it waits for admission.
	Registered func()
	// Repeated says that the gateway runs the query frequently. The history of statements keeps it only if it fails.
	Repeated bool
	// source produces the rows. It is nil if the statement has no parameter set.
	source resultSource
	// fillsCursor says that the query runs for a cursor. cursorIn is that cursor's entry in its transaction, or nil.
	fillsCursor bool
	cursorIn    *txn.Cursor
	// unsent says that the rows go to a cursor or to Complete. They count as sent only when they are fetched from
	// there.
	unsent bool
	// endsEarly says that the client wants only the first rows.
	endsEarly bool
	// isTrial says that RunAhead runs the query.
	isTrial bool
	// list, unless nil, is the select list that was removed from the jobs.
	list *selectList
	// stmt and args are kept for replanning.
	stmt *compiler.Statement
	args [][]*planner.Literal
	// planned is when its planning began, and so before it read the clock for now().
	planned time.Time
	// notices are those in Schema.
	notices []string
	// in is the transaction that the query was planned in, or nil.
	in *txn.Transaction
	// script is the script whose last statement this is, or nil.
	script *compiler.Script
	// direct is set while the query is started for direct endpoints.
	direct *coordinator.Direct
	// kept says that the endpoint was renewed, so a fetch does not consume it.
	kept atomic.Bool
}

// ResultOf returns a query that streams the RETURNING rows of a committed
// statement. The query takes ownership of the rows. Its schema has the notices of ctx.
func ResultOf(ctx context.Context, st *compiler.Statement, done dml.Result) *Query {
	st = cmp.Or(done.Statement, st)
	q := &Query{ID: cluster.NewID(), Text: st.Text, Schema: st.EncodedSchemaWith(notice.From(ctx).All()), source: returnedRows{done.Returning}}
	if spool := done.Returning.Spool(); spool != nil {
		q.source = spooledRows{spool}
	}
	return q
}

// HasEffect reports whether the query has yet to run, and its statement has HasEffect set.
func (q *Query) HasEffect() bool { return q.stmt != nil && q.stmt.HasEffect }

// EndsScript reports whether other statements of the request have run before the query.
func (q *Query) EndsScript() bool { return q.script != nil }

// InTransaction reports whether the query reads in an explicit transaction.
func (q *Query) InTransaction() bool { return q.in != nil }

// Transaction returns that transaction, or nil.
func (q *Query) Transaction() *txn.Transaction { return q.in }

// Retain marks the query as one that may be fetched more than once.
func (q *Query) Retain() { q.kept.Store(true) }

// Retained reports whether Retain was called.
func (q *Query) Retained() bool { return q.kept.Load() }

// Close frees the query's buffered rows. It may be called more than once.
func (q *Query) Close() {
	if rows, ok := q.source.(bufferedSource); ok {
		rows.Close()
	}
}

// jobs returns the plans of a SELECT, and nil for any other query.
func (q *Query) jobs() plannedJobs {
	jobs, _ := q.source.(plannedJobs)
	return jobs
}

// Plan plans a statement for each parameter set. The statement must have IsQuery
// set. If ctx collects notices, the query's schema has those of earlier statements too.
func (e *Executor) Plan(ctx context.Context, tx *txn.Transaction, st *compiler.Statement, args [][]*planner.Literal) (*Query, error) {
	h, err := handlerOf(st.Bound.Statement)
	if err != nil {
		return nil, err
	}
	in, err := e.sessions.Transaction(ctx, tx)
	if err != nil {
		return nil, err
	}
	notices := notice.From(ctx)
	if e.mayReadEarly(in, st) {
		notices = cmp.Or(notices, new(notice.List))
		notices.Add(cluster.EarlyReadNotice)
	}
	if e.cluster.Lease.Unconfirmed() {
		notices = cmp.Or(notices, new(notice.List))
		notices.Add(e.cluster.Lease.UnconfirmedNotice())
	}
	notices.Add(st.Notices()...)
	q := &Query{ID: cluster.NewID(), Text: st.Text, stmt: st, args: args, notices: notices.All(), in: in}
	q.Schema = st.EncodedSchemaWith(q.notices)
	q.planned = time.Now()
	err = e.compiler.Planning(ctx, txn.Env{State: q.in.WithClock(e.state), Tx: tx}, q.ID, q.Text, func(ctx context.Context, state stmtstate.State) error {
		e := withState(e, state)
		for _, set := range st.ParameterSets(args) {
			if err := h.planQuery(ctx, tx, e, q, set); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil {
		return q, nil
	}
	if !retry.TableGone(err) || e.compiler.IsCurrent(st, st.Scope) {
		return q, &compiler.Failure{Text: redact.Abridged(q.Text), Began: q.planned, Err: err}
	}
	if st, err = e.compiler.Rebind(ctx, e.env(tx), st, 1, err); err != nil {
		return nil, err
	}
	return e.Plan(ctx, tx, st, args)
}

// stillPermitted checks the privileges of a query again, because its ticket may be older than a REVOKE. If a relation
// has been replaced since, or other policies apply, it returns a replanned query.
func (e *Executor) stillPermitted(ctx context.Context, tx *txn.Transaction, q *Query) (*Query, error) {
	if _, fetch := q.source.(*cursorFetch); q.stmt == nil || fetch {
		return q, nil
	}
	err := e.compiler.Recheck(ctx, e.state, q.stmt)
	if sqlstate.CodeOf(err) != sqlstate.UndefinedTable && !errors.Is(err, metastore.ErrPoliciesChanged) {
		return q, err
	}
	stmt, err := e.compiler.Rebind(ctx, e.env(tx), q.stmt, 1, err)
	if err != nil {
		return nil, err
	}
	again, err := planAgain(ctx, e, tx, stmt, q)
	if err != nil {
		return nil, err
	}
	again.ID, again.Schema, again.endsEarly = q.ID, q.Schema, q.endsEarly
	return again, nil
}

// planAgain plans stmt as a replacement for q, with the arguments of q.
func planAgain(ctx context.Context, e *Executor, tx *txn.Transaction, stmt *compiler.Statement, q *Query) (*Query, error) {
	again, err := e.Plan(ctx, tx, stmt, q.args)
	if err != nil {
		return nil, err
	}
	return again, deferAgain(ctx, e, again, q.list)
}

// replans bounds how often a query is replanned in one execution.
var replans = retry.Policy{Attempts: 9, Doublings: 3}

// runJobs runs the plans of a query in order. If the first plan fails on an altered table before it has returned any
// rows, all are replanned.
func (e *Executor) runJobs(ctx context.Context, tx *txn.Transaction, q *Query, to coordinator.Sink) error {
	asked, begun := q.ID, false
	to = to.TrackOutput(&begun)
	return replans.Do(ctx, e.cluster.Pause(e.state, tx), func(a retry.Attempt) (bool, error) {
		if a.Cause != nil {
			stmt, err := e.compiler.BindAgain(ctx, e.env(tx), q.stmt)
			if err != nil {
				return false, err
			}
			again, err := planAgain(ctx, e, tx, stmt, q)
			if err != nil {
				return false, err
			}
			q = &Query{ID: fmt.Sprintf("%s-again%d", asked, a.N-1), Text: q.Text, Schema: q.Schema, source: again.source, stmt: stmt, args: q.args, list: q.list}
		}
		for i, job := range q.jobs() {
			id := q.ID
			if len(q.jobs()) > 1 {
				id = fmt.Sprintf("%s-%d", q.ID, i+1)
			}
			to.Verify = e.compiler.Verifier(q.stmt)
			if q.stmt != nil {
				to.Snapshot = q.stmt.Snapshot()
			}
			switch err := e.coordinator.Run(ctx, e.env(tx), id, job, to); {
			case err == nil:
			case begun || i > 0 || ctx.Err() != nil || q.stmt == nil || a.Last || !e.coordinator.NeedsRebind(err, job.Root):
				return false, e.cluster.ReportDropped(ctx, err, coordinator.ScannedTables(job.Root, nil)...)
			default:
				return true, err
			}
		}
		return false, nil
	})
}

// StartDirect starts a query whose rows the client fetches from the workers. The
// result has one endpoint per tablet. It returns nil if the session has not asked
// for direct endpoints or the query does not qualify.
func (e *Executor) StartDirect(ctx context.Context, in *session.Session, q *Query) (*coordinator.Direct, error) {
	if in == nil || len(q.jobs()) != 1 || q.Schema.Ingested != nil || q.DefersSurvey() {
		return nil, nil
	}
	settings := e.sessions.SettingsOf(ctx, q.in, in)
	limits := settings.UserLimits()
	if bounded := limits.Scan.Value > 0 || limits.Fetch.Value > 0; !settings.Direct || bounded { // A client could fetch an endpoint again and again.
		return nil, nil
	}
	if ok, err := e.coordinator.PrepareDirect(ctx, e.state, q.jobs()[0], q.Schema); !ok {
		return nil, err
	}
	q.direct = new(coordinator.Direct)
	defer func() { q.direct = nil }()
	err := e.trackQuery(ctx, q.ID, q, new(int64), func(ctx context.Context, e *Executor) error {
		return e.runJobs(ctx, q.in, q, q.direct.Sink(q.Schema, settings))
	})
	if q.direct.Endpoints == nil {
		return nil, err
	}
	return q.direct, err
}
