// Package rowbuffer collects the rows of a query into whole segments.
//
// An operator reuses the memory of its batches, so a write must copy them. A copy of each batch takes new memory, and is
// copied again to join the columns. A Buffer copies the rows once, into memory that it reuses, and keeps the codes of
// strings that have a small dictionary.
package rowbuffer

import (
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// maxSpares is how many segments' memory waits to be filled again.
const maxSpares = 2

// Rows are the rows of one segment.
type Rows struct {
	Batch *columnar.Batch
	// Bytes is about the size of the rows without dictionaries.
	Bytes int64
	// Recycle hands the memory of Batch back. It may be called once, by any goroutine.
	Recycle func()
}

// Buffer collects rows, and passes them on whenever they fill a segment. One goroutine uses it.
type Buffer struct {
	maxRows int
	emit    func(Rows) error
	store   *rowstore.Store
	bytes   int64 // of store
	spares  chan *rowstore.Store
}

// New returns a buffer for segments of up to maxRows. The caller bounds their bytes by Flush, and accounts for them.
func New(schema *arrow.Schema, maxRows int, emit func(Rows) error) (*Buffer, error) {
	store, err := rowstore.New(schema, &mem.Account{})
	return &Buffer{maxRows: maxRows, emit: emit, store: store, spares: make(chan *rowstore.Store, maxSpares)}, err
}

// Len returns the number of rows that wait.
func (b *Buffer) Len() int { return b.store.Len() }

// Bytes returns the Rows.Bytes of the rows that wait.
func (b *Buffer) Bytes() int64 { return b.bytes }

// Add copies the selected rows of a batch.
func (b *Buffer) Add(batch *columnar.Batch) error {
	if batch.Rows() <= b.maxRows-b.Len() {
		return b.append(batch, batch.Sel)
	}
	for rest := vec.Rows(batch.Sel, batch.Len); len(rest) > 0; {
		n := min(len(rest), b.maxRows-b.Len())
		if err := b.append(batch, rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// append copies rows that fit the segment.
func (b *Buffer) append(batch *columnar.Batch, sel []int32) error {
	const offsetBytes = 4
	from := b.Len()
	if err := b.store.Append(batch.Cols, sel, batch.Len); err != nil {
		return err
	}
	for _, c := range b.store.Cols {
		b.bytes += int64(cmp.Or(c.Width(), offsetBytes)*(b.Len()-from) + c.RangeBytes(from, b.Len()))
	}
	if b.Len() < b.maxRows {
		return nil
	}
	return b.Flush()
}

// Flush passes on the rows that wait, if there are any.
func (b *Buffer) Flush() error {
	if b.Len() == 0 {
		return nil
	}
	full, bytes := b.store, b.bytes
	select {
	case b.store = <-b.spares:
		b.store.Reset()
	default:
		b.store = full.CloneEmpty()
	}
	b.bytes = 0
	recycle := func() {
		select {
		case b.spares <- full:
		default:
		}
	}
	if full.Len() == b.maxRows { // The next segment is probably full too.
		if err := b.store.Presize(b.maxRows); err != nil {
			return err
		}
	}
	return b.emit(Rows{Batch: full.Batch(), Bytes: bytes, Recycle: recycle})
}
