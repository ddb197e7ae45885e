// Package numericvec reads and writes vectors of coltype.NumericType. A vector whose values are all words is also an array
// of 64-bit integers, which is the fast path of kernels and chunks.
package numericvec

import (
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/base/simd"
	"skein/internal/types/numeric"
)

// At returns a value of a numeric, decimal or integer vector.
func At(v *columnar.Vector, row int) numeric.Value {
	if v.Const {
		row = 0
	}
	switch t := v.Type.(type) {
	case *arrow.Decimal64Type:
		return numeric.FromInt64(columnar.Values[int64](v)[row], int(t.Scale))
	case *arrow.Decimal128Type:
		return numeric.FromInt128(columnar.Values[i128.Int](v)[row], int(t.Scale))
	case *arrow.Int16Type:
		return numeric.FromInt64(int64(columnar.Values[int16](v)[row]), 0)
	case *arrow.Int32Type:
		return numeric.FromInt64(int64(columnar.Values[int32](v)[row]), 0)
	case *arrow.Int64Type:
		return numeric.FromInt64(columnar.Values[int64](v)[row], 0)
	}
	return numeric.Decode(v.BytesAt(row))
}

// sharedWords is the number of rows in the largest chunk.
const sharedWords = 128 << 10

var sharedOffsets = sync.OnceValue(func() []int32 { return newOffsets(sharedWords) })

func newOffsets(n int) []int32 {
	offsets := make([]int32, n+1)
	for i := range offsets {
		offsets[i] = int32(i * numeric.WordBytes)
	}
	return offsets
}

// WordOffsets returns the Offsets of n words. All callers share them, so they must never become a reused buffer.
func WordOffsets(n int) []int32 {
	if n > sharedWords {
		return newOffsets(n)
	}
	return sharedOffsets()[: n+1 : n+1]
}

func sharesOffsets(v *columnar.Vector) bool { return &v.Offsets[0] == &sharedOffsets()[0] }

// Words returns the first n values of a flat vector, if each has the length of a word, the NULLs too. Otherwise it returns nil.
func Words(v *columnar.Vector, n int) []int64 {
	if v.Const || v.Dict != nil || n == 0 {
		return nil
	}
	offsets := v.Offsets[:n+1]
	from, to := int(offsets[0]), int(offsets[n])
	if to-from != n*numeric.WordBytes {
		return nil
	}
	if !sharesOffsets(v) && simd.LongestStep(offsets) != numeric.WordBytes {
		return nil
	}
	return columnar.Values[int64](&columnar.Vector{Data: v.Data[from:to]})
}

// OneScale reports whether some words share a scale. It also returns the greatest magnitude of their coefficients.
func OneScale(words []int64) (scale int, bound int64, ok bool) {
	least, most := simd.MinMax(words)
	low, scale := numeric.SplitWord(least)
	high, other := numeric.SplitWord(most)
	return scale, max(high, -low), scale == other && scale <= numeric.MaxWordScale
}
