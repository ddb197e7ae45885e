package operator

import (
	"iter"
	"math"
	"math/bits"
	"slices"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/hashing"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/planner"
)

// DynamicFilter holds the values of one join key on the build side. It accepts all rows
// until Publish is called. Afterwards it may have false positives, but no false
// negatives.
type DynamicFilter struct {
	ready atomic.Pointer[keySet]
	// MayMatchNull marks the filter of a key for which NULL equals NULL. It must stay unpublished if the build side has
	// a NULL. Scans and producers do not get it, because they drop NULLs even then.
	MayMatchNull bool
}

// HasFilters reports whether keys of a type can have a DynamicFilter. Only those with
// planner.HasKeySets are sent to other fragments.
func HasFilters(dt arrow.DataType) bool {
	switch dt.ID() {
	case arrow.STRING, arrow.BINARY, arrow.FIXED_SIZE_BINARY, arrow.DECIMAL128:
		return true
	}
	return planner.HasKeySets(dt) || coltype.IsPacked(dt)
}

// Publish sets the filter to the non-NULL values of a column. If they are too many or
// acct has no memory for them, the filter keeps accepting all rows.
func (f *DynamicFilter) Publish(keys *rowstore.Column, acct *mem.Account) {
	if planner.HasKeySets(keys.Type()) {
		f.ready.Store(newKeySet(keys, exactSpan(uint64(keys.Len())), acct))
	} else {
		f.ready.Store(newHashedSet(keys, acct))
	}
}

// PublishClustered is Publish for integers in dense stretches, such as the key ranges of one worker. Rows with such keys touch
// only those stretches of a bitmap, so it may be much sparser.
func (f *DynamicFilter) PublishClustered(keys *rowstore.Column, acct *mem.Account) {
	f.ready.Store(newKeySet(keys, sparseSpan(uint64(keys.Len())), acct))
}

// PublishBitmap is Publish for integers of which the caller has a bitmap. Its bit i stands for low+i.
func (f *DynamicFilter) PublishBitmap(keys *rowstore.Column, low int64, words []uint64, acct *mem.Account) {
	for len(words) > 0 && words[len(words)-1] == 0 {
		words = words[:len(words)-1]
	}
	if len(words) == 0 || 64*len(words) > threshold.LargestFilterSpan.Int() {
		f.Publish(keys, acct)
		return
	}
	high := low + int64(64*len(words)-1-bits.LeadingZeros64(words[len(words)-1]))
	s := newExactSet(low, high, acct)
	if s == nil {
		return
	}
	shift, carry := uint64(low)&63, uint64(0)
	for i, word := range words {
		s.words[i], carry = word<<shift|carry, word>>(64-shift)
	}
	s.words[len(s.words)-1] |= carry
	s.bounds, s.count = &[2]int64{low, high}, uint64(keys.Len())
	f.ready.Store(s)
}

// PublishRange sets the filter to the integers from low to high. It is not sent to other fragments.
func (f *DynamicFilter) PublishRange(low, high int64) {
	f.ready.Store(&keySet{bounds: &[2]int64{low, high}, whole: true})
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
	// keys are the keys of a Bloom filter, if known. They share the memory of the join's build side.
	keys *columnar.Vector
	// directory has those keys by range, or is nil.
	directory *keyDirectory
	// hashed says that the set has the hashes of keys that are not integers.
	hashed bool
	// whole says that the set has all keys within bounds, and no words.
	whole bool
	// encodedKeys has the key encodings of a hashed set, if its keys are few and short.
	encodedKeys [][]byte
}

// The bits per key that an exact set may have.
const (
	filterExactFactor  = 64
	filterSparseFactor = 512  // if it is filled in order
	filterCachedFactor = 2048 // while it fits the processor's cache
)

// newKeySet makes a set of the non-null values of a stored column, or nil when
// there is no memory for one. It is exact if they lie less than span apart.
func newKeySet(col *rowstore.Column, span uint64, acct *mem.Account) *keySet {
	if col.Len() > threshold.FilterKeys.Int() {
		return nil
	}
	v := &columnar.Vector{Type: col.Type(), Len: col.Len(), Data: col.Fixed(), Valid: col.Valid()}
	low, high, _ := col.IntegerRange()
	var s *keySet
	n := uint64(col.Len())
	if uint64(high)-uint64(low) < span {
		s = newExactSet(low, high, acct)
	} else if s = newBloomSet(bloomWords(n), acct); s != nil {
		s.keys, s.directory = v, newKeyDirectory(v, low, high, acct)
	}
	if s == nil {
		return nil
	}
	s.bounds, s.count = &[2]int64{low, high}, n
	for keys := range integersOf(v) {
		for _, k := range keys {
			s.add(k)
		}
	}
	return s
}

