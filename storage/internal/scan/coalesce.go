package scan

import "skein/columnar"

// coalescedBytes is the size at which a coalesced batch ends.
const coalescedBytes = 1 << 20

// coalescer copies the rows of small batches into larger ones. The zero value is ready.
type coalescer struct {
	waiting []*columnar.Batch
	next    int // the first waiting batch with a row that is not copied
	row     int // that row, among the selected ones
	columns []*columnar.Builder
	rows    int             // in columns
	large   *columnar.Batch // see pass
}

// add queues a batch that has rows.
func (c *coalescer) add(b *columnar.Batch) { c.waiting = append(c.waiting, b) }

// pass returns a large batch as it is. If copied rows precede it, pass returns those, and the next fill the batch.
func (c *coalescer) pass(b *columnar.Batch) *columnar.Batch {
	if c.rows == 0 {
		return b
	}
	c.large = b
	return c.finish()
}

// fill copies waiting rows until it can return a full batch. It returns nil once all are copied.
func (c *coalescer) fill() (*columnar.Batch, error) {
	if b := c.large; b != nil {
		c.large = nil
		return b, nil
	}
	for c.next < len(c.waiting) {
		b, row := c.waiting[c.next], c.row
		if b.Sel != nil {
			row = int(b.Sel[row])
		}
		c.row++
		if c.row == b.Rows() {
			c.next, c.row = c.next+1, 0
		}
		size, err := c.appendRow(b, row)
		if err != nil {
			return nil, err
		}
		if c.rows == columnar.BatchRows || size >= coalescedBytes {
			return c.finish(), nil
		}
	}
	clear(c.waiting)
	c.waiting, c.next = c.waiting[:0], 0
	return nil, nil
}

// appendRow copies a row, and returns the bytes of all copied rows.
func (c *coalescer) appendRow(b *columnar.Batch, row int) (size int, _ error) {
	for i, v := range b.Cols {
		if i == len(c.columns) {
			column, err := columnar.NewBuilder(v.Type)
			if err != nil {
				return 0, err
			}
			c.columns = append(c.columns, column)
		}
		if err := c.columns[i].AppendRow(v, row); err != nil {
			return 0, err
		}
		size += c.columns[i].Size()
	}
	c.rows++
	return size, nil
}

// finish hands over the copied rows, or returns nil if there are none.
func (c *coalescer) finish() *columnar.Batch {
	if c.rows == 0 {
		return nil
	}
	b := &columnar.Batch{Len: c.rows}
	for _, column := range c.columns {
		b.Cols = append(b.Cols, column.Finish())
	}
	c.rows = 0
	return b
}
