package rowid

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/RoaringBitmap/roaring/v2/roaring64"
)

// Set is a compressed set of RowIDs. A large DELETE takes about one bit per row
// of the tablet. The zero value is empty.
type Set = roaring64.Bitmap

// NewSet returns the set of the ids.
func NewSet(ids []uint64) (set Set) {
	Add(&set, ids)
	return set
}

// Add adds ids in any order to a set. It is faster than AddMany if neighbours have close ids.
func Add(set *Set, ids []uint64) {
	c := CollectorOf(*set)
	c.Add(ids)
	*set = *c.Set()
}

// Chunks yields the ids in ascending chunks of size ids, the last one shorter.
// The slice is reused.
func Chunks(set *Set, size uint64) iter.Seq[[]uint64] {
	return func(yield func([]uint64) bool) {
		chunk := make([]uint64, min(size, set.GetCardinality()))
		for ids := set.ManyIterator(); ; {
			if n := ids.NextMany(chunk); n == 0 || !yield(chunk[:n]) {
				return
			}
		}
	}
}

// Below returns the ids below a bound.
func Below(set *Set, bound uint64) (below Set) {
	if set.IsEmpty() || set.Maximum() < bound {
		return *set.Clone()
	}
	for ids := range Chunks(set, 1<<16) {
		n, _ := slices.BinarySearch(ids, bound)
		if below.AddMany(ids[:n]); n < len(ids) {
			break
		}
	}
	return below
}

// Window returns which of the n ids from first on a set has. Bit 0 of the first word stands for first.
func Window(set *Set, first uint64, n int) []uint64 {
	var span Set
	span.AddRange(first, first+uint64(n))
	skipped := int(first % blockIDs)
	aligned := make([]uint64, (skipped+n+63)/64)
	// roaring exposes the 32-bit bitmaps of a set only in its serialized form.
	encoded, _ := roaring64.And(&span, set).ToBytes() // Writing to memory cannot fail.
	for r := bytes.NewBuffer(encoded[8:]); r.Len() > 0; {
		high, low := uint64(binary.LittleEndian.Uint32(r.Next(4)))<<32, roaring.New()
		_, _ = low.ReadFrom(r) // The bytes were just written by roaring, so reading cannot fail.
		for k, word := range roaring.AddOffset64(low, int64(high-(first-uint64(skipped)))).ToDense() {
			aligned[k] |= word
		}
	}
	words, shift := aligned[skipped/64:], skipped%64
	for k := range words {
		words[k] >>= shift
		if k+1 < len(words) {
			words[k] |= words[k+1] << (64 - shift)
		}
	}
	return words[:(n+63)/64]
}
