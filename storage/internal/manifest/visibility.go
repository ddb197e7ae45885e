package manifest

import (
	"math/bits"
	"slices"
	"sort"
)

// VisibleRows returns the number of rows that a reader at ts sees. AllDeleted(ts)
// must be false.
func (s *Entry) VisibleRows(ts uint64) int {
	if s.MaxTS <= ts {
		return s.Meta.Rows - s.Deletes.TotalAt(ts)
	}
	if s.Commits == nil {
		panic("manifest: the rows of a sorted run are counted without their ids")
	}
	n := 0
	for i, r := range s.Commits {
		if r.TS <= ts {
			n += s.runEnd(i) - int(r.Row) - s.Deletes.CountAt(ts, int(r.Row), s.runEnd(i))
		}
	}
	return n
}

// AllDeleted reports whether every row was deleted at or before ts.
func (s *Entry) AllDeleted(ts uint64) bool {
	return (s.Dropped != 0 && s.Dropped <= ts) ||
		(s.Deletes != nil && s.Deletes.Count == s.Meta.Rows && s.Deletes.maxTS <= ts)
}

// Visible reports whether a reader at ts sees a row.
func (s *Entry) Visible(row int, ts uint64) bool {
	if s.MinTS > ts || (s.Dropped != 0 && s.Dropped <= ts) {
		return false
	}
	if s.MaxTS > ts {
		i := sort.Search(len(s.Commits), func(i int) bool { return int(s.Commits[i].Row) > row }) - 1
		if s.Commits[i].TS > ts {
			return false
		}
	}
	died, dead := s.Deletes.DeletedAt(row)
	return !dead || died > ts
}

func (s *Entry) runEnd(i int) int {
	if i+1 < len(s.Commits) {
		return int(s.Commits[i+1].Row)
	}
	return s.Meta.Rows
}

// Selector computes bitmaps of visible rows. It reuses its memory, so each
// goroutine needs its own. The zero value is ready to use.
type Selector struct {
	words  []uint64
	ids    []int64
	bounds commitBounds
}

// Visible returns the rows in [from, to) that a reader at ts sees, and their number. Bit 0 is row from.
// The bitmap is valid until the next call. It is nil if all rows are visible.
func (s *Selector) Visible(seg *Entry, ts uint64, from, to int) (visible []uint64, n int) {
	deleted := seg.Deletes != nil && seg.Deletes.MinTS <= ts
	if !deleted && seg.MaxTS <= ts {
		return nil, to - from
	}
	start := from &^ (deletePageRows - 1)
	size := (to-start+deletePageRows-1)/deletePageRows*deletePageBits + 1 // The shift below reads one more word.
	s.words = slices.Grow(s.words[:0], size)[:size]
	hidden := s.words
	if clear(hidden); deleted {
		seg.Deletes.bitmap(ts, start, to, hidden)
	}
	if seg.MaxTS > ts {
		first := sort.Search(len(seg.Commits), func(i int) bool { return int(seg.Commits[i].Row) > from }) - 1
		for i := first; i < len(seg.Commits) && int(seg.Commits[i].Row) < to; i++ {
			lo, hi := max(int(seg.Commits[i].Row), from), min(seg.runEnd(i), to)
			for k := (lo - start) >> 6; seg.Commits[i].TS > ts && start+k<<6 < hi; k++ {
				hidden[k] |= wordMask(start+k<<6, lo, hi)
			}
		}
	}
	visible, hidden = hidden[:(to-from+63)/64], hidden[(from-start)>>6:]
	for k := range visible {
		visible[k] = ^(hidden[k]>>(from&63) | hidden[k+1]<<(64-from&63)) & wordMask(k<<6, 0, to-from)
		n += bits.OnesCount64(visible[k])
	}
	if n == to-from {
		return nil, n
	}
	return visible, n
}
