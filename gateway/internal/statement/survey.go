package statement

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"skein/columnar"
	"skein/gateway/internal/batchutil"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/sequence"
	"skein/gateway/internal/txn"
	"skein/internal/base/notice"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// The meaning of a text such as 03/04/2024 depends on the other values of its column. Reading those costs a scan, which
// most columns do not need. So a statement with bind.Bound.DefersSurvey first runs with casts that fail on such a text.
// Only then is it bound with a survey of the column, and run again.
//
// The client must not have seen anything by then. A write is undone. The rows of a query are held back until its first
// run, the trial, has ended. If it has too many rows to hold, it gets the survey too.

const (
	// maxHeldBytes bounds the held rows of a query that has done most of its work when it returns the first row.
	maxHeldBytes = 16 << 20
	// maxStreamedBytes bounds those of other queries. It is lower, because the work for discarded rows is lost.
	maxStreamedBytes = 512 << 10
	// maxSortedRows is the estimated size of a sorted result above which the survey comes first.
	maxSortedRows = 200_000
)

var (
	errTooManyRows = errors.New("the result is too large to hold")
	errTooSlow     = sqlstate.New(sqlstate.QueryCanceled, "the query cannot end before the deadline of its planning")
)

func isAmbiguousText(err error) bool { return sqlstate.CodeOf(err) == sqlstate.AmbiguousText }

// runOrSurvey calls run for a write, and again with a survey if the write needs one.
func runOrSurvey(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request, run func(dml.Request) (dml.Result, error)) (dml.Result, error) {
	if r.Statement.RunsRoutines() { // Each statement within has its own survey.
		return run(r)
	}
	rewind := func() {}
	if r.Statement.Bound.DefersSurvey {
		rewind = sequence.Mark(ctx)
	}
	done, err := run(r) // It binds the statement again after a change of a table, and may defer a survey only then.
	if !isAmbiguousText(err) || retry.IsPartial(err) {
		return done, err
	}
	rewind()
	r.Statement, err = e.compiler.WriteWithSurvey(ctx, e.env(tx), r.Statement, r.Sets, r.LateSchema)
	if err != nil {
		return dml.Result{}, err
	}
	notice.From(ctx).Add(r.Statement.Notices()...)
	r.ID += "-surveyed"
	return run(r)
}

// DefersSurvey reports whether the notices of a query may depend on its trial.
func (q *Query) DefersSurvey() bool { return len(q.jobs()) > 0 && q.stmt.Bound.DefersSurvey }

// afterTrial runs the trial of a query, if it has one. It returns a query that the client may see the rows of.
func afterTrial(ctx context.Context, e *Executor, tx *txn.Transaction, q *Query) (*Query, error) {
	if !q.DefersSurvey() {
		return q, nil
	}
	held := new(heldRows)
	held.err = held.fill(ctx, e, tx, q)
	return outcomeOf(ctx, e, tx, q, held)
}

// outcomeOf returns a query with the rows of a trial, or else one that is planned with a survey. It fails if the trial
// was cancelled. Any other error follows the rows.
func outcomeOf(ctx context.Context, e *Executor, tx *txn.Transaction, q *Query, held *heldRows) (*Query, error) {
	switch {
	case held.err != nil && ctx.Err() != nil:
		return nil, held.err
	case !endsTrial(held.err):
		return &Query{ID: q.ID, Text: q.Text, Schema: q.Schema, source: held, in: q.in, script: q.script}, nil
	}
	st, err := e.compiler.WithSurvey(ctx, e.env(tx), q.stmt, q.args, isAmbiguousText(held.err))
	if err != nil {
		return nil, err
	}
	return planInstead(ctx, e, tx, st, q)
}