// integersOf yields the values of a flat vector that are not NULL, in pieces.
func integersOf(v *columnar.Vector) iter.Seq[[]uint64] {
	return func(yield func([]uint64) bool) {
		buffer, width := make([]uint64, min(v.Len, 1<<10)), columnar.Width(v.Type)
		for from := 0; from < v.Len; from += len(buffer) {
			keys := buffer[:min(len(buffer), v.Len-from)]
			hashing.LoadWords(keys, &columnar.Vector{Type: v.Type, Len: len(keys), Data: v.Data[from*width:]}, nil)
			if n := 0; v.Valid != nil {
				for i, k := range keys {
					keys[n] = k
					n += kernel.BoolToInt(!v.IsNull(from + i))
				}
				keys = keys[:n]
			}
			if !yield(keys) {
				return
			}
		}
	}
}

// newHashedSet is newKeySet for keys that are not integers. A cheap hash of a part of each key
// spares most rows the join's own hash and comparison.
func newHashedSet(col *rowstore.Column, acct *mem.Account) *keySet {
	if col.Len() > threshold.HashedFilterKeys.Int() {
		return nil
	}
	s := newBloomSet(bloomWords(4*uint64(col.Len())), acct)
	if s == nil {
		return nil
	}
	s.hashed = true
	size := col.RangeBytes(0, col.Len())
	few := col.Len() <= threshold.SoughtKeys.Int() && size <= maxEncodedKeyBytes && acct.Reserve(int64(2*size+64*col.Len())) == nil
	var scratch filterScratch
	v := &columnar.Vector{Type: col.Type()}
	for lo, hi := 0, 0; lo < col.Len(); lo = hi {
		hi = rowstore.BatchEnd([]*rowstore.Column{col}, lo, col.Len())
		col.View(lo, hi, v)
		for _, hash := range scratch.hash(v, nil, hi-lo) { // The hash of NULL does no harm.
			s.add(hash)
		}
		for row := 0; few && row < v.Len; row++ {
			s.encodedKeys = append(s.encodedKeys, catalog.AppendKey(nil, []*columnar.Vector{v}, row))
		}
	}
	return s
}

// maxEncodedKeyBytes bounds the keys that a scan compares with its zone maps.
const maxEncodedKeyBytes = 64 << 10

// encodedKeys returns the key encodings of all keys that the filter accepts, or nil.
func (f *DynamicFilter) encodedKeys() [][]byte {
	if s := f.ready.Load(); s != nil {
		return s.encodedKeys
	}
	return nil
}

// filterScratch is the memory in which one goroutine applies filters.
type filterScratch struct {
	hasher hashing.PartitionHasher
	values []uint64 // the selected keys
	window []uint64 // a bitmap of the keys in their range
}

func (s *filterScratch) hash(v *columnar.Vector, sel []int32, n int) []uint64 {
	if s.hasher.Keys == nil {
		s.hasher = hashing.PartitionHasher{Keys: []int{0}, Sampled: true}
	}
	return s.hasher.Hash(&columnar.Batch{Cols: []*columnar.Vector{v}, Len: n, Sel: sel})
}

// exactSpan is how far the least and the greatest of n keys may lie apart for an
// exact set.
func exactSpan(n uint64) uint64 {
	return max(uint64(threshold.ExactFilterSpan.Int()), min(n*filterCachedFactor, uint64(threshold.CachedFilterSpan.Int())),
		min(n*filterExactFactor, uint64(threshold.LargestFilterSpan.Int())))
}

