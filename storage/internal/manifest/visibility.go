package manifest

import (
	"math"
	"math/bits"
	"sort"

	"skein/storage/internal/segment"
)

// VisibleRows returns the number of rows that a reader at ts sees. AllDeleted(ts)
// must be false.
func (s *Entry) VisibleRows(ts uint64) int {
	if s.MaxTS <= ts {
		return s.Meta.Rows - s.Deletes.CountAt(ts, 0, s.Meta.Rows)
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

// Selector computes selection vectors of visible rows. It reuses its memory, so each
// goroutine needs its own. The zero value is ready to use.
type Selector struct {
	dead []uint64 // scratch: bitmap of the deleted rows
}

// Visible returns the rows in [from, to) that a reader at ts sees, relative to from.
// If all is true, sel may be nil.
func (s *Selector) Visible(seg *Entry, ts uint64, from, to int) (sel []int32, all bool) {
	start := from &^ (deletePageRows - 1) // of the bitmap
	dead := false
	if d := seg.Deletes; d != nil && d.MinTS <= ts {
		need := (to - start + deletePageRows - 1) / deletePageRows * deletePageBits
		if cap(s.dead) < need {
			s.dead = make([]uint64, need)
		}
		s.dead = s.dead[:need]
		dead = d.bitmap(ts, start, to, s.dead)
	}
	if seg.MaxTS <= ts {
		if !dead {
			return nil, true
		}
		return appendLive(make([]int32, 0, to-from), s.dead, start, from, to, from), false
	}
	if !dead {
		s.dead = nil
	}
	sel = make([]int32, 0, to-from)
	first := sort.Search(len(seg.Commits), func(i int) bool { return int(seg.Commits[i].Row) > from }) - 1
	for i := first; i < len(seg.Commits) && int(seg.Commits[i].Row) < to; i++ {
		if seg.Commits[i].TS > ts {
			continue
		}
		sel = appendLive(sel, s.dead, start, max(int(seg.Commits[i].Row), from), min(seg.runEnd(i), to), from)
	}
	return sel, len(sel) == to-from
}

// positions has each row of a block at its own index.
var positions = func() (rows [segment.BlockRows]int32) {
	for i := range rows {
		rows[i] = int32(i)
	}
	return rows
}()

// appendLive appends the rows of [lo, hi), relative to from, that are not set
// in a bitmap that starts at row start; nil has none set.
func appendLive(sel []int32, dead []uint64, start, lo, hi, from int) []int32 {
	if dead == nil {
		for row := lo; row < hi; row++ {
			sel = append(sel, int32(row-from))
		}
		return sel
	}
	for k := (lo - start) >> 6; start+k<<6 < hi; k++ {
		base := start + k<<6
		live := ^dead[k] & wordMask(base, lo, hi)
		if at := base - from; live == math.MaxUint64 && at+64 <= len(positions) {
			sel = append(sel, positions[at:at+64]...)
			continue
		}
		for ; live != 0; live &= live - 1 {
			sel = append(sel, int32(base+bits.TrailingZeros64(live)-from))
		}
	}
	return sel
}
