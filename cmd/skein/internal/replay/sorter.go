package replay

import (
	"bufio"
	"cmp"
	"container/heap"
	"context"
	"encoding/binary"
	"io"
	"slices"
)

const (
	entryBytes = 24
	// mergeWidth is how many runs are merged at a time, each through a buffer of runBuffer bytes.
	mergeWidth = 128
	runBuffer  = 32 << 10
	// cancelEvery is how many steps a loop takes between two checks of its context.
	cancelEvery = 1 << 16
)

// entry is the hash of a row with its number, or with deleteRow.
type entry struct {
	hash
	row int64
}

// deleteRow sorts a delete before the rows that it matches.
const deleteRow = -1

func compareEntries(a, b entry) int {
	if a.high != b.high {
		return cmp.Compare(a.high, b.high)
	}
	return cmp.Or(cmp.Compare(a.low, b.low), cmp.Compare(a.row, b.row))
}

// sorter is an external merge sort. Unlike partitioning by hash, it is indifferent to any number of equal rows.
type sorter struct {
	spill  *scratch
	limit  int // of buffer
	buffer []entry
	runs   []*stream
}

func (s *sorter) add(entries ...entry) error {
	for _, e := range entries {
		s.buffer = append(s.buffer, e)
		if len(s.buffer) >= s.limit {
			if err := s.writeRun(s.drain); err != nil {
				return err
			}
		}
	}
	return nil
}

// drain visits the buffer in order, and empties it.
func (s *sorter) drain(visit func(entry) error) error {
	slices.SortFunc(s.buffer, compareEntries)
	for _, e := range s.buffer {
		if err := visit(e); err != nil {
			return err
		}
	}
	s.buffer = s.buffer[:0]
	return nil
}

func (s *sorter) writeRun(entries func(visit func(entry) error) error) error {
	run := &stream{in: s.spill}
	s.runs = append(s.runs, run)
	w := bufio.NewWriterSize(run, runBuffer)
	var b [entryBytes]byte
	err := entries(func(e entry) error {
		binary.LittleEndian.PutUint64(b[0:], e.high)
		binary.LittleEndian.PutUint64(b[8:], e.low)
		binary.LittleEndian.PutUint64(b[16:], uint64(e.row))
		_, err := w.Write(b[:])
		return err
	})
	return cmp.Or(err, w.Flush())
}

// finish visits all entries in order.
func (s *sorter) finish(ctx context.Context, visit func(entry) error) error {
	defer func() { s.buffer = nil }()
	if s.runs == nil {
		return s.drain(visit)
	}
	err := s.writeRun(s.drain)
	for err == nil && len(s.runs) > mergeWidth {
		first := s.runs[:min(mergeWidth, len(s.runs)-mergeWidth+1)]
		s.runs = s.runs[len(first):]
		err = s.writeRun(func(write func(entry) error) error { return merge(ctx, first, write) })
	}
	if err != nil {
		return err
	}
	return merge(ctx, s.runs, visit)
}

func merge(ctx context.Context, runs []*stream, visit func(entry) error) error {
	var open cursors
	for _, run := range runs {
		c := &cursor{from: bufio.NewReaderSize(run.reader(), runBuffer)}
		if err := c.advance(); err == nil {
			heap.Push(&open, c)
		} else if err != io.EOF {
			return err
		}
	}
	for n := 0; len(open) > 0; n++ {
		if n%cancelEvery == 0 && ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := visit(open[0].entry); err != nil {
			return err
		}
		switch err := open[0].advance(); err {
		case nil:
			heap.Fix(&open, 0)
		case io.EOF:
			heap.Pop(&open)
		default:
			return err
		}
	}
	return nil
}

// cursor is the current entry of a run.
type cursor struct {
	entry
	from *bufio.Reader
}

func (c *cursor) advance() error {
	b, err := c.from.Peek(entryBytes)
	if err != nil {
		return err
	}
	c.entry = entry{hash{binary.LittleEndian.Uint64(b), binary.LittleEndian.Uint64(b[8:])}, int64(binary.LittleEndian.Uint64(b[16:]))}
	_, err = c.from.Discard(entryBytes)
	return err
}

// cursors is a heap.
type cursors []*cursor

func (h cursors) Len() int           { return len(h) }
func (h cursors) Less(i, j int) bool { return compareEntries(h[i].entry, h[j].entry) < 0 }
func (h cursors) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *cursors) Push(c any)        { *h = append(*h, c.(*cursor)) }

func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
