package kernel

import (
	"context"
	"errors"
	"math"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

const (
	// quotaBytes bounds the text that an operator's expressions compute for several
	// rows at once, intermediate results included.
	quotaBytes = 4 * vec.BatchBytes
	// freeTextBytes is the size up to which an operator's text buffers are never refused.
	freeTextBytes = 4 * quotaBytes
)

// errOverQuota makes TextQuota.run try again with fewer rows.
var errOverQuota = errors.New("the text computed for a batch exceeds its quota")

// TextQuota bounds and accounts for the text that the expressions of one operator
// compute. The size of a result is not known in advance, so an evaluation that
// exceeds the quota is repeated with fewer rows. The zero value has no budget.
type TextQuota struct {
	Budget   *mem.Budget // charged for the text buffers
	MaxValue int         // bytes of one value; 0 derives it from the budget
	held     int64       // by the kernels' buffers

	Ctx  context.Context // cancels the current evaluation; may be nil
	rows int             // of the current evaluation
	used int             // bytes that it has computed
	next int             // rows to try next, 0 for all

	checks   uint            // calls of Frame.Interrupted
	filtered vec.BatchCursor // scratch of filter
}

// SetQuota makes the text buffer count against q, which may be nil.
func (s *Scratch) SetQuota(q *TextQuota) { s.quota, s.held = q, 0 }

// Run calls eval with as many of the cursor's next rows as the quota allows, and advances past them. eval may be
// retried with fewer rows; only the last call counts.
func (q *TextQuota) Run(ctx context.Context, rows *vec.BatchCursor, eval func(*columnar.Batch) error) error {
	for {
		q.Ctx, q.rows, q.used = ctx, rows.Left(), 0
		if q.next > 0 {
			q.rows = min(q.rows, q.next)
		}
		err := eval(rows.Peek(q.rows))
		if errors.Is(err, errOverQuota) {
			q.next = max(1, q.rows/4)
			continue
		}
		if q.rows == q.next && q.used < quotaBytes/3 {
			q.next *= 2
		}
		rows.Skip(q.rows)
		return err
	}
}

// Predicate is a compiled boolean expression.
type Predicate interface {
	// Filter appends to sel the selected rows of b for which the predicate is true.
	Filter(b *columnar.Batch, sel []int32) ([]int32, error)
}

// Filter appends to sel the selected rows of b for which e is true. It divides b as
// needed to stay within the quota.
func (q *TextQuota) Filter(ctx context.Context, e Predicate, b *columnar.Batch, sel []int32) ([]int32, error) {
	rows := &q.filtered
	for rows.Reset(b); rows.Left() > 0; {
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		err := q.Run(ctx, rows, func(piece *columnar.Batch) error {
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

// hold accounts for buffers that grow.
func (q *TextQuota) hold(bytes int64) error {
	if err := mem.ChargeText(q.Budget, bytes, min(bytes, q.held+bytes-freeTextBytes)); err != nil {
		return err
	}
	q.held += bytes
	return nil
}

// DropInput releases the reference to the batch that Filter saw last.
func (q *TextQuota) DropInput() { q.filtered = vec.BatchCursor{} }

// Close releases the memory that the quota has charged.
func (q *TextQuota) Close() {
	mem.ReleaseText(q.Budget, q.held, q.held-freeTextBytes)
	q.held = 0
}

// divisible reports whether the kernel's result would be smaller for fewer rows. With constant arguments it already has
// only one row.
func (f *Frame) divisible() bool {
	return f.Scratch.quota != nil && f.Scratch.quota.rows > 1 && f.N > 1
}

// textRoom is the most bytes that the kernel's result may have.
func (f *Frame) textRoom() int {
	switch q := f.Scratch.quota; {
	case q == nil:
		return math.MaxInt32
	case f.divisible():
		return quotaBytes - q.used
	case q.MaxValue > 0:
		return q.MaxValue
	default:
		return mem.ValueLimit(q.Budget)
	}
}

// noRoom is the error of a result beyond f.room.
func (f *Frame) noRoom() error {
	if f.divisible() {
		return errOverQuota
	}
	return mem.ValueTooLarge("a computed text", f.room)
}

// Grow makes room for n more bytes of a text result. Kernels whose result can be much
// larger than their arguments call it before they write.
func (f *Frame) Grow(dst []byte, n int) ([]byte, error) {
	need := len(dst) + n
	if need > f.room {
		return dst, f.noRoom()
	}
	if need <= cap(dst) {
		return dst, nil
	}
	capacity := max(need, min(cap(dst)+cap(dst)/2, f.room))
	if err := f.Scratch.hold(capacity); err != nil {
		return dst, err
	}
	f.Scratch.data = append(make([]byte, 0, capacity), dst...)
	return f.Scratch.data, nil
}

// hold accounts for a text buffer of the given capacity.
func (s *Scratch) hold(capacity int) error {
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
func (f *Frame) finishText(data []byte) error {
	f.Scratch.data = data
	f.Out.Data, f.Out.Offsets = data, f.Scratch.offsets
	if f.Scratch.quota != nil && f.N > 1 {
		f.Scratch.quota.used += len(data)
	}
	return f.Scratch.hold(cap(data))
}

// Context returns the context of the query. It is empty outside of operators.
func (f *Frame) Context() context.Context {
	if q := f.Scratch.quota; q != nil && q.Ctx != nil {
		return q.Ctx
	}
	return context.Background()
}

// checksPerYield limits how often kernels that check for cancellation after every row read the scheduler's clock.
const checksPerYield = 32

// Interrupted returns an error if the query was canceled. Some calls are yield points.
func (f *Frame) Interrupted() error {
	if f.Caller != nil {
		f = f.Caller
	}
	q := f.Scratch.quota
	if q == nil || q.Ctx == nil {
		return nil
	}
	if q.checks++; q.checks%checksPerYield == 0 {
		return execerr.Canceled(q.Ctx)
	}
	return execerr.Ended(q.Ctx)
}
