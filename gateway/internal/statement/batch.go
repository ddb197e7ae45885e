package statement

import (
	"cmp"
	"context"
	"errors"
	"time"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/txn"
	"skein/planner"
	"skein/sqlstate"
)

// batchLockWait bounds each wait of a batch for a lock. A batch takes its locks in another order than its executions would, so
// it gives them up before it can be part of a deadlock that they would avoid.
const batchLockWait = 250 * time.Millisecond

// BatchOutcome says whether a batch of executions has taken effect, and else how to go on.
type BatchOutcome int

// The outcomes. Unless it is BatchDone, the transaction is as it was before.
const (
	BatchDone     BatchOutcome = iota
	BatchInParts               // Some execution may fail, or depends on another. Smaller batches may succeed.
	BatchOneByOne              // Each execution must run as a statement.
)

// UpdateBatch runs several executions of a write as one statement of the session's transaction, which must exist. The result
// has the count of each. An error is one that the first execution would get too, such as a cancellation.
func UpdateBatch(ctx context.Context, e *Executor, st *compiler.Statement, sets [][]*planner.Literal) (done dml.Result, outcome BatchOutcome, _ error) {
	h, err := handlerOf(st.Bound.Statement)
	if err != nil {
		return done, outcome, err
	}
	r := dml.Request{ID: cluster.NewID(), Statement: st, Sets: sets, Counted: true}
	how := tracking{prepared: st.Prepared(), merged: len(sets) - 1, undone: func() bool { return outcome != BatchDone }}
	err = e.track(ctx, nil, how, r.ID, h.metricKind(), st.Text, &done.Rows, func(ctx context.Context, tx *txn.Transaction, e *Executor) (err error) {
		if tx == nil {
			return txn.Required("a batch")
		}
		e.state.LockTimeout = min(cmp.Or(e.state.LockTimeout, batchLockWait), batchLockWait)
		if done, err = h.runUpdate(ctx, tx, e, r); err == nil || tx.Aborted() {
			return err
		}
		outcome, err = afterFailedBatch(ctx, err)
		return err
	})
	if done.Returning != nil {
		e.metrics.RowsSent.Add(float64(done.Rows))
	}
	return done, outcome, err
}

// afterFailedBatch returns how the executions of a batch go on after its error, or else the error.
func afterFailedBatch(ctx context.Context, err error) (BatchOutcome, error) {
	code := sqlstate.CodeOf(err)
	switch timedOut := errors.Is(ctx.Err(), context.DeadlineExceeded); {
	case timedOut: // Each execution has its own statement_timeout.
		return BatchOneByOne, nil
	case ctx.Err() != nil, retry.IsTransient(err), serverFault(err):
		return BatchOneByOne, err
	case errors.Is(err, dml.ErrOneByOne), code == sqlstate.LockNotAvailable, code == sqlstate.Deadlock:
		return BatchOneByOne, nil
	}
	return BatchInParts, nil
}
