package manifest

import (
	"iter"
	"slices"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
)

// RowSet is a compressed set of RowIDs. A large DELETE takes about one bit per row
// of the tablet. The zero value is empty.
type RowSet = roaring64.Bitmap

// NewRowSet returns the set of the ids.
func NewRowSet(ids []uint64) (set RowSet) {
	AddRows(&set, ids)
	return set
}

// longRun is the length from which consecutive ids are added to a set as one range.
const longRun = 1024

// AddRows adds ids in any order to a set. It is faster than AddMany if they have long runs.
func AddRows(set *RowSet, ids []uint64) {
	added := 0
	for at := 0; at+longRun <= len(ids); {
		first, n := ids[at], 0
		if ids[at+longRun-1] == first+longRun-1 {
			n = Consecutive(ids[at:])
		}
		if n >= longRun && first+uint64(n) > first {
			set.AddMany(ids[added:at])
			set.AddRange(first, first+uint64(n))
			added = at + n
		}
		at += max(n, longRun)
	}
	set.AddMany(ids[added:])
}

// Consecutive returns how many ids at the start of a list are consecutive.
func Consecutive(ids []uint64) int {
	for i, id := range ids {
		if id != ids[0]+uint64(i) {
			return i
		}
	}
	return len(ids)
}

// RowChunks yields the ids in ascending chunks of size ids, the last one shorter.
// The slice is reused.
func RowChunks(set *RowSet, size uint64) iter.Seq[[]uint64] {
	return func(yield func([]uint64) bool) {
		chunk := make([]uint64, min(size, set.GetCardinality()))
		for ids := set.ManyIterator(); ; {
			if n := ids.NextMany(chunk); n == 0 || !yield(chunk[:n]) {
				return
			}
		}
	}
}

// RowsBelow returns the ids below a bound.
func RowsBelow(set *RowSet, bound uint64) (below RowSet) {
	for ids := range RowChunks(set, 1<<16) {
		n, _ := slices.BinarySearch(ids, bound)
		if below.AddMany(ids[:n]); n < len(ids) {
			break
		}
	}
	return below
}

// WholeSegments returns the indexes of the large segments without deleted rows of which a set has every row,
// and the rest of the set. That may be the set itself.
func WholeSegments(segments []*Entry, set *RowSet) (whole []int, rest *RowSet) {
	if set.GetCardinality() < longRun {
		return nil, set
	}
	var covered RowSet
	for i, s := range segments {
		if s.Meta.Rows < longRun || s.RowIDs != nil || s.LiveRows() < s.Meta.Rows {
			continue
		}
		if first, last := s.FirstRow, s.LastRow(); set.Contains(first) && set.Contains(last) && set.Rank(last)-set.Rank(first) == last-first {
			whole = append(whole, i)
			covered.AddRange(first, last+1)
		}
	}
	if whole == nil {
		return nil, set
	}
	return whole, roaring64.AndNot(set, &covered)
}
