package operator

import (
	"context"

	"skein/columnar"
	"skein/internal/exec/execerr"
	"skein/internal/exec/vec"
)

type singleRowsOp struct {
	Operator
	batch *columnar.Batch
	next  int
	sel   [1]int32
	out   columnar.Batch
}

// NewSingleRows returns an operator that emits each row as a batch. The operator above it then evaluates all its
// expressions for one row before the next, and none for the rows that nobody pulls.
func NewSingleRows(input Operator) Operator { return &singleRowsOp{Operator: input} }

func (s *singleRowsOp) Next(ctx context.Context) (_ *columnar.Batch, err error) {
	if err := execerr.Canceled(ctx); err != nil {
		return nil, err
	}
	for s.batch == nil || s.next == s.batch.Rows() {
		s.next = 0
		s.batch, err = s.Operator.Next(ctx)
		if s.batch == nil || err != nil {
			return nil, err
		}
	}
	s.sel[0] = int32(vec.RowAt(s.batch.Sel, s.next))
	s.next++
	s.out = columnar.Batch{Cols: s.batch.Cols, Len: s.batch.Len, Sel: s.sel[:]}
	return &s.out, nil
}
