package sortmerge

import "bytes"

// Merger is a k-way merge of sorted runs. Between calls it keeps only a position in each segment, so a long merge holds no
// rows while it waits for its next turn. The zero value has no runs.
type Merger struct {
	segments []progress
	ends     []int // the index after the last segment of each run
	left     int
}

type progress struct{ merged, rows int }

// ReadFunc appends the keys of one or more rows of a segment, starting at a position.
type ReadFunc func(dst *Keys, segment, from int) error

// AddRun adds a run whose segments have the given numbers of rows. Segments are numbered in the order of their addition.
func (m *Merger) AddRun(rows ...int) {
	for _, n := range rows {
		m.segments, m.left = append(m.segments, progress{rows: n}), m.left+n
	}
	m.ends = append(m.ends, len(m.segments))
}

// Runs returns the number of runs.
func (m *Merger) Runs() int { return len(m.ends) }

// Left returns the number of rows that Advance has not passed.
func (m *Merger) Left() int { return m.left }

// Advance passes a prefix of the result of Peek.
func (m *Merger) Advance(rows []Row) {
	for _, r := range rows {
		m.segments[r.Segment].merged++
	}
	m.left -= len(rows)
}

// Peek returns the next n rows, or all if fewer are left.
func (m *Merger) Peek(n int, read ReadFunc) ([]Row, error) {
	var h cursorHeap
	first := 0
	for _, end := range m.ends {
		c := &cursor{segment: first, end: end, unread: m.segments[first].merged}
		if err := c.refill(m.segments, read); err != nil {
			return nil, err
		}
		if first = end; c.key != nil {
			h = append(h, c)
		}
	}
	for i := len(h)/2 - 1; i >= 0; i-- {
		h.siftDown(i)
	}
	rows := make([]Row, min(n, m.left))
	for i := range rows {
		c := h[0]
		rows[i] = c.keys.rows[c.at]
		c.at++
		if c.at < len(c.keys.rows) {
			c.key = c.keys.key(c.at)
		} else if err := c.refill(m.segments, read); err != nil {
			return nil, err
		} else if c.key == nil {
			h[0] = h[len(h)-1]
			h = h[:len(h)-1]
		}
		h.siftDown(0)
	}
	return rows, nil
}

// cursor reads the keys of one run.
type cursor struct {
	key          []byte // of the current row; nil at the end
	keys         Keys
	at           int // the current row in keys
	segment, end int
	unread       int // the position in the segment after the rows of keys
}

func (c *cursor) refill(segments []progress, read ReadFunc) error {
	c.keys.reset()
	for c.key = nil; c.unread == segments[c.segment].rows; c.unread = segments[c.segment].merged {
		c.segment++
		if c.segment == c.end {
			return nil
		}
	}
	if err := read(&c.keys, c.segment, c.unread); err != nil {
		return err
	}
	c.key, c.at, c.unread = c.keys.key(0), 0, c.unread+len(c.keys.rows)
	return nil
}

// cursorHeap has the cursor with the least key first.
type cursorHeap []*cursor

func (h cursorHeap) siftDown(i int) {
	for child := 2*i + 1; child < len(h); i, child = child, 2*child+1 {
		if child+1 < len(h) && bytes.Compare(h[child+1].key, h[child].key) < 0 {
			child++
		}
		if bytes.Compare(h[i].key, h[child].key) < 0 {
			return
		}
		h[i], h[child] = h[child], h[i]
	}
}
