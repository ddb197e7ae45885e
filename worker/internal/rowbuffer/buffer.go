// Package rowbuffer collects the rows of a query into whole segments.
//
// An operator reuses the memory of its batches, so a write must copy them. A copy of each batch takes new memory, and is
// copied again to join the columns. A Buffer copies the rows once, into memory that it reuses, and keeps the codes of
// strings that have a small dictionary.
package rowbuffer

import (
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// maxRecycledBytes bounds the memory of a segment that is filled again.
const maxRecycledBytes = 64 << 20

// Rows are the rows of one segment.
type Rows struct {
	Batch *columnar.Batch
	// Bytes is about the size of the rows without dictionaries.
	Bytes int64
	// Recycle hands the memory of Batch back. It may be called once, by any goroutine.
	Recycle func()
}

// segment is the memory of some Rows.
type segment struct{ columns []column }

var segments = sync.Pool{New: func() any { return new(segment) }}

func newSegment(schema *arrow.Schema) (*segment, error) {
	s := segments.Get().(*segment)
	columns := make([]column, schema.NumFields())
	copy(columns, s.columns)
	s.columns = columns
	for i := range columns {
		if err := columns[i].reset(schema.Field(i).Type); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *segment) recycle() {
	bytes := 0
	for i := range s.columns {
		s.columns[i].nested = nil
		bytes += s.columns[i].capacity()
	}
	if bytes <= maxRecycledBytes {
		segments.Put(s)
	}
}

// Buffer collects rows, and passes them on whenever they fill a segment. One goroutine uses it.
type Buffer struct {
	schema  *arrow.Schema
	maxRows int
	emit    func(Rows) error

	waiting *segment // nil without rows
	rows    int
	bytes   int64
}

// New returns a buffer for segments of up to maxRows. The caller bounds their bytes by Flush, and accounts for them.
func New(schema *arrow.Schema, maxRows int, emit func(Rows) error) *Buffer {
	return &Buffer{schema: schema, maxRows: maxRows, emit: emit}
}

// Len returns the number of rows that wait.
func (b *Buffer) Len() int { return b.rows }

// Bytes returns the Rows.Bytes of the rows that wait.
func (b *Buffer) Bytes() int64 { return b.bytes }

// Add copies the selected rows of a batch.
func (b *Buffer) Add(batch *columnar.Batch) error {
	if batch.Sel != nil {
		batch = batch.Clone()
	}
	for from := 0; from < batch.Len; {
		to := min(batch.Len, from+b.maxRows-b.rows)
		if err := b.append(batch, from, to); err != nil {
			return err
		}
		from = to
	}
	return nil
}

// append copies rows that fit the segment.
func (b *Buffer) append(batch *columnar.Batch, from, to int) (err error) {
	if b.waiting == nil {
		b.waiting, err = newSegment(b.schema)
		if err != nil {
			return err
		}
	}
	for i := range b.waiting.columns {
		size, err := b.waiting.columns[i].append(batch.Cols[i].Slice(from, to))
		if err != nil {
			return err
		}
		b.bytes += int64(size)
	}
	b.rows += to - from
	if b.rows < b.maxRows {
		return nil
	}
	return b.Flush()
}

// Flush passes on the rows that wait, if there are any.
func (b *Buffer) Flush() error {
	if b.rows == 0 {
		return nil
	}
	full := Rows{Batch: &columnar.Batch{Len: b.rows}, Bytes: b.bytes, Recycle: b.waiting.recycle}
	for i := range b.waiting.columns {
		full.Batch.Cols = append(full.Batch.Cols, b.waiting.columns[i].vector())
	}
	b.waiting, b.rows, b.bytes = nil, 0, 0
	return b.emit(full)
}
