package operator

import (
	"math"
	"math/bits"
	"slices"
	"sync/atomic"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
)

// DynamicFilter holds the values of one join key on the build side. It accepts all rows
// until Publish is called. Afterwards it may have false positives, but no false
// negatives.
type DynamicFilter struct {
	ready atomic.Pointer[keySet]
}

// Publish sets the filter to the non-NULL values of a column. If they are too many or
// acct has no memory for them, the filter keeps accepting all rows.
func (f *DynamicFilter) Publish(keys *rowstore.Column, acct *mem.Account) {
	if set := newKeySet(keys, acct); set != nil {
		f.ready.Store(set)
	}
}

// keySet is a set of integers: exact, as a bitmap over [low, low+span), or a
// Bloom filter whose keys each have their bits in one word.
type keySet struct {
	low   uint64
	span  uint64 // 0 for a Bloom filter
	words []uint64
	shift uint // of a Bloom filter: takes a hash to a word
	// bounds are the least and the greatest key, if they are known.
	bounds *[2]int64
	count  uint64 // about how many keys were added
	// keys are those of a Bloom filter, if they are known. They lie in the join's build side.
	keys *columnar.Vector
}

// The bits per key that an exact set may have.
const (
	filterExactFactor  = 64
	filterCachedFactor = 512 // while it fits the processor's cache
)

// newKeySet makes a set of the non-null values of a stored column, or nil when
// there is no memory for one.
func newKeySet(col *rowstore.Column, acct *mem.Account) *keySet {
	if col.Len() > threshold.FilterKeys.Int() {
		return nil
	}
	v := &columnar.Vector{Type: col.Type(), Len: col.Len(), Data: col.Fixed(), Valid: col.Valid()}
	keys, err := mem.Grow[uint64](acct, nil, col.Len())
	if err != nil {
		return nil
	}
	defer mem.Free(acct, keys)
	keys = keys[:col.Len()]
	hashing.LoadWords(keys, v, nil)
	low, high := int64(math.MaxInt64), int64(math.MinInt64)
	for i, k := range keys {
		if col.Valid() == nil || !col.IsNull(i) {
			low, high = min(low, int64(k)), max(high, int64(k))
		}
	}
	if low > high { // there are none
		low, high = 0, 0
	}
	var s *keySet
	switch n := uint64(len(keys)); {
	case uint64(high)-uint64(low) < exactSpan(n):
		s = newExactSet(low, high, acct)
	default:
		s = newBloomSet(bloomWords(n), acct)
	}
	if s == nil {
		return nil
	}
	if s.bounds, s.count = &[2]int64{low, high}, uint64(len(keys)); s.span == 0 {
		s.keys = v
	}
	for i, k := range keys {
		if col.Valid() == nil || !col.IsNull(i) {
			s.add(k)
		}
	}
	return s
}

// exactSpan is how far the least and the greatest of n keys may lie apart for an
// exact set.
func exactSpan(n uint64) uint64 {
	return max(uint64(threshold.ExactFilterSpan.Int()), min(n*filterCachedFactor, uint64(threshold.CachedFilterSpan.Int())),
		min(n*filterExactFactor, uint64(threshold.LargestFilterSpan.Int())))
}

// newExactSet makes an empty set for the keys from low to high, nil if there is no
// memory for it. Words of all sets begin at multiples of 64, so that sets can be
// united word by word.
func newExactSet(low, high int64, acct *mem.Account) *keySet {
	s := &keySet{low: uint64(low) &^ 63}
	size := (uint64(high)-s.low)/64 + 1
	s.span = size * 64
	return s.withWords(size, acct)
}

// bloomWords is the size of a Bloom filter for n keys.
func bloomWords(n uint64) uint64 {
	size := uint64(1)
	for size*64 < n*uint64(threshold.BloomBitsPerKey.Int()) {
		size *= 2
	}
	return size
}

// newBloomSet makes an empty Bloom filter of size words, a power of two.
func newBloomSet(size uint64, acct *mem.Account) *keySet {
	s := &keySet{shift: bloomShift(size)}
	return s.withWords(size, acct)
}

func bloomShift(size uint64) uint { return 64 - uint(bits.TrailingZeros64(size)) }

func (s *keySet) withWords(size uint64, acct *mem.Account) *keySet {
	words, err := mem.Grow[uint64](acct, nil, int(size))
	if err != nil {
		return nil
	}
	s.words = words[:size]
	return s
}

func (s *keySet) add(k uint64) {
	if s.span > 0 {
		at := k - s.low
		s.words[at>>6] |= 1 << (at & 63)
		return
	}
	word, bits := simd.BloomPlace(k, s.shift)
	s.words[word] |= bits
}

// choose writes to out the selected rows of v whose key may be in the set, and returns
// their number. out may be sel.
func (s *keySet) choose(out []int32, v *columnar.Vector, sel []int32, n int) int {
	switch columnar.Width(v.Type) {
	case 2:
		return chooseKeys[int16](s, out, v, sel, n)
	case 4:
		return chooseKeys[int32](s, out, v, sel, n)
	}
	return chooseKeys[int64](s, out, v, sel, n)
}

func chooseKeys[T simd.Integer](s *keySet, out []int32, v *columnar.Vector, sel []int32, n int) int {
	keys, rows, k := columnar.Values[T](v), vec.Rows(sel, n), 0
	set := simd.Set{Words: s.words, Low: int64(s.low), Bloom: s.span == 0}
	switch {
	case v.Const:
		one := columnar.Vector{Data: v.Data, Valid: v.Valid}
		return chooseKeys[T](s, make([]int32, 1), &one, nil, 1) * copy(out, rows)
	case sel != nil:
		k = simd.KeepMembers(out, rows, keys, &set)
	case set.Bloom || simd.FastMembers():
		k = simd.KeepParallelMembers(out, rows, keys, &set)
	default:
		return simd.SelectMembers(out, keys[:n], v.Valid, set.Low, set.Words)
	}
	return len(kernel.DropNulls(v.Valid, out[:k], 0))
}

// mayHold reports whether the filter may accept a key in [low, high].
func (f *DynamicFilter) mayHold(low, high int64) bool {
	s := f.ready.Load()
	if s == nil {
		return true
	}
	if s.bounds != nil && (high < s.bounds[0] || low > s.bounds[1]) {
		return false
	}
	first, last := int64(s.low), int64(s.low+s.span-1)
	if s.span == 0 || last < first {
		return true
	}
	if high < first || low > last {
		return false
	}
	words := s.words[uint64(max(low, first)-first)>>6 : uint64(min(high, last)-first)>>6+1]
	return len(words) > 256 || slices.ContainsFunc(words, func(w uint64) bool { return w != 0 })
}
