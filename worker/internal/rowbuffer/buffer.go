// Package rowbuffer collects the rows of a query into whole segments.
//
// An operator reuses the memory of its batches, so a write must copy them. A copy of each batch takes new memory, and is
// copied again to join the columns. A Buffer copies the rows once, into memory that it reuses, and keeps the codes of
// strings that have a dictionary.
package rowbuffer

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// Rows are the rows of one segment.
type Rows struct {
	Batch *columnar.Batch
	// Bytes is about the size of the rows without dictionaries.
	Bytes int64
	// Held is the memory to account for until Recycle, with its spare capacity. It is at least Bytes.
	Held int64
	// Recycle hands the memory of Batch back. It may be called once, by any goroutine.
	Recycle func()
}

// segment is the memory of some Rows.
type segment struct{ columns []column }

func newSegment(schema *arrow.Schema, maxBytes int64) (*segment, error) {
	s := spares.take(maxBytes + min(maxBytes/2, math.MaxInt64-maxBytes)) // A full segment has some spare capacity.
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

func (s *segment) capacity() (bytes int64) {
	for i := range s.columns {
		bytes += int64(s.columns[i].capacity())
	}
	return bytes
}

// expectGrowth says which part of the segment is filled. Columns that always doubled could take twice the segment's bytes,
// so they grow only a little beyond the size that they will have if the rest is like the rows so far.
func (s *segment) expectGrowth(filled float64) {
	const margin = 1.125
	for i := range s.columns {
		s.columns[i].growth = margin / min(max(filled, 0.5), 1)
	}
}

func (s *segment) recycle() { spares.put(s) }

// Buffer collects rows, and passes them on whenever they fill a segment. One goroutine at a time uses it.
type Buffer struct {
	schema   *arrow.Schema
	maxRows  int
	maxBytes func() int64
	emit     func(Rows) error

	waiting *segment // nil without rows
	rows    int
	bytes   int64

	selected []columnar.Vector // by column: the memory for the selected rows of a batch
	expanded columnar.Vector   // the memory for strings that lose their dictionary
}

// New returns a buffer for segments of up to maxRows. A segment ends early with the batch that takes it to maxBytes. The
// caller accounts for that much, and for the Rows that it gets.
func New(schema *arrow.Schema, maxRows int, maxBytes func() int64, emit func(Rows) error) *Buffer {
	return &Buffer{schema: schema, maxRows: maxRows, maxBytes: maxBytes, emit: emit, selected: make([]columnar.Vector, schema.NumFields())}
}

// Add copies the selected rows of a batch, and returns what they add to Rows.Bytes.
func (b *Buffer) Add(batch *columnar.Batch) (bytes int64, err error) {
	if batch.Sel != nil {
		batch = b.gather(batch)
	}
	for from := 0; from < batch.Len; {
		to := min(batch.Len, from+b.maxRows-b.rows)
		added, err := b.append(batch, from, to)
		if err == nil && (b.rows == b.maxRows || b.bytes >= b.maxBytes()) {
			err = b.Flush()
		}
		if err != nil {
			return 0, err
		}
		from, bytes = to, bytes+added
	}
	return bytes, nil
}

// gather returns the selected rows of a batch. They are valid until the next call.
func (b *Buffer) gather(batch *columnar.Batch) *columnar.Batch {
	dense := &columnar.Batch{Len: len(batch.Sel), Cols: make([]*columnar.Vector, len(batch.Cols))}
	for i, v := range batch.Cols {
		dense.Cols[i] = columnar.Gather(v, batch.Sel, &b.selected[i])
	}
	return dense
}

// append copies rows that fit the segment, and returns their bytes.
func (b *Buffer) append(batch *columnar.Batch, from, to int) (bytes int64, err error) {
	if b.waiting == nil {
		b.waiting, err = newSegment(b.schema, b.maxBytes())
		if err != nil {
			return 0, err
		}
	}
	b.waiting.expectGrowth(max(float64(b.rows)/float64(b.maxRows), float64(b.bytes)/float64(b.maxBytes())))
	for i := range b.waiting.columns {
		size, err := b.waiting.columns[i].append(batch.Cols[i].Slice(from, to), &b.expanded)
		if err != nil {
			return 0, err
		}
		bytes += int64(size)
	}
	sample := b.maxRows / sampleShare
	hadSample := b.rows >= sample
	b.rows, b.bytes = b.rows+to-from, b.bytes+bytes
	if !hadSample && b.rows >= sample {
		b.makeRoom()
	}
	return bytes, nil
}

// sampleShare is the part of a segment's rows from which its size is extrapolated.
const sampleShare = 16

// makeRoom grows the columns to the likely size of the whole segment. Doubling would touch twice as much new memory.
func (b *Buffer) makeRoom() {
	factor := min(float64(b.maxRows)/float64(b.rows), float64(b.maxBytes())/float64(max(b.bytes, 1)))
	for i := range b.waiting.columns {
		b.waiting.columns[i].scale(factor)
	}
}

// Flush passes on the rows that wait, if there are any.
func (b *Buffer) Flush() error {
	if b.rows == 0 {
		return nil
	}
	return b.emit(b.take())
}

// MoveTo adds the rows that wait to another buffer.
func (b *Buffer) MoveTo(other *Buffer) error {
	if b.rows == 0 {
		return nil
	}
	rest := b.take()
	defer rest.Recycle()
	_, err := other.Add(rest.Batch)
	return err
}

// take empties a buffer that has rows.
func (b *Buffer) take() Rows {
	full := Rows{Batch: &columnar.Batch{Len: b.rows}, Bytes: b.bytes, Held: max(b.waiting.capacity(), b.bytes), Recycle: b.waiting.recycle}
	for i := range b.waiting.columns {
		full.Batch.Cols = append(full.Batch.Cols, b.waiting.columns[i].vector())
	}
	b.waiting, b.rows, b.bytes = nil, 0, 0
	return full
}
