package operator

import (
	"context"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
)

// earlyFilterOp applies the filters of a joinFilterOp before the scan's own predicate, if that order is faster.
// Periodically it times both orders on alternate batches.
type earlyFilterOp struct {
	input Operator
	owner *joinFilterOp
	late  lateColumns
	sel   []int32
	out   columnar.Batch

	first   bool         // the filters come first for the current batch
	batches int          // so far
	trialAt int          // the batch with which the next trial begins
	began   time.Time    // of the current batch, while it is timed
	rows    int          // of that batch
	costs   [2][]float64 // time per row of the trial's batches, with the filters last and first
}

// trialSpacing is the distance between two trials, in lengths of a trial.
const trialSpacing = 24

// insertEarlyFilter puts an earlyFilterOp below the input of o. It returns nil unless that input is
// a condition on a scan.
func insertEarlyFilter(o *joinFilterOp) *earlyFilterOp {
	condition, ok := o.input.(*filterOp)
	if !ok {
		return nil
	}
	if scan, _ := ScanBelow(condition.input, 0); scan == nil {
		return nil
	}
	early := &earlyFilterOp{input: condition.input, owner: o, trialAt: threshold.FilterOrderBatches.Int() - 1}
	condition.input = early
	return early
}

func (e *earlyFilterOp) Schema() *arrow.Schema { return e.input.Schema() }
func (e *earlyFilterOp) Close() error          { return e.input.Close() }

func (e *earlyFilterOp) Next(ctx context.Context) (*columnar.Batch, error) {
	e.late.begin(e.input)
	for {
		e.stopClock()
		b, err := e.input.Next(ctx)
		if b == nil || err != nil {
			return b, err
		}
		e.chooseOrder(b.Rows())
		e.out = *b
		if e.first {
			if err := e.owner.apply(&e.out, &e.late, &e.sel); err != nil {
				return nil, err
			}
		}
		if e.out.Rows() > 0 {
			return e.late.finish(&e.out)
		}
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
	}
}

// chooseOrder sets e.first for a batch of so many rows.
func (e *earlyFilterOp) chooseOrder(rows int) {
	each, at := threshold.FilterOrderBatches.Int(), e.batches-e.trialAt
	switch e.batches++; {
	case at < 0:
	case at < 2*each:
		e.first, e.rows, e.began = at%2 == 0, rows, time.Now()
	default:
		slices.Sort(e.costs[0])
		slices.Sort(e.costs[1])
		e.first = e.costs[1][each/2] < e.costs[0][each/2]
		e.costs[0], e.costs[1] = e.costs[0][:0], e.costs[1][:0]
		e.trialAt += trialSpacing * 2 * each
	}
}

// stopClock ends the timing of the current batch, if it is timed. e may be nil.
func (e *earlyFilterOp) stopClock() {
	if e != nil && !e.began.IsZero() {
		costs := &e.costs[kernel.BoolToInt(e.first)]
		*costs, e.began = append(*costs, float64(time.Since(e.began))/float64(e.rows+1)), time.Time{}
	}
}