// planInstead plans st for the run that follows the trial of q. The result has the notices of both.
func planInstead(ctx context.Context, e *Executor, tx *txn.Transaction, st *compiler.Statement, q *Query) (*Query, error) {
	var notices notice.List
	notices.Add(q.notices...)
	notices.Add(q.stmt.Notices()...) // Those about the arguments do not come from the binder.
	again, err := e.Plan(notice.With(ctx, &notices), tx, st, q.args)
	if err != nil {
		return nil, err
	}
	again.ID, again.in, again.script = q.ID+"-again", q.in, q.script
	notice.From(ctx).Add(again.notices[len(q.notices):]...)
	return again, nil
}

// RunAhead runs the trial of a query that has DefersSurvey before its fetch, for a client that needs all notices by then.
// It returns the query that replaces q. That has HeldRows if the trial has succeeded.
//
// The client's deadline is meant for planning. So after half of that time the trial is left for the fetch.
func (e *Executor) RunAhead(ctx context.Context, q *Query) (*Query, error) {
	limited := ctx
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeoutCause(ctx, time.Until(deadline)/2, errTooSlow)
		defer cancel()
	}
	held := new(heldRows)
	q.isTrial = true
	held.err = e.trackQuery(limited, q.ID, q, &held.rows, func(ctx context.Context, e *Executor) error {
		return held.fill(ctx, e, q.in, q)
	})
	q.isTrial = false
	ahead, err := outcomeOf(limited, e, q.in, q, held)
	if err != nil && errors.Is(context.Cause(limited), errTooSlow) {
		return planInstead(ctx, e, q.in, q.stmt, q)
	}
	return ahead, err
}

// endsTrial reports whether an error of a trial only means that the query runs again.
func endsTrial(err error) bool {
	return isAmbiguousText(err) || errors.Is(err, errTooManyRows) || errors.Is(err, errTooSlow)
}

// roomFor returns how many bytes of a query's rows may be held.
func roomFor(e *Executor, q *Query) int64 {
	root := q.stmt.Bound.Statement.(*bind.Query).Node
	switch {
	case hasNode[*planner.Aggregate](root): // The number of groups is hard to estimate, and usually small.
		return maxHeldBytes
	case !hasNode[*planner.Sort](root) && !hasNode[*planner.Window](root):
		return maxStreamedBytes
	}
	rows, err := planner.EstimateRows(q.jobs()[0].Root, e.cluster.Current())
	if err == nil && rows > maxSortedRows {
		return 0
	}
	return maxHeldBytes
}

func hasNode[T planner.Node](n planner.Node) bool {
	_, ok := n.(T)
	return ok || slices.ContainsFunc(n.Inputs(), hasNode[T])
}

// heldRows is the resultSource of a trial.
type heldRows struct {
	batches []*columnar.Batch
	err     error // follows the batches
	rows    int64
	bytes   int64
	room    int64 // the bytes that may follow
}

// fill runs the trial.
func (h *heldRows) fill(ctx context.Context, e *Executor, tx *txn.Transaction, q *Query) error {
	h.room = roomFor(e, q)
	if h.room == 0 {
		return errTooManyRows
	}
	err := e.runJobs(ctx, tx, q, coordinator.Sink{Batch: h.add, Resumable: true})
	if h.room < 0 {
		return errTooManyRows
	}
	return err
}

func (h *heldRows) add(b *columnar.Batch) error {
	b = b.Clone()
	bytes := batchutil.VectorBytes(b.Cols)
	h.room -= bytes
	if h.room < 0 {
		return errTooManyRows
	}
	h.batches = append(h.batches, b)
	h.rows += int64(b.Rows())
	h.bytes += bytes
	return nil
}

func (h *heldRows) send(_ context.Context, _ *txn.Transaction, _ *Executor, _ *Query, to coordinator.Sink) error {
	return cmp.Or(sendAll(h.batches, to.Batch), h.err)
}

// HeldRows reports whether RunAhead has produced the rows of a query, and returns their size.
func (q *Query) HeldRows() (bytes int, ok bool) {
	if held, ok := q.source.(*heldRows); ok {
		return int(held.bytes), true
	}
	return 0, false
}