// sparseSpan is exactSpan for keys that fill a bitmap in order, or in a few stretches.
func sparseSpan(n uint64) uint64 {
	return max(exactSpan(n), min(n*filterSparseFactor, uint64(threshold.LargestFilterSpan.Int())))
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
func (s *keySet) choose(out []int32, v *columnar.Vector, sel []int32, n int, scratch *filterScratch) int {
	switch {
	case s.hashed:
		hashes := vec.BytesAs[int64](columnar.Bytes(scratch.hash(v, sel, n)))
		return simd.KeepParallelMembers(out, vec.Rows(sel, n), hashes, &simd.Set{Words: s.words, Bloom: true})
	case columnar.Width(v.Type) == 2:
		return chooseKeys[int16](s, out, v, sel, n, scratch)
	case columnar.Width(v.Type) == 4:
		return chooseKeys[int32](s, out, v, sel, n, scratch)
	}
	return chooseKeys[int64](s, out, v, sel, n, scratch)
}

func chooseKeys[T simd.Integer](s *keySet, out []int32, v *columnar.Vector, sel []int32, n int, scratch *filterScratch) int {
	keys, rows := columnar.Values[T](v), vec.Rows(sel, n)
	switch {
	case len(rows) == 0:
		return 0
	case v.Const:
		one := columnar.Vector{Data: v.Data, Valid: v.Valid}
		return chooseKeys[T](s, make([]int32, 1), &one, nil, 1, scratch) * copy(out, rows)
	case sel != nil:
		scratch.values = vec.Resize(scratch.values, len(sel))
		selected := vec.BytesAs[T](columnar.Bytes(scratch.values))[:len(sel)]
		for i, row := range sel {
			selected[i] = keys[row]
		}
		keys = selected
	}
	if keys = keys[:len(rows)]; s.whole {
		return len(kernel.DropNulls(v.Valid, chooseRange(out, rows, keys, *s.bounds), 0))
	}
	set := simd.Set{Words: s.words, Low: int64(s.low), Bloom: s.span == 0}
	if most := uint64(threshold.FilterWindowSpan.Int() * len(keys)); s.directory != nil && uint64(keys[len(keys)-1])-uint64(keys[0])+most <= 2*most {
		if low, high := simd.MinMax(keys); uint64(high)-uint64(low) <= most && s.directory.narrow(int64(low), int64(high)) {
			if words := s.directory.bitmap(&scratch.window, int64(low), int64(high), 8+len(keys)); words != nil {
				set = simd.Set{Words: words, Low: int64(low)}
			}
		}
	}
	if sel == nil && !set.Bloom && !simd.FastMembers() {
		return simd.SelectMembers(out, keys, v.Valid, set.Low, set.Words)
	}
	return len(kernel.DropNulls(v.Valid, out[:simd.KeepParallelMembers(out, rows, keys, &set)], 0))
}

// chooseRange writes to out the rows whose keys are within bounds. out may be rows.
func chooseRange[T simd.Integer](out, rows []int32, keys []T, bounds [2]int64) []int32 {
	if low, high := simd.MinMax(keys); int64(low) >= bounds[0] && int64(high) <= bounds[1] {
		return out[:copy(out, rows)]
	}
	n, span := 0, uint64(bounds[1])-uint64(bounds[0])
	for i, key := range keys {
		out[n] = rows[i]
		n += kernel.BoolToInt(uint64(key)-uint64(bounds[0]) <= span)
	}
	return out[:n]
}

// blockFilterWords is the most words of a bitmap that are searched to spare reading a block.
const blockFilterWords = 1 << 10

// mayHold reports whether the filter may accept a key in [low, high].
func (f *DynamicFilter) mayHold(low, high int64) bool {
	s := f.ready.Load()
	if s == nil {
		return true
	}
	if s.bounds != nil && (high < s.bounds[0] || low > s.bounds[1]) {
		return false
	}
	if s.directory != nil && s.directory.narrow(low, high) {
		return s.directory.holds(low, high)
	}
	first, last := int64(s.low), int64(s.low+s.span-1)
	if s.span == 0 || last < first {
		return true
	}
	if high < first || low > last {
		return false
	}
	from, to := uint64(max(low, first)-first), uint64(min(high, last)-first)
	head, tail := s.words[from>>6]>>(from&63)<<(from&63), uint64(math.MaxUint64)>>(63-to&63)
	if from>>6 == to>>6 {
		return head&tail != 0
	}
	inner := s.words[from>>6+1 : to>>6]
	return head|s.words[to>>6]&tail != 0 || len(inner) > blockFilterWords || slices.ContainsFunc(inner, func(w uint64) bool { return w != 0 })
}
