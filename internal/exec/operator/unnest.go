package operator

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/planner"
)

// unnestOp expands lists into rows. It holds one input batch and one output batch, so a
// long list is spread over several output batches.
type unnestOp struct {
	input  Operator
	schema *arrow.Schema
	passed int // leading columns that are repeated
	outer  bool

	in   *columnar.Batch
	at   int // current row, among the selected rows of in
	done int // output rows that the current row has produced

	rows     []int32 // input row of each output row
	elements []*columnar.Builder
	position *columnar.Builder
	out      columnar.Batch

	// The output of expandAligned.
	lists     []listReader
	positions []int64
	numbers   columnar.Vector
	present   []byte // the rows that have an element
}

// NewUnnest returns an operator that expands the lists in the last columns of its input.
func NewUnnest(input Operator, op *planner.UnnestOp) (Operator, error) {
	in := input.Schema().Fields()
	if op.Lists < 1 || op.Lists > len(in) || op.Schema.NumFields() != len(in)+1 {
		return nil, execerr.Malformed("unnest of %d of %d columns has %d output columns", op.Lists, len(in), op.Schema.NumFields())
	}
	u := &unnestOp{input: input, schema: vec.PhysicalSchema(op.Schema), passed: len(in) - op.Lists, outer: op.Outer}
	u.out.Cols, u.lists = make([]*columnar.Vector, len(in)+1), make([]listReader, op.Lists)
	for _, f := range in[u.passed:] {
		dt := f.Type
		if list, ok := dt.(*arrow.ListType); ok {
			dt = catalog.PhysicalType(list.Elem())
		} else if dt.ID() != arrow.INT64 {
			return nil, execerr.Malformed("unnest cannot expand a column of type %s", dt)
		}
		b, err := columnar.NewBuilder(dt)
		if err != nil {
			return nil, err
		}
		u.elements = append(u.elements, b)
	}
	var err error
	u.position, err = columnar.NewBuilder(catalog.BigInt)
	return u, err
}

func (u *unnestOp) Schema() *arrow.Schema { return u.schema }

func (u *unnestOp) Close() error { return u.input.Close() }

func (u *unnestOp) Next(ctx context.Context) (_ *columnar.Batch, err error) {
	u.position.Reset()
	for _, b := range u.elements {
		b.Reset()
	}
	expanded := false
	for u.rows = u.rows[:0]; len(u.rows) == 0; {
		if err := execerr.Canceled(ctx); err != nil {
			return nil, err
		}
		if u.in == nil || u.at == u.in.Rows() {
			u.in, err = u.input.Next(ctx)
			if u.in == nil || err != nil {
				return nil, err
			}
			u.at = 0
		}
		if expanded = u.expandAligned(); expanded {
			continue
		}
		if err := u.fill(); err != nil {
			return nil, err
		}
	}
	for i, v := range u.in.Cols[:u.passed] {
		u.out.Cols[i] = columnar.Gather(v, u.rows, u.out.Cols[i])
	}
	u.out.Len = len(u.rows)
	if expanded {
		return &u.out, nil
	}
	for i, b := range u.elements {
		u.out.Cols[u.passed+i] = b.Vector()
	}
	u.out.Cols[len(u.out.Cols)-1] = u.position.Vector()
	return &u.out, nil
}

