package chunks

import (
	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
)

// frameWindow reads single keys of a column, holding the frame it decoded last.
type frameWindow struct {
	reader  *Reader
	segment uint64
	meta    *segment.Meta
	column  int
	start   int
	frame   *columnar.Vector
	err     error
}

// appendKey appends the key of a row. After an error it appends nothing.
func (w *frameWindow) appendKey(dst []byte, row int) []byte {
	if w.err != nil {
		return dst
	}
	if w.frame == nil || row < w.start || row >= w.start+w.frame.Len {
		w.start = row / encoding.FrameRows * encoding.FrameRows
		w.frame, w.err = w.reader.ColumnRange(w.segment, w.meta, w.column, w.start, min(w.start+encoding.FrameRows, w.meta.Rows))
		if w.err != nil {
			return dst
		}
	}
	return catalog.AppendKey(dst, []*columnar.Vector{w.frame}, row-w.start)
}

// Narrow bounds the rows [from, to) of a segment that is sorted by a column, using a filter on it.
func (r *Reader) Narrow(id uint64, meta *segment.Meta, column int, f *segment.Filter, from, to int) (int, int, error) {
	w := frameWindow{reader: r.For(meta), segment: id, meta: meta, column: column}
	from, to = f.Narrow(w.appendKey, from, to)
	return from, to, w.err
}
