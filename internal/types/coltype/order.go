package coltype

import (
	"cmp"
	"math"
	"math/bits"
	"unsafe"

	"github.com/apache/arrow-go/v18/arrow"
)

// compareAs adapts a typed comparison to the bytes of two values.
func compareAs[T any](compare func(a, b T) int) func(a, b []byte) int {
	return func(a, b []byte) int {
		return compare(*(*T)(unsafe.Pointer(&a[0])), *(*T)(unsafe.Pointer(&b[0])))
	}
}

// FloatKey maps a float to an integer in PostgreSQL's order. Both zeros are
// equal. All NaNs are equal and greater than infinity. Stored keys depend on
// the exact result.
func FloatKey(x float64) int64 {
	switch {
	case x != x:
		return math.MaxInt64
	case x == 0:
		return 0
	}
	b := int64(math.Float64bits(x))
	return b ^ (b>>63)&math.MaxInt64
}

// CompareFloats orders floats by FloatKey.
func CompareFloats[T float32 | float64](a, b T) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return cmp.Compare(FloatKey(float64(a)), FloatKey(float64(b)))
}

// CompareInt128 orders signed 128-bit integers whose low word comes first.
func CompareInt128(a, b [2]uint64) int {
	return cmp.Or(cmp.Compare(int64(a[1]), int64(b[1])), cmp.Compare(a[0], b[0]))
}

// IntervalKey returns an interval's length in nanoseconds as a 128-bit integer.
// As in PostgreSQL, a month counts as 30 days and a day as 24 hours. Stored keys
// depend on the exact result.
func IntervalKey(iv arrow.MonthDayNanoInterval) (hi int64, lo uint64) {
	const dayNanos = 24 * 3600 * 1_000_000_000
	days := int64(iv.Months)*30 + int64(iv.Days)
	h, lo := bits.Mul64(uint64(days), dayNanos)
	h -= uint64(days>>63) & dayNanos // turns the unsigned product into the signed one
	lo, carry := bits.Add64(lo, uint64(iv.Nanoseconds), 0)
	h, _ = bits.Add64(h, uint64(iv.Nanoseconds>>63), carry)
	return int64(h), lo
}

// CompareIntervals orders intervals by IntervalKey.
func CompareIntervals(a, b arrow.MonthDayNanoInterval) int {
	ah, al := IntervalKey(a)
	bh, bl := IntervalKey(b)
	return cmp.Or(cmp.Compare(ah, bh), cmp.Compare(al, bl))
}
