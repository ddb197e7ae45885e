package exchange

import (
	"math"
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/base/keyrange"
	"skein/internal/base/threshold"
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
	v := b.Cols[d.key]
	d.words = vec.Resize(d.words, b.Rows())
	hashing.LoadWords(d.words, v, b.Sel)
	before := len(parts)
	parts = slices.Grow(parts, len(d.words))[:before+len(d.words)]
	added := parts[before:]
	done := d.divideRuns(added)
	for i, word := range d.words[done:] {
		added[done+i] = d.ranges.Owners[d.rangeOf(int64(word))]
	}
	for i := 0; v.Valid != nil && i < len(added); i++ {
		if v.IsNull(vec.RowAt(b.Sel, i)) {
			added[i] = d.ranges.Owners[0]
		}
	}
	return parts
}

// divideRuns finds the partitions of the first keys, for as long as they come in long runs within one range. Such a key
// takes one comparison. It returns how many keys it has placed.
func (d *mapDivider) divideRuns(parts []int32) (done int) {
	words, bounds := d.words[:len(parts)], d.ranges.Bounds
	for runs := 0; done < len(words) && runs <= 1+done/threshold.LongRunRows.Int(); runs++ {
		at := d.rangeOf(int64(words[done]))
		first, last := int64(math.MinInt64), int64(math.MaxInt64)
		if at > 0 {
			first = bounds[at-1]
		}
		if at < len(bounds) {
			last = bounds[at] - 1
		}
		for owner, span := d.ranges.Owners[at], uint64(last-first); done < len(words) && words[done]-uint64(first) <= span; done++ {
			parts[done] = owner
		}
	}
	return done
}

// rangeOf returns the number of the range that has a key.
func (d *mapDivider) rangeOf(key int64) int {
	bounds, cell := d.ranges.Bounds, uint64(key-d.low)>>d.shift
	switch {
	case key < d.low:
		return 0
	case cell >= uint64(len(d.cells)):
		return len(bounds)
	}
	if at := int(d.cells[cell]); at == len(bounds) || key < bounds[at] {
		return at
	}
	return bounds.Find(key)
}
