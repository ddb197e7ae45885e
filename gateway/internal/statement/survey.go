package statement

import (
	"cmp"
	"context"
	"errors"
	"slices"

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
// The client must not have seen anything by then. A write is undone. A query runs while it is planned, and its rows are
// held back, because Flight announces the notices before the rows. If it has too many rows to hold, it gets the survey too.

const (
	// maxHeldBytes bounds the held rows of a query that has done most of its work when it returns the first row.
	maxHeldBytes = 16 << 20
	// maxStreamedBytes bounds those of other queries. It is lower, because the work for discarded rows is lost.
	maxStreamedBytes = 512 << 10
	// maxSortedRows is the estimated size of a sorted result above which the survey comes first.
	maxSortedRows = 200_000
)

var errTooManyRows = errors.New("the result is too large to hold")

func isAmbiguousText(err error) bool { return sqlstate.CodeOf(err) == sqlstate.AmbiguousText }

// runOrSurvey calls run for a write, and again with a survey if the write needs one.
func runOrSurvey(ctx context.Context, tx *txn.Transaction, e *Executor, r dml.Request, run func(dml.Request) (dml.Result, error)) (dml.Result, error) {
	if !r.Statement.Bound.DefersSurvey {
		return run(r)
	}
	rewind := sequence.Mark(ctx)
	done, err := run(r)
	if !isAmbiguousText(err) || retry.IsPartial(err) {
		return done, err
	}
	rewind()
	r.Statement, err = e.compiler.WithSurvey(ctx, e.env(tx), r.Statement, r.Sets, true)
	if err != nil {
		return dml.Result{}, err
	}
	notice.From(ctx).Add(r.Statement.Notices()...)
	r.ID += "-surveyed"
	return run(r)
}

// planOrSurvey is Plan for a query that has deferred its survey.
func planOrSurvey(ctx context.Context, tx *txn.Transaction, e *Executor, st *compiler.Statement, args [][]*planner.Literal) (*Query, error) {
	q, err := planNow(ctx, tx, e, st, args)
	if err == nil {
		q, err = runAhead(ctx, e, q)
	}
	if !endsTrial(err) {
		return q, err
	}
	surveyed, err := e.compiler.WithSurvey(ctx, e.env(tx), st, args, isAmbiguousText(err))
	if err != nil {
		return nil, err
	}
	notices := cmp.Or(notice.From(ctx), new(notice.List))
	notices.Add(st.Notices()...) // Those about the arguments do not come from the binder.
	return planNow(notice.With(ctx, notices), tx, e, surveyed, args)
}

// runAhead runs a query, and returns one with its rows. It fails if the query needs a survey or is cancelled. Any other
// error is left for the fetch, where clients expect it.
func runAhead(ctx context.Context, e *Executor, q *Query) (*Query, error) {
	if len(q.jobs()) == 0 {
		return q, nil
	}
	held := &heldRows{room: roomFor(e, q)}
	if held.room == 0 {
		return nil, errTooManyRows
	}
	q.isTrial = true
	var rows int64
	held.err = e.trackQuery(ctx, q.ID, q, &rows, func(ctx context.Context, e *Executor) error {
		err := e.runJobs(ctx, q.in, q, coordinator.Sink{Batch: held.add})
		rows = held.rows
		if held.room < 0 {
			return errTooManyRows
		}
		return err
	})
	if endsTrial(held.err) || held.err != nil && ctx.Err() != nil {
		return nil, held.err
	}
	return &Query{ID: q.ID, Text: q.Text, Schema: q.Schema, source: held, in: q.in}, nil
}

// endsTrial reports whether an error of runAhead only means that the query runs again.
func endsTrial(err error) bool { return isAmbiguousText(err) || errors.Is(err, errTooManyRows) }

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

// heldRows is the resultSource of runAhead.
type heldRows struct {
	batches []*columnar.Batch
	err     error // follows the batches
	rows    int64
	bytes   int64
	room    int64 // the bytes that may follow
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

// HeldBytes returns the size of the rows that planning has produced.
func (q *Query) HeldBytes() int {
	if held, ok := q.source.(*heldRows); ok {
		return int(held.bytes)
	}
	return 0
}
