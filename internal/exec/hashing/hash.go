package hashing

import (
	"encoding/binary"
	"hash/maphash"
	"math"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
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

func NewSeed() Seed {
	seed := maphash.MakeSeed()
	return Seed{word: maphash.Comparable(seed, uint64(1)) | 1, bytes: seed}
}

// Word returns the seed for Mix64.
func (s Seed) Word() uint64 { return s.word }

// normalFloat64 gives equal floats equal bits: -0 equals 0, and all NaNs are
// one value.
func normalFloat64(f float64) uint64 {
	if f != f {
		return math.Float64bits(math.NaN())
	}
	return math.Float64bits(f + 0) // -0 + 0 is 0
}

// PartitionHasher computes the hash that assigns rows to partitions. The hash depends
// only on the key values, not on the process or on the width of integers and decimals.
type PartitionHasher struct {
	Keys []int // ordinals of the key columns
	// Sampled hashes only parts of long strings. That is enough to divide work among
	// goroutines, where a collision costs time and no memory.
	Sampled bool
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
		hash := xxhash.Sum64
		if h.Sampled {
			hash = sampleString
		}
		h.dict = hashStrings(words, h.dict, v, vec.Rows(sel, n), hash)
	default:
		LoadWords(words, v, sel)
	}
	hashNulls(words, v, vec.Rows(sel, n))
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

// hashStrings hashes the strings in some rows of v. It hashes a small dictionary once, in
// entries, and returns that buffer. The words of NULLs are unspecified.
func hashStrings(words, entries []uint64, v *columnar.Vector, rows []int32, hash func([]byte) uint64) []uint64 {
	if v.Dict == nil && !v.Const && v.Valid == nil {
		for i, row := range rows {
			words[i] = hash(v.Data[v.Offsets[row]:v.Offsets[row+1]])
		}
		return entries
	}
	if v.Dict == nil || v.Const || v.Dict.Len == 0 || v.Dict.Len > len(rows) {
		text := vec.TextOf(v)
		for i, row := range rows {
			words[i] = hash(text.At(int(row)))
		}
		return entries
	}
	entries = entries[:0]
	for i := range v.Dict.Len {
		entries = append(entries, hash(v.Dict.BytesAt(i)))
	}
	last := uint32(len(entries) - 1) // the code of a NULL may be anything
	for i, row := range rows {
		words[i] = entries[min(uint32(v.Codes[row]), last)]
	}
	return entries
}

// hashNulls sets the words of the NULLs among some rows of v.
func hashNulls(words []uint64, v *columnar.Vector, rows []int32) {
	if !vec.MayHaveNulls(v) {
		return
	}
	mask := int32(kernel.RowMask(v))
	for i, row := range rows {
		keep := -uint64(bitmap.At(v.Valid, row&mask))
		words[i] = words[i]&keep | NullHash&^keep
	}
}

// ends returns the first and the last bytes of p, up to eight each. With the length, they
// identify a string of up to 16 bytes.
func ends(p []byte) (first, last uint64) {
	switch n := len(p); {
	case n >= 8:
		return binary.LittleEndian.Uint64(p), binary.LittleEndian.Uint64(p[n-8:])
	case n >= 4:
		return uint64(binary.LittleEndian.Uint32(p)), uint64(binary.LittleEndian.Uint32(p[n-4:]))
	case n > 0:
		return uint64(p[0]) | uint64(p[n/2])<<8, uint64(p[n-1])
	}
	return 0, 0
}

// sampleString hashes the length, the ends and the middle of a string.
func sampleString(p []byte) uint64 {
	first, last := ends(p)
	middle, _ := ends(p[len(p)/2:])
	return Mix64(first+uint64(len(p)), middle) + last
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
	mask := int32(kernel.RowMask(v))
	for i, row := range vec.Rows(sel, len(dst))[:len(dst)] {
		dst[i] = normalFloat64(float64(vals[row&mask]))
	}
}
