package replay

import (
	"context"
	"io"
	"iter"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/bitutil"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
)

// maxConstantBytes bounds what the values of added columns take in one batch of a load.
const maxConstantBytes = 8 << 20

// Table is the rows of a table at the moment.
type Table struct {
	Rows int64
	// Bytes is the size of its files.
	Bytes int64

	layout  *layout
	copied  Rows
	changes *Changes
	// omitted has a bit for each row of the files. It is nil if all rows are restored.
	omitted *stream
}

// Resolve applies the changes to a copy of the table, whose definition at the moment is given. All files must have
// passed their checks. It fails with DataCorrupted if a delete matches no row.
func (c *Changes) Resolve(ctx context.Context, definition *catalog.Table, copied Rows, progress *backupstore.Progress) (*Table, error) {
	t, size := &Table{layout: newLayout(definition), copied: copied, changes: c}, int64(0)
	for p, err := range t.pieces() {
		if err != nil {
			return nil, err
		}
		t.Rows, t.Bytes, size = t.Rows+p.File.Rows, t.Bytes+p.File.Bytes, size+bitmapBytes(p.File.Rows)
	}
	if c.deletes > 0 || c.partial {
		omitted, err := t.findOmitted(ctx, size, progress)
		if err != nil {
			return nil, err
		}
		t.Rows -= omitted
	}
	return t, nil
}

func (t *Table) pieces() iter.Seq2[*piece, error] { return t.changes.pieces(t.copied) }

// Load is the rows for one ingest.
type Load struct {
	Rows int64

	table    *Table
	group    []*piece
	progress *backupstore.Progress
}

// Loads yields the table's rows in order. A file of which no row is left is not read, but counts as progress.
func (t *Table) Loads(progress *backupstore.Progress) iter.Seq2[*Load, error] {
	return func(yield func(*Load, error) bool) {
		var bitmap io.Reader
		if t.omitted != nil {
			bitmap = t.omitted.reader()
		}
		hasRows := func(p *piece) (_ bool, err error) {
			if bitmap != nil {
				p.omitted = make([]byte, bitmapBytes(p.File.Rows))
				_, err = io.ReadFull(bitmap, p.omitted)
			}
			left := p.restoredRows() > 0
			if !left && progress != nil {
				progress.Bytes.Add(p.File.Bytes)
			}
			return left, err
		}
		for group, err := range groups(t.pieces(), hasRows) {
			l := &Load{table: t, group: group, progress: progress}
			for _, p := range group {
				l.Rows += p.restoredRows()
			}
			if !yield(l, err) {
				return
			}
		}
	}
}

func (p *piece) restoredRows() int64 {
	return p.File.Rows - int64(bitutil.CountSetBits(p.omitted, 0, 8*len(p.omitted)))
}

// Open reads the rows. It may be called again, to repeat an ingest.
func (l *Load) Open(ctx context.Context) array.RecordReader {
	r := &loadReader{layout: l.table.layout, from: l.table.read(ctx, l.group, l.progress)}
	r.Retain()
	return r
}

// loadReader returns the restored rows of a group.
type loadReader struct {
	references atomic.Int64
	layout     *layout
	from       *groupReader
	pending    []int32 // the rows of from's batch that are still to come
	record     arrow.RecordBatch
	err        error
}

func (r *loadReader) Next() bool {
	r.releaseRecord()
	for r.err == nil && len(r.pending) == 0 {
		var more bool
		more, r.err = r.from.next()
		if !more {
			return false
		}
		r.pending, r.err = restored(r.from.piece, int(r.from.offset), r.from.batch)
	}
	if r.err == nil {
		n := min(len(r.pending), 1+maxConstantBytes/(1+r.from.batch.constantBytes()))
		r.record, r.err = r.layout.record(r.from.batch, r.pending[:n])
		r.pending = r.pending[n:]
	}
	return r.err == nil
}

// restored selects the rows of a batch that begins at an offset of its file.
func restored(p *piece, offset int, b batch) ([]int32, error) {
	rows := make([]int32, 0, b.rows)
	for i := range b.rows {
		if p.omitted != nil && bitutil.BitIsSet(p.omitted, offset+i) {
			continue
		}
		if p.Changes && b.kinds.Value(i) != "insert" {
			return nil, inconsistent("%s has a change %q that the archive does not list", p.File.Path, b.kinds.Value(i))
		}
		rows = append(rows, int32(i))
	}
	return rows, nil
}

func (r *loadReader) releaseRecord() {
	if r.record != nil {
		r.record.Release()
		r.record = nil
	}
}

func (r *loadReader) Release() {
	if r.references.Add(-1) == 0 {
		r.releaseRecord()
		r.from.close()
	}
}

func (r *loadReader) Retain()                        { r.references.Add(1) }
func (r *loadReader) Schema() *arrow.Schema          { return r.layout.schema }
func (r *loadReader) RecordBatch() arrow.RecordBatch { return r.record }
func (r *loadReader) Record() arrow.RecordBatch      { return r.record }
func (r *loadReader) Err() error                     { return r.err }
