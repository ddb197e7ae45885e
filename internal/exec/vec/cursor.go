package vec

import "skein/columnar"

// BatchCursor divides a batch into smaller batches without copying rows.
type BatchCursor struct {
	batch *columnar.Batch
	at    int // selected rows that were consumed
	left  int // selected rows that remain
	sel   []int32
	piece columnar.Batch
}

// Reset positions the cursor at the first selected row of b.
func (c *BatchCursor) Reset(b *columnar.Batch) { c.batch, c.at, c.left = b, 0, b.Rows() }

// Left returns the number of rows that remain.
func (c *BatchCursor) Left() int { return c.left }

// Peek returns the next n rows without advancing. The result is valid until the next
// Peek or Take.
func (c *BatchCursor) Peek(n int) *columnar.Batch {
	b := c.batch
	if n == b.Rows() {
		return b
	}
	c.piece = *b
	if b.Sel != nil {
		c.piece.Sel = b.Sel[c.at : c.at+n]
	} else {
		c.sel = AppendRange(c.sel[:0], c.at, c.at+n)
		c.piece.Sel = c.sel
	}
	return &c.piece
}

// Skip advances the cursor by a number of rows.
func (c *BatchCursor) Skip(rows int) { c.at, c.left = c.at+rows, c.left-rows }

// IsDense reports whether the batch has no selection.
func (c *BatchCursor) IsDense() bool { return c.batch.Sel == nil }

// Fitting returns the number of rows that Take would return.
func (c *BatchCursor) Fitting(rows, bytes int) int {
	return fitBatch(c.batch, c.at, min(rows, c.left), bytes)
}

// Take returns the next rows and advances past them. rows and bytes limit the result,
// but it has at least one row.
func (c *BatchCursor) Take(rows, bytes int) *columnar.Batch {
	b := c.Peek(c.Fitting(rows, bytes))
	c.Skip(b.Rows())
	return b
}
