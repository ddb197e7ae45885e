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
	set.AddMany(ids)
	return set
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
