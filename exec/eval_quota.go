package exec

import (
	"context"
	"errors"
	"math"

	"skein/columnar"
	"skein/sqlstate"
)

const (
	// quotaBytes bounds the text that an operator's expressions compute for several
	// rows at once, intermediate results included.
	quotaBytes = 4 * batchBytes
	// freeTextBytes is the size up to which an operator's text buffers are never refused.
	freeTextBytes = 4 * quotaBytes
)

// errOverQuota makes textQuota.run try again with fewer rows.
var errOverQuota = errors.New("the text computed for a batch exceeds its quota")

// textQuota bounds and accounts for the text that the expressions of one operator
// compute. The size of a result is not known in advance, so an evaluation that
// exceeds the quota is repeated with fewer rows. The zero value has no budget.
type textQuota struct {
	budget   *Budget
	maxValue int   // bytes of one value; 0 derives it from the budget
	held     int64 // by the kernels' buffers

	ctx  context.Context // of the current evaluation, or nil
	rows int             // of the current evaluation
	used int             // bytes that it has computed
	next int             // rows to try next, 0 for all

	filtered batchCursor // scratch of filter
}

// watch puts the kernels of evaluators under the quota. Nil evaluators are skipped.
func (q *textQuota) watch(evaluators ...*Evaluator) {
	for _, e := range evaluators {
		if e == nil {
			continue
		}
		for _, n := range e.nodes {
			switch n := n.(type) {
			case *callNode:
				n.mem.watchedBy(q)
			case *caseNode:
				n.picker.mem.watchedBy(q)
			case *coalesceNode:
				n.picker.mem.watchedBy(q)
			}
		}
	}
}

func (s *scratch) watchedBy(q *textQuota) { s.quota, s.held = q, 0 }

// run calls eval with the cursor's next rows, as many as the quota allows, and moves
// past them. eval may be called several times; the last call counts.
func (q *textQuota) run(ctx context.Context, rows *batchCursor, eval func(*columnar.Batch) error) error {
	for {
		q.ctx, q.rows, q.used = ctx, rows.left, 0
		if q.next > 0 {
			q.rows = min(q.rows, q.next)
		}
		err := eval(rows.peek(q.rows))
		if errors.Is(err, errOverQuota) {
			q.next = max(1, q.rows/4)
			continue
		}
		if q.rows == q.next && q.used < quotaBytes/3 {
			q.next *= 2
		}
		rows.skip(q.rows)
		return err
	}
}

