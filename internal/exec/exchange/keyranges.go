package exchange

import (
	"math/bits"

	"skein/columnar"
	"skein/internal/base/keyrange"
	"skein/internal/exec/hashing"
	"skein/internal/exec/vec"
)

// cellsPerRange sizes the directory of a mapDivider, so that few of its cells have a bound inside.
const cellsPerRange = 16

// mapDivider routes rows by ranges of one integer key.
type mapDivider struct {
	ranges *keyrange.Map
	key    int
	// cells spare most keys a binary search. They divide the keys from low on into equal parts of 1<<shift, and each
	// has the number of the range in which it begins.
	cells []int32
	low   int64
	shift uint
	words []uint64
}

func newMapDivider(by Partitioning) *mapDivider {
	d := &mapDivider{ranges: by.Ranges, key: by.Keys[0]}
	if bounds := by.Ranges.Bounds; len(bounds) > 0 {
		span := uint64(bounds[len(bounds)-1] - bounds[0])
		d.low, d.shift = bounds[0], uint(bits.Len64(span/uint64(cellsPerRange*len(bounds))))
		d.cells = make([]int32, span>>d.shift+1)
		for i := range d.cells {
			d.cells[i] = int32(bounds.Find(d.low + int64(i)<<d.shift))
		}
	}
	return d
}

func (d *mapDivider) divide(b *columnar.Batch, parts []int32) []int32 {
	v, bounds := b.Cols[d.key], d.ranges.Bounds
	d.words = vec.Resize(d.words, b.Rows())
	hashing.LoadWords(d.words, v, b.Sel)
	for i, word := range d.words {
		key, at := int64(word), len(bounds)
		if key < d.low || v.Valid != nil && v.IsNull(vec.RowAt(b.Sel, i)) {
			at = 0
		} else if cell := uint64(key-d.low) >> d.shift; cell < uint64(len(d.cells)) {
			if at = int(d.cells[cell]); at < len(bounds) && key >= bounds[at] {
				at = bounds.Find(key)
			}
		}
		parts = append(parts, d.ranges.Owners[at])
	}
	return parts
}
