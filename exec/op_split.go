package exec

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// batchCursor hands out the rows of a batch in pieces, without copying them.
type batchCursor struct {
	batch *columnar.Batch
	at    int // selected rows that were handed out
	left  int // and that were not
	sel   []int32
	piece columnar.Batch
}

func (c *batchCursor) reset(b *columnar.Batch) { c.batch, c.at, c.left = b, 0, b.Rows() }

// fill reads from input until the cursor has rows. It returns false at the end.
func (c *batchCursor) fill(ctx context.Context, input Operator) (bool, error) {
	if c.left > 0 {
		err := canceled(ctx)
		return err == nil, err
	}
	for c.left == 0 {
		b, err := input.Next(ctx)
		if b == nil || err != nil {
			*c = batchCursor{} // the last batch may keep a whole segment alive
			return false, err
		}
		c.reset(b)
	}
	return true, nil
}

// peek returns the next n rows.
func (c *batchCursor) peek(n int) *columnar.Batch {
	b := c.batch
	if n == b.Rows() {
		return b
	}
	c.piece = *b
	if b.Sel != nil {
		c.piece.Sel = b.Sel[c.at : c.at+n]
	} else {
		c.sel = appendRange(c.sel[:0], c.at, c.at+n)
		c.piece.Sel = c.sel
	}
	return &c.piece
}

func (c *batchCursor) skip(rows int) { c.at, c.left = c.at+rows, c.left-rows }

// take returns the next rows, within a number of rows and of bytes, and moves past them.
func (c *batchCursor) take(rows, bytes int) *columnar.Batch {
	b := c.peek(fitBatch(c.batch, c.at, min(rows, c.left), bytes))
	c.skip(b.Rows())
	return b
}

// splitOp divides the batches that exceed batchBytes. It follows the operators that
// can emit such batches without allocating them: scans, projections and joins.
type splitOp struct {
	input Operator
	rows  batchCursor
}

func (s *splitOp) Schema() *arrow.Schema { return s.input.Schema() }
func (s *splitOp) Close() error          { return s.input.Close() }

func (s *splitOp) Next(ctx context.Context) (*columnar.Batch, error) {
	if ok, err := s.rows.fill(ctx, s.input); !ok {
		return nil, err
	}
	return s.rows.take(s.rows.left, batchBytes), nil
}
