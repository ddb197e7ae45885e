package statement

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"skein/columnar"
	"skein/exec"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/redact"
	"skein/gateway/internal/routine"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/internal/base/sqllex"
	"skein/internal/base/usage"
	"skein/planner"
	"skein/sql/bind"
)

func init() {
	register(handler[*bind.Do]{kind: "call", describe: describeDo, update: runDo})
	register(handler[*bind.WithCalls]{kind: "call", describe: describeWithCalls, update: runWithCalls})
}

func describeDo(b *bind.Do) (d compiler.Description, _ error) {
	if sqllex.MayHoldPassword(b.Source) {
		d.Redacted = "DO $$" + sqllex.MaskStrings(b.Source) + "$$"
	}
	return d, nil
}

// describeWithCalls gives the statement no target, so that it is never batched, and makes even a query run at once.
func describeWithCalls(b *bind.WithCalls) (compiler.Description, error) {
	d, err := Describe(b.Statement)
	d.Target, d.HasEffect, d.Cacheable = nil, false, false
	return d, err
}

func runDo(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (dml.Result, error) {
	return dml.Result{}, e.withRoutines(ctx, tx, r, func(ctx context.Context, run *routine.Run) error {
		return run.Do(ctx, r.Statement.Bound.Statement.(*bind.Do).Source)
	})
}

func runWithCalls(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request) (done dml.Result, _ error) {
	var results *coordinator.Spool
	if r.Statement.Result != nil {
		results = e.coordinator.NewSpool(r.Statement.Result, true)
		done.Returning = dml.Spooled(results)
	}
	err := e.withRoutines(ctx, tx, r, func(ctx context.Context, run *routine.Run) error {
		for _, set := range r.Sets {
			one, err := run.Execute(ctx, r.Statement, set, results)
			if err != nil {
				return err
			}
			done.Rows += one
		}
		return nil
	})
	if err != nil {
		done.Returning.Close()
		return dml.Result{}, err
	}
	if results != nil {
		results.End(nil)
	}
	return done, nil
}

// enclosing is the client's statement whose routines an Executor runs the statements of. Those are listed under its text, and
// count toward its usage. They have no entries of their own in the history, where a text could show what only the owner of
// a SECURITY DEFINER routine may read.
type enclosing struct {
	text  string
	meter *usage.Meter
	began uint64 // a timestamp below those that its routines take
	// caughtDenials counts the errors 42501 that the routines' handlers have caught.
	caughtDenials atomic.Int64
}

// withRoutines calls f with a Run for the statement of a request.
func (e *Executor) withRoutines(ctx context.Context, tx *txn.Transaction, r dml.Request, f func(context.Context, *routine.Run) error) error {
	ctx, done, err := e.txns.Admit(ctx, tx)
	if err != nil {
		return err
	}
	defer done()
	inner := withState(e, e.state)
	began := min(e.oldestTimestamp(tx, r.Statement), e.cluster.Clock.Now())
	inner.enclosing = &enclosing{text: redact.Abridged(r.Statement.Text), meter: usage.From(ctx), began: began}
	if inner.mayReadEarly(tx, r.Statement) {
		notice.From(ctx).Add(cluster.EarlyReadNotice)
	}
	cfg := inner.routineConfig()
	cfg.Host = routineHost{inner}
	cfg.Budget = exec.NewBudget("query", e.coordinator.MemoryLimit(e.state), e.coordinator.UserBudget(e.state))
	return routine.Start(ctx, cfg, tx, func(run *routine.Run) error { return f(ctx, run) })
}

func (e *Executor) routineConfig() routine.Config {
	return routine.Config{Compiler: e.compiler, Sessions: e.sessions, State: e.state}
}

// defineObject checks a routine before it stores it.
func defineObject(ctx context.Context, tx *txn.Transaction, e *Executor, b *bind.DefineObject) error {
	if o := &b.Object; o.IsRoutine() {
		if err := routine.Check(ctx, e.routineConfig(), tx, o, b.HasBody); err != nil {
			return err
		}
	}
	return e.definitions.DefineObject(ctx, e.env(tx), b)
}

// routineHost implements routine.Host.
type routineHost struct{ *Executor }

func (h routineHost) Execute(ctx context.Context, env txn.Env, st *compiler.Statement, args []*planner.Literal, want routine.Want) (dml.Result, error) {
	h.Executor = withState(h.Executor, env.State)
	tx, sets := env.Tx, [][]*planner.Literal{args}
	if !st.IsQuery {
		return h.update(ctx, tx, dml.Request{Statement: st, Sets: sets})
	}
	q, err := h.Plan(ctx, tx, st, sets)
	if err != nil {
		return dml.Result{}, err
	}
	defer q.Close()
	q.unsent, q.endsEarly = true, want.Limit > 0
	to := &routineWriter{want: want}
	var done dml.Result
	if want.Into == nil && !want.OnlyCount {
		to.want.Into = h.coordinator.NewSpool(st.Schema(), true)
		done.Returning = dml.Spooled(to.want.Into)
		defer to.want.Into.End(nil)
	}
	if err := h.Fetch(ctx, q.ID, q, to); err != nil && !errors.Is(err, errNoMoreRows) {
		done.Returning.Close()
		return dml.Result{}, err
	}
	done.Rows = to.rows
	return done, nil
}

// routineWriter is the ResultWriter of a routine's query.
type routineWriter struct {
	want      routine.Want
	rows      int64
	statement context.Context
	state     stmtstate.State
}

func (w *routineWriter) Begin(ctx context.Context, state stmtstate.State, _ *coordinator.ResultSchema) error {
	w.statement, w.state = ctx, state
	return nil
}

func (w *routineWriter) Write(b *columnar.Batch) error {
	w.rows += int64(b.Rows())
	if w.want.OnlyCount {
		return nil
	}
	if err := w.want.Into.Put(w.statement, w.state, b.Clone()); err != nil {
		return err
	}
	if w.want.Limit > 0 && w.rows >= w.want.Limit {
		return errNoMoreRows
	}
	return nil
}

func (w *routineWriter) Close() error { return nil }

func (h routineHost) Value(ctx context.Context, env txn.Env, query planner.Node) (value *planner.Literal, _ error) {
	root, err := h.compiler.Optimize(ctx, env.State, query)
	if err != nil {
		return nil, err
	}
	how := tracking{untimed: true, meter: h.enclosing.meter}
	err = runListed(ctx, h.Executor, env, how, cluster.NewID(), h.enclosing.text, func(ctx context.Context, env txn.Env, id string) error {
		return h.coordinator.Run(ctx, env, id, &coordinator.Job{Root: root}, coordinator.Sink{Batch: func(b *columnar.Batch) error {
			return batchutil.EachRow(b, func(row int) (err error) {
				value, err = exec.LiteralAt(b.Cols[0], row)
				return err
			})
		}})
	})
	return value, err
}

func (h routineHost) Begin(ctx context.Context) (*txn.Transaction, error) {
	in, err := h.sessions.Session(ctx)
	if err != nil {
		return nil, err
	}
	t, err := h.Executor.Begin(ctx, nil)
	if err != nil {
		return nil, err
	}
	t.FollowPostgreSQL()
	settings := h.sessions.OwnSettings(ctx, in)
	if err := cmp.Or(t.SetIsolation(ctx, settings.DefaultIsolation), t.SetReadOnly(settings.DefaultReadOnly)); err != nil {
		t.Rollback()
		return nil, err
	}
	return t, nil
}

func (h routineHost) Commit(ctx context.Context, env txn.Env) error {
	lasting := env.Tx.LastingSettings()
	if err := env.Tx.Commit(ctx, env.State); err != nil {
		return err
	}
	in, err := h.sessions.Session(ctx)
	if in == nil {
		return err
	}
	return h.sessions.Apply(ctx, in, lasting...)
}