// filter is Evaluator.Filter within the quota.
func (q *textQuota) filter(ctx context.Context, e *Evaluator, b *columnar.Batch, sel []int32) ([]int32, error) {
	rows := &q.filtered
	for rows.reset(b); rows.left > 0; {
		if err := canceled(ctx); err != nil {
			return nil, err
		}
		err := q.run(ctx, rows, func(piece *columnar.Batch) error {
			more, err := e.Filter(piece, sel)
			if err == nil {
				sel = more
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return sel, nil
}

// EvalInPieces computes expressions over the selected rows of b, for as many rows at
// a time as have results of bounded size. emit gets one column for each evaluator,
// with b's length and a part of its selection. The batch is valid during the call.
func EvalInPieces(ctx context.Context, budget *Budget, evaluators []*Evaluator, b *columnar.Batch, emit func(*columnar.Batch) error) error {
	p := &projectOp{exprs: evaluators, out: columnar.Batch{Cols: make([]*columnar.Vector, len(evaluators))}}
	p.quota.budget = budget
	p.quota.watch(evaluators...)
	defer (*textQuota)(nil).watch(evaluators...)
	defer p.quota.close()
	var out batchCursor
	for p.rows.reset(b); p.rows.left > 0; {
		if err := p.quota.run(ctx, &p.rows, p.eval); err != nil {
			return err
		}
		for out.reset(&p.out); out.left > 0; {
			if err := canceled(ctx); err != nil {
				return err
			}
			if err := emit(out.take(out.left, batchBytes)); err != nil {
				return err
			}
		}
	}
	return nil
}

// valueLimit is the most bytes of one computed value: half of the node's budget, but
// at least what repeat may return.
func (b *Budget) valueLimit() int {
	root := b.root()
	if root == nil {
		return math.MaxInt32
	}
	return int(max(maxText, min(root.limit/2, math.MaxInt32)))
}

func valueTooLarge(what string, limit int) error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "%s exceeds %s, the limit for one value", what, formatBytes(int64(limit))).
		WithHint("Compute a shorter value. The limit is half of node_memory, which follows memory_limit, and at most 2 GiB.")
}

// hold accounts for buffers that grow. Large values cannot spill, so they are charged
// even to a full budget: operators that can spill then make room. They fail only
// when they alone exceed the node's budget.
func (q *textQuota) hold(bytes int64) error {
	root := q.budget.root()
	if large := min(bytes, q.held+bytes-freeTextBytes); large > 0 && root != nil {
		if limit := max(root.limit, 2*maxText); root.textBytes.Add(large) > limit {
			root.textBytes.Add(-large)
			return sqlstate.New(sqlstate.OutOfMemory, "the text values being computed on this node need more than %s", formatBytes(limit)).
				WithHint("Compute fewer or shorter values, or raise %s.", root.setting())
		}
	}
	q.held += bytes
	q.budget.charge(bytes)
	collectBefore(bytes)
	return nil
}

func (q *textQuota) close() {
	if root := q.budget.root(); root != nil && q.held > freeTextBytes {
		root.textBytes.Add(freeTextBytes - q.held)
	}
	q.budget.Release(q.held)
	q.held = 0
}

// divisible reports whether the kernel's result would be smaller for fewer rows. That
// of constant arguments has one row already.
func (f *frame) divisible() bool { return f.mem.quota != nil && f.mem.quota.rows > 1 && f.n > 1 }

// textRoom is the most bytes that the kernel's result may have.
func (f *frame) textRoom() int {
	switch q := f.mem.quota; {
	case q == nil:
		return math.MaxInt32
	case f.divisible():
		return quotaBytes - q.used
	case q.maxValue > 0:
		return q.maxValue
	default:
		return q.budget.valueLimit()
	}
}

// noRoom is the error of a result beyond f.room.
func (f *frame) noRoom() error {
	if f.divisible() {
		return errOverQuota
	}
	return valueTooLarge("a computed text", f.room)
}

// grow makes room for n more bytes of a text result. Kernels whose result can be much
// larger than their arguments call it before they write.
func (f *frame) grow(dst []byte, n int) ([]byte, error) {
	need := len(dst) + n
	if need > f.room {
		return dst, f.noRoom()
	}
	if need <= cap(dst) {
		return dst, nil
	}
	capacity := max(need, min(cap(dst)+cap(dst)/2, f.room))
	if err := f.mem.hold(capacity); err != nil {
		return dst, err
	}
	f.mem.data = append(make([]byte, 0, capacity), dst...)
	return f.mem.data, nil
}

// hold accounts for a text buffer of the given capacity.
func (s *scratch) hold(capacity int) error {
	if s.quota == nil || capacity <= s.held {
		return nil
	}
	err := s.quota.hold(int64(capacity - s.held))
	if err == nil {
		s.held = capacity
	}
	return err
}

// finishText makes data the kernel's result and counts it against the quota.
func (f *frame) finishText(data []byte) error {
	f.mem.data = data
	f.out.Data, f.out.Offsets = data, f.mem.offsets
	if f.mem.quota != nil && f.n > 1 {
		f.mem.quota.used += len(data)
	}
	return f.mem.hold(cap(data))
}

// interrupted is the error of a query that was cancelled.
func (f *frame) interrupted() error {
	if f.caller != nil {
		f = f.caller
	}
	if q := f.mem.quota; q != nil && q.ctx != nil {
		return canceled(q.ctx)
	}
	return nil
}
