package hashing

import (
	"hash/maphash"
	"math"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/coltype"
	"skein/internal/exec/vec"
)

// hashMul is 2^64 divided by the golden ratio, the usual odd multiplier.
const hashMul = 0x9E3779B97F4A7C15

// Mix64 hashes one word with a seed.
func Mix64(x, seed uint64) uint64 {
	hi, lo := bits.Mul64(x^seed, hashMul)
	return hi ^ lo
}

// Seed randomizes a hash table, so that no input can be crafted to collide.
type Seed struct {
	word  uint64
	bytes maphash.Seed
}

// NewSeed returns a random seed.
func NewSeed() Seed {
	seed := maphash.MakeSeed()
	return Seed{word: maphash.Comparable(seed, uint64(1)) | 1, bytes: seed}
}

// normalFloat64 gives equal floats equal bits: -0 equals 0, and all NaNs are
// one value.
func normalFloat64(f float64) uint64 {
	switch {
	case f == 0:
		return 0
	case f != f:
		return math.Float64bits(math.NaN())
	}
	return math.Float64bits(f)
}

// PartitionHasher computes the hash that assigns rows to partitions. The hash depends
// only on the key values, not on the process or on the width of integers and decimals.
type PartitionHasher struct {
	Keys    []int // ordinals of the key columns
	hashes  []uint64
	words   []uint64
	dict    []uint64
	encoded vec.KeyColumn
}

// Constants of the partition hash. They are part of the wire contract between
// the nodes of one query.
const (
	NullHash      = 0x6C62272E07BB0142 // stands for a null key column
	PartitionSeed = 0xA0761D6478BD642F
)

// Hash returns one hash per selected row of the batch, valid until the next
// call.
func (h *PartitionHasher) Hash(b *columnar.Batch) []uint64 {
	n := b.Rows()
	if cap(h.hashes) < n {
		h.hashes = make([]uint64, n)
	}
	h.hashes = h.hashes[:n]
	clear(h.hashes)
	for _, k := range h.Keys {
		h.column(h.encoded.Of(b.Cols[k], b.Sel, n), b.Sel)
	}
	return h.hashes
}

// HashGrains is like Hash, but ignores the low grain bits of a single integer key.
func (h *PartitionHasher) HashGrains(b *columnar.Batch, grain uint) []uint64 {
	if grain == 0 {
		return h.Hash(b)
	}
	words := h.Grains(b, grain)
	for i, word := range words {
		words[i] = Mix64(word, PartitionSeed)
	}
	return words
}

// Grains returns the single integer key of every selected row without its low bits. The
// result is valid until the next call.
func (h *PartitionHasher) Grains(b *columnar.Batch, bits uint) []uint64 {
	v := b.Cols[h.Keys[0]]
	h.words = vec.Resize(h.words, b.Rows())
	LoadWords(h.words, v, b.Sel)
	for i, x := range h.words {
		h.words[i] = x >> bits
	}
	if v.Valid != nil {
		for i := range h.words {
			if v.IsNull(vec.RowAt(b.Sel, i)) {
				h.words[i] = NullHash
			}
		}
	}
	return h.words
}

func (h *PartitionHasher) column(v *columnar.Vector, sel []int32) {
	n := len(h.hashes)
	if cap(h.words) < n {
		h.words = make([]uint64, n)
	}
	words := h.words[:n]
	switch coltype.LayoutOf(v.Type) {
	case coltype.Interval:
		hashWideColumn(words, v, sel, func(x arrow.MonthDayNanoInterval) uint64 { return hashWide(coltype.IntervalKey(x)) })
	case coltype.Int128:
		hashWideColumn(words, v, sel, func(x vec.Word128) uint64 { return hashWide(int64(x[1]), x[0]) })
	case coltype.FixedBytes:
		hashWideColumn(words, v, sel, func(x vec.Word128) uint64 { return x[0] ^ Mix64(x[1], NullHash) })
	case coltype.Bytes:
		h.bytes(words, v, sel)
	default:
		LoadWords(words, v, sel)
	}
	if v.Valid != nil {
		for i := range words {
			if v.IsNull(vec.RowAt(sel, i)) {
				words[i] = NullHash
			}
		}
	}
	for i, x := range words {
		h.hashes[i] = Mix64(bits.RotateLeft64(h.hashes[i], 23)^x, PartitionSeed)
	}
}

// hashWide gives a 128-bit integer that fits an int64 the hash of that int64.
func hashWide(hi int64, lo uint64) uint64 {
	if hi == int64(lo)>>63 {
		return lo
	}
	return lo ^ Mix64(uint64(hi), NullHash)
}

// hashWideColumn hashes 16-byte values; those of null rows are unspecified.
func hashWideColumn[T any](words []uint64, v *columnar.Vector, sel []int32, hash func(T) uint64) {
	vals := columnar.Values[T](v)
	for i := range words {
		row := vec.RowAt(sel, i)
		if v.Const {
			row = 0
		}
		words[i] = hash(vals[row])
	}
}

func (h *PartitionHasher) bytes(words []uint64, v *columnar.Vector, sel []int32) {
	if v.Dict == nil {
		for i := range words {
			if row := vec.RowAt(sel, i); !v.IsNull(row) {
				words[i] = xxhash.Sum64(v.BytesAt(row))
			}
		}
		return
	}
	h.dict = h.dict[:0]
	for i := 0; i < v.Dict.Len; i++ {
		h.dict = append(h.dict, xxhash.Sum64(v.Dict.BytesAt(i)))
	}
	for i := range words {
		row := vec.RowAt(sel, i)
		if v.IsNull(row) {
			continue
		}
		if v.Const {
			row = 0
		}
		words[i] = h.dict[v.Codes[row]]
	}
}

// LoadWords writes one word per selected row of a column of at most 8 bytes a
// value, equal for equal values: integers are sign-extended, floats normalised.
// The words of null rows are unspecified.
func LoadWords(dst []uint64, v *columnar.Vector, sel []int32) {
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bool:
		loadIntegers[uint8](dst, v, sel)
	case coltype.Int16:
		loadIntegers[int16](dst, v, sel)
	case coltype.Int32:
		loadIntegers[int32](dst, v, sel)
	case coltype.Float32:
		loadFloats[float32](dst, v, sel)
	case coltype.Float64:
		loadFloats[float64](dst, v, sel)
	default: // int64 and everything stored like it
		loadIntegers[int64](dst, v, sel)
	}
}

func loadIntegers[T uint8 | int16 | int32 | int64](dst []uint64, v *columnar.Vector, sel []int32) {
	vals := columnar.Values[T](v)
	switch {
	case v.Const:
		word := uint64(vals[0])
		for i := range dst {
			dst[i] = word
		}
	case sel == nil:
		for i, x := range vals[:len(dst)] {
			dst[i] = uint64(x)
		}
	default:
		for i, row := range sel[:len(dst)] {
			dst[i] = uint64(vals[row])
		}
	}
}

func loadFloats[T float32 | float64](dst []uint64, v *columnar.Vector, sel []int32) {
	vals := columnar.Values[T](v)
	for i := range dst {
		row := vec.RowAt(sel, i)
		if v.Const {
			row = 0
		}
		dst[i] = normalFloat64(float64(vals[row]))
	}
}
