package chunks

import (
	"skein/storage/internal/cache"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
	"skein/storage/internal/shred"
)

// This file scans paths of documents that are stored as text, as they are in the segments of older releases.

// textBatch is the current batch of one jsonb column. The cursors of its paths decode and parse it only once.
type textBatch struct {
	finder   shred.Finder
	cursor   Cursor
	meta     *segment.Meta
	from, to int
}

// textPath is one of the paths of a textBatch.
type textPath struct {
	*textBatch
	index int
}

// NewCursors returns a cursor for each of some columns, for one goroutine.
func (r *Reader) NewCursors(columns []int) []Cursor {
	cursors, batches := make([]Cursor, len(columns)), map[int]*textBatch{}
	for i, col := range columns {
		if p := r.path(col); p != nil {
			if batches[p.Column] == nil {
				batches[p.Column] = new(textBatch)
			}
			cursors[i].text = textPath{batches[p.Column], batches[p.Column].finder.Add(p.Path)}
		}
	}
	return cursors
}

// findInText points the window at the values of a path in the rows sel, or in all if sel is nil.
func (c *Cursor) findInText(sel []int32) error {
	s, m, b := c.source, c.miss, c.text
	if b.meta != s.meta || b.from != m.from || b.to != m.to {
		b.meta, b.from, b.to = s.meta, m.from, m.to
		b.cursor.Move(s.inputs.source(0), m.from, m.to)
		b.finder.Reset(m.to - m.from)
	}
	if err := b.cursor.Fill(sel); err != nil {
		return err
	}
	v, err := b.finder.Column(b.index, &b.cursor.window.Vector, sel)
	if err == nil {
		s.holdBuffer(cache.VectorSize(v))
		c.window.Move(encoding.Decoded(v), 0, v.Len)
	}
	return err
}
