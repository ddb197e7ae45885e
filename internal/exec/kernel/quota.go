package kernel

import (
	"context"
	"errors"
	"math"
	"unicode/utf8"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// quotaBytes bounds the text that an operator's expressions compute for several
// rows at once, intermediate results included.
const quotaBytes = 4 * vec.BatchBytes

// errOverQuota makes a Divider try again with fewer rows.
var errOverQuota = errors.New("the text computed for a batch exceeds its quota")

// TextQuota bounds and accounts for the text and the lists that the expressions of one
// operator compute. The size of a result is not known in advance, so an evaluation that
// exceeds the quota is repeated with fewer rows. The zero value has no budget, and is
// bounded together with all others that have none.
type TextQuota struct {
	Budget   *mem.Budget // charged for the buffers
	MaxValue int         // bytes of one value; 0 derives it from the budget
	values   mem.ValueAccount

	Ctx context.Context // cancels the current evaluation; may be nil
	// Stop is polled if there is no Ctx. Its error ends the evaluation. It may be nil.
	Stop func() error
	rows int // of the current evaluation
	used int // bytes that it has computed

	divider  Divider
	checks   uint            // calls of Frame.Interrupted
	filtered vec.BatchCursor // scratch of filter
}

// SetQuota makes the buffers count against q, which may be nil.
func (s *Scratch) SetQuota(q *TextQuota) { s.quota, s.held, s.working = q, 0, 0 }

// Divider learns how many rows can be evaluated together within a quota. The zero value tries all.
type Divider struct {
	next int // rows to try next, 0 for all
}

// run calls eval with up to left rows, and again with fewer while it exceeds the quota. It returns the rows of the last
// call.
func (d *Divider) run(q *TextQuota, left int, eval func(rows int) error) (int, error) {
	for {
		rows := left
		if d.next > 0 {
			rows = min(rows, d.next)
		}
		q.rows, q.used = rows, 0
		err := eval(rows)
		if errors.Is(err, errOverQuota) {
			d.next = max(1, rows/4)
			continue
		}
		if rows == d.next && q.used < quotaBytes/3 {
			d.next *= 2
		}
		return rows, err
	}
}

// Run calls eval with as many of the cursor's next rows as the quota allows, and advances past them. eval may be
// retried with fewer rows; only the last call counts.
func (q *TextQuota) Run(ctx context.Context, rows *vec.BatchCursor, eval func(*columnar.Batch) error) error {
	q.Ctx = ctx
	n, err := q.divider.run(q, rows.Left(), func(n int) error { return eval(rows.Peek(n)) })
	rows.Skip(n)
	return err
}

// Divide is TextQuota.Run for a kernel that evaluates an expression for each element of a list. It calls eval with up to
// left elements, and returns the number of the last call. If the frame has several rows, the operator divides them first.
func (f *Frame) Divide(d *Divider, left int, eval func(elements int) error) (int, error) {
	q := f.Scratch.quota
	if q == nil || f.divisible() {
		return left, eval(left)
	}
	rows, used := q.rows, q.used
	n, err := d.run(q, left, eval)
	q.rows, q.used = rows, used
	return n, err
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

// hold accounts for buffers of results that grow.
func (q *TextQuota) hold(bytes int64) error { return q.values.Charge(q.Budget, mem.Results, bytes) }

// DropInput releases the reference to the batch that Filter saw last.
func (q *TextQuota) DropInput() { q.filtered = vec.BatchCursor{} }

// Close releases the memory that the quota has charged, and ends the current evaluation.
func (q *TextQuota) Close() {
	q.values.Close(q.Budget)
	q.rows = 0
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
	err := f.Scratch.hold(capacity)
	if err != nil { // The node may still have room for less spare capacity.
		capacity = max(need, min(cap(dst)+cap(dst)/16, f.room))
		err = f.Scratch.hold(capacity)
	}
	if err != nil {
		return dst, err
	}
	f.Scratch.data = append(make([]byte, 0, capacity), dst...)
	return f.Scratch.data, nil
}

// GrowFor makes room for what convert appends for a text, which may be several times as long. It measures a long text by
// converting it in pieces, so convert must treat each character on its own.
func (f *Frame) GrowFor(dst, text []byte, convert func(dst, text []byte) []byte) ([]byte, error) {
	if len(text) <= SmallBytes {
		return dst, nil
	}
	const pieceBytes = 4 << 10
	var converted []byte
	size := 0
	for len(text) > 0 && size <= f.room {
		n := min(len(text), pieceBytes)
		for rest := utf8.UTFMax; rest > 0 && n < len(text) && !utf8.RuneStart(text[n]); rest-- {
			n++
		}
		if err := f.Interrupted(); err != nil {
			return dst, err
		}
		converted = convert(converted[:0], text[:n])
		size, text = size+len(converted), text[n:]
	}
	return f.Grow(dst, size)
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
	if q == nil || q.Ctx == nil && q.Stop == nil {
		return nil
	}
	if q.Ctx == nil {
		return q.Stop()
	}
	q.checks++
	if q.checks%checksPerYield == 0 {
		return execerr.Canceled(q.Ctx)
	}
	return execerr.Ended(q.Ctx)
}
