package sentrows

import (
	"math/bits"
	"math/rand/v2"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/zeebo/xxh3"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// hash identifies the values of a row. Unlike the hash of a join key, it tells 0 from -0, and 1.0 from 1.00.
type hash struct{ key, check uint64 }

var (
	emptyHash, nullHash = hash{rand.Uint64(), rand.Uint64()}, hash{rand.Uint64(), rand.Uint64()}
	textSeed            = rand.Uint64()
)

func (h hash) with(value hash) hash {
	keyHigh, keyLow := bits.Mul64(h.key^value.key, 0x9e3779b97f4a7c15)
	checkHigh, checkLow := bits.Mul64(h.check^value.check, 0xd6e8feb86659fd93)
	return hash{keyLow ^ checkHigh, checkLow ^ keyHigh}
}

func (h hash) withWord(word uint64) hash { return h.with(hash{word, word}) }

// hashRows returns the hashes of a batch by row number, in the memory of hashes. Those of unselected rows are unspecified.
func hashRows(hashes []hash, b *columnar.Batch, columns []int) []hash {
	hashes = slices.Grow(hashes[:0], b.Len)[:b.Len]
	for i := range hashes {
		hashes[i] = emptyHash
	}
	for _, c := range columns {
		switch v := b.Cols[c]; {
		case !v.Const && columnar.Width(v.Type) == 8:
			addWords(hashes, columnar.Values[int64](v), v.Valid)
		case !v.Const && columnar.Width(v.Type) == 4:
			addWords(hashes, columnar.Values[int32](v), v.Valid)
		default:
			add := adderOf(v)
			for i := range b.Rows() {
				row := vec.RowAt(b.Sel, i)
				hashes[row] = add(hashes[row], row)
			}
		}
	}
	return hashes
}

func addWords[T int32 | int64](hashes []hash, values []T, valid []byte) {
	for row, value := range values[:len(hashes)] {
		if valid == nil || columnar.Bit(valid, row) {
			hashes[row] = hashes[row].withWord(uint64(value))
		} else {
			hashes[row] = hashes[row].with(nullHash)
		}
	}
}

// adder adds one value of a vector to a hash. A value has the same effect in every encoding.
type adder func(h hash, row int) hash

func adderOf(v *columnar.Vector) adder {
	if v.Const && v.Valid != nil && !columnar.Bit(v.Valid, 0) {
		return func(h hash, _ int) hash { return h.with(nullHash) }
	}
	add := valueAdder(v)
	switch {
	case v.Const:
		return func(h hash, _ int) hash { return add(h, 0) }
	case v.Valid == nil:
		return add
	}
	return func(h hash, row int) hash {
		if columnar.Bit(v.Valid, row) {
			return add(h, row)
		}
		return h.with(nullHash)
	}
}

// valueAdder is adderOf for the values that are not NULL.
func valueAdder(v *columnar.Vector) adder {
	switch columnar.Width(v.Type) {
	case 1:
		return wordAdder(columnar.Values[int8](v))
	case 2:
		return wordAdder(columnar.Values[int16](v))
	case 4:
		return wordAdder(columnar.Values[int32](v))
	case 8:
		return wordAdder(columnar.Values[int64](v))
	case 16:
		values := columnar.Values[[2]uint64](v)
		if catalog.PhysicalType(v.Type).ID() == arrow.DECIMAL64 { // A short decimal may have either width.
			return func(h hash, row int) hash { return h.withWord(values[row][0]) }
		}
		return func(h hash, row int) hash { return h.withWord(values[row][0]).withWord(values[row][1]) }
	}
	if coltype.LayoutOf(v.Type) != coltype.Bytes {
		return nestedAdder(v)
	}
	return func(h hash, row int) hash {
		sum := xxh3.Hash128Seed(v.BytesAt(row), textSeed)
		return h.with(hash{sum.Lo, sum.Hi})
	}
}

func wordAdder[T int8 | int16 | int32 | int64](values []T) adder {
	return func(h hash, row int) hash { return h.withWord(uint64(values[row])) }
}

// nestedAdder is valueAdder for a list or a struct.
func nestedAdder(v *columnar.Vector) adder {
	children := make([]adder, len(v.Children))
	for i, child := range v.Children {
		children[i] = adderOf(child)
	}
	isList := coltype.LayoutOf(v.Type) == coltype.List
	return func(h hash, row int) hash {
		from, to := row, row+1
		if isList {
			from, to = v.Elements(row)
		}
		h = h.withWord(uint64(to - from))
		for _, add := range children {
			for i := from; i < to; i++ {
				h = add(h, i)
			}
		}
		return h
	}
}
