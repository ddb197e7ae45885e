package storage

import (
	"iter"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
)

// rowSet is a compressed set of RowIDs. A large DELETE takes about one bit per row
// of the tablet. The zero value is empty.
type rowSet = roaring64.Bitmap

func rowSetOf(ids []uint64) (set rowSet) {
	set.AddMany(ids)
	return set
}

// rowChunks yields the ids in ascending chunks of size ids, the last one shorter.
// The slice is reused.
func rowChunks(set *rowSet, size uint64) iter.Seq[[]uint64] {
	return func(yield func([]uint64) bool) {
		chunk := make([]uint64, min(size, set.GetCardinality()))
		for ids := set.ManyIterator(); ; {
			if n := ids.NextMany(chunk); n == 0 || !yield(chunk[:n]) {
				return
			}
		}
	}
}
