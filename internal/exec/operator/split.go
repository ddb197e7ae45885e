package operator

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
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
		c.Reset(b)
	}
	return true, nil
}

// splitOp divides the batches that exceed BatchBytes. It follows the operators that
// can emit such batches without allocating them: scans, projections and joins.
type splitOp struct {
	input Operator
	rows  vec.BatchCursor
}

// NewSplit returns an operator that divides batches larger than vec.BatchBytes.
func NewSplit(input Operator) Operator { return &splitOp{input: input} }

func (s *splitOp) Schema() *arrow.Schema { return s.input.Schema() }
func (s *splitOp) Close() error          { return s.input.Close() }

func (s *splitOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if ok, err := fillCursor(ctx, &s.rows, s.input); !ok {
		return nil, err
	}
	return s.rows.Take(s.rows.Left(), vec.BatchBytes), nil
}