// expandAligned is a faster fill for lists of equal lengths, which also sets the new output columns. It returns
// false, and stays at its row, if the lengths differ or the batch would be too large.
func (u *unnestOp) expandAligned() bool {
	lists := u.in.Cols[u.passed:]
	for _, v := range lists {
		if v.Type.ID() != arrow.LIST || vec.AllNull(v) || v.Children[0].Len == 0 || v.Children[0].Const {
			return false
		}
	}
	size := threshold.BatchRows.Int()
	rows, positions := vec.Resize(u.rows, size), vec.Resize(u.positions, size)
	u.rows, u.positions = rows[:0], positions
	at, done, n := u.at, u.done, 0
	var present []byte
	for count := u.in.Rows(); at < count && n < size; {
		row := vec.RowAt(u.in.Sel, at)
		from, to := lists[0].Elements(row)
		for _, v := range lists[1:] {
			if first, end := v.Elements(row); end-first != to-from {
				return false
			}
		}
		for end := min(n+to-from-done, size); n < end; n, done = n+1, done+1 {
			rows[n], positions[n] = int32(row), int64(done+1)
		}
		if from == to && u.outer {
			if slices.ContainsFunc(lists, hasNestedElements) { // The parts of a NULL must be NULL too.
				return false
			}
			if present == nil {
				u.present = columnar.ResizeBitmap(u.present, size)
				present = u.present
			}
			columnar.ClearBit(present, n)
			rows[n], positions[n] = int32(row), 0
			n++
		}
		if done == to-from {
			at, done = at+1, 0
		}
	}
	bytes := vec.RowsBytes(u.in.Cols[:u.passed], rows[:n])
	for i, v := range lists {
		bytes += u.lists[i].pick(v, rows[:n], positions[:n])
	}
	if bytes > threshold.BatchBytes.Int() {
		return false
	}
	u.at, u.done, u.rows = at, done, rows[:n]
	if present != nil {
		present = present[:columnar.BitmapBytes(n)]
	}
	for i := range lists {
		u.out.Cols[u.passed+i] = u.lists[i].read(present)
	}
	u.numbers = columnar.Vector{Type: catalog.BigInt, Len: n, Valid: present, Data: columnar.Bytes(positions[:n])}
	u.out.Cols[len(u.out.Cols)-1] = &u.numbers
	return true
}

func hasNestedElements(lists *columnar.Vector) bool { return lists.Children[0].Children != nil }

// fill expands input rows until the output batch is full or the input batch ends.
func (u *unnestOp) fill() error {
	lists, size := u.in.Cols[u.passed:], threshold.BatchRows.Int()
	for room := threshold.BatchBytes.Int(); u.at < u.in.Rows() && len(u.rows) < size && room > 0; {
		row, longest := vec.RowAt(u.in.Sel, u.at), 0
		for _, v := range lists {
			from, to := elementRange(v, row)
			longest = max(longest, to-from)
		}
		total := longest
		if u.outer {
			total = max(total, 1)
		}
		width := 1 + vec.RowsBytes(u.in.Cols[:u.passed], []int32{int32(row)})
		n := min(total-u.done, size-len(u.rows), 1+room/width)
		room -= n * width
		for i, b := range u.elements {
			before := b.Size()
			if err := appendElements(b, lists[i], row, u.done, n); err != nil {
				return err
			}
			room -= b.Size() - before
		}
		for range n {
			u.rows = append(u.rows, int32(row))
			u.done++
			if longest == 0 {
				u.position.AppendNull()
			} else {
				columnar.AppendFixed(u.position, int64(u.done))
			}
		}
		if u.done == total {
			u.at, u.done = u.at+1, 0
		}
	}
	return nil
}

// elementRange returns the positions of a list's elements, or the numbers below a count.
func elementRange(v *columnar.Vector, row int) (from, to int) {
	if v.Type.ID() == arrow.LIST || v.IsNull(row) {
		return v.Elements(row)
	}
	return 0, int(max(kernel.At[int64](v, row), 0))
}

// appendElements appends n elements of one row after skipping some, padded with NULLs.
func appendElements(b *columnar.Builder, v *columnar.Vector, row, skip, n int) (err error) {
	end := b.Len() + n
	from, to := elementRange(v, row)
	from, to = from+skip, min(to, from+skip+n)
	if v.Type.ID() == arrow.LIST {
		err = b.AppendRange(v.Children[0], from, to)
	} else {
		for i := from; i < to; i++ {
			columnar.AppendFixed(b, int64(i))
		}
	}
	for b.Len() < end {
		b.AppendNull()
	}
	return err
}
