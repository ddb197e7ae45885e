package kernel

import (
	"math"
	"math/bits"
)

// divisor divides by multiplication with a reciprocal, which is several times as fast as
// the processor's 64-bit division. Its zero value is set to 0.
type divisor struct {
	value                 int64
	magnitude, reciprocal uint64
}

// set changes the divisor, which must not be 0. It costs one division.
func (d *divisor) set(y int64) {
	d.value, d.magnitude = y, uint64(max(y, -y))
	d.reciprocal = math.MaxUint64 / d.magnitude
}

// divide returns x / d, rounded toward zero.
func (d *divisor) divide(x int64) int64 {
	n := uint64(max(x, -x))
	q, _ := bits.Mul64(n, d.reciprocal) // at most 1 too low, as n is at most 2^63
	q += uint64(BoolToInt(n-q*d.magnitude >= d.magnitude))
	sign := (x ^ d.value) >> 63
	return (int64(q) ^ sign) - sign
}
