package operator

import (
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/execerr"
	"skein/internal/exec/vec"
)

// fillCursor reads from input until the cursor has rows. It returns false at the end.
func fillCursor(ctx context.Context, c *vec.BatchCursor, input Operator) (bool, error) {
	if c.Left() > 0 {
		err := execerr.Canceled(ctx)
		return err == nil, err
	}
	for c.Left() == 0 {
		b, err := input.Next(ctx)
		if b == nil || err != nil {
			*c = vec.BatchCursor{} // the last batch may keep a whole segment alive
			return false, err
		}
		assertBatch(input, b)
		c.Reset(b)
	}
	return true, nil
}

// splitOp divides the batches that exceed threshold.BatchBytes, or a shrunk threshold.BatchRows. It follows
// the operators that can emit such batches without allocating them: scans, projections and joins.
type splitOp struct {
	input Operator
	rows  vec.BatchCursor
	sel   []int32
	out   columnar.Batch
}

// NewSplit returns an operator that divides large batches, or input if it can have none.
func NewSplit(input Operator) Operator {
	if !vec.HasVariableWidth(input.Schema()) && !threshold.Shrunk() {
		return input
	}
	return &splitOp{input: input}
}

func (s *splitOp) Schema() *arrow.Schema { return s.input.Schema() }
func (s *splitOp) Close() error          { return s.input.Close() }

func (s *splitOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if ok, err := fillCursor(ctx, &s.rows, s.input); !ok {
		return nil, err
	}
	if threshold.Shrunk() {
		return s.slice(s.rows.Take(threshold.BatchRows.Int(), threshold.BatchBytes.Int())), nil
	}
	return s.take(), nil
}

// take returns the next piece of the batch. The pieces are of similar length, because a short rest would be copied by
// compaction. Those of a dense batch are dense, so that a consumer copies them without a gather.
func (s *splitOp) take() *columnar.Batch {
	left := s.rows.Left()
	fitting := s.rows.Fitting(left, threshold.BatchBytes.Int())
	pieces := (left + fitting - 1) / fitting
	rows := (left + pieces - 1) / pieces
	piece := s.rows.Peek(rows)
	if s.rows.IsDense() {
		piece = s.slice(piece)
	}
	s.rows.Skip(rows)
	return piece
}

// slice drops the rows before and after a batch's selection, so that the batch looks like a block of a large table.
func (s *splitOp) slice(b *columnar.Batch) *columnar.Batch {
	if b.Sel == nil {
		return b
	}
	from, to := slices.Min(b.Sel), slices.Max(b.Sel)+1
	s.out = columnar.Batch{Cols: s.out.Cols[:0], Len: int(to - from)}
	for _, v := range b.Cols {
		s.out.Cols = append(s.out.Cols, v.Slice(int(from), int(to)))
	}
	if len(b.Sel) < s.out.Len {
		s.sel = s.sel[:0]
		for _, row := range b.Sel {
			s.sel = append(s.sel, row-from)
		}
		s.out.Sel = s.sel
	}
	return &s.out
}
