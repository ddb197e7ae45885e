package aggregate

import (
	"math"

	"skein/internal/base/i128"
)

// doubleDouble is the unevaluated sum of two floats. It has about 106 bits of precision.
// hi is the nearest float64. An overflow makes hi infinite or NaN.
type doubleDouble struct{ hi, lo float64 }

// twoSum returns a+b exactly.
func twoSum(a, b float64) doubleDouble {
	sum := a + b
	part := sum - a
	return doubleDouble{sum, (a - (sum - part)) + (b - part)}
}

// quickSum is twoSum for a b that is a rounding error of a, or of the terms that a came from.
func quickSum(a, b float64) doubleDouble {
	sum := a + b
	return doubleDouble{sum, b - (sum - a)}
}

// accumulate is a faster add, whose error is small relative to the operands.
func (a doubleDouble) accumulate(hi, lo float64) doubleDouble {
	sum := a.hi + hi
	part := sum - a.hi
	return quickSum(sum, (a.hi-(sum-part))+(hi-part)+(a.lo+lo))
}

// product returns the terms of a*b for accumulate.
func product(a, b doubleDouble) (hi, lo float64) {
	hi = float64(a.hi * b.hi) // the conversion forbids a fused operation
	return hi, math.FMA(a.hi, b.hi, -hi) + (a.hi*b.lo + a.lo*b.hi)
}

// fromInteger converts x, whose magnitude is below 10^38.
func fromInteger(x i128.Int) doubleDouble {
	if small, ok := x.Int64(); ok {
		return twoSum(float64(small>>32<<32), float64(uint32(small)))
	}
	high := fromInteger(i128.From64(x.Hi))
	return doubleDouble{high.hi * 0x1p64, high.lo * 0x1p64}.add(twoSum(float64(x.Lo>>32<<32), float64(uint32(x.Lo))))
}

// integerDifference returns a-b, which may exceed 128 bits.
func integerDifference(a, b i128.Int) doubleDouble {
	if a.Hi^b.Hi < 0 {
		return fromInteger(a).sub(fromInteger(b))
	}
	return fromInteger(a.Sub(b))
}

func fromCount(n int64) doubleDouble { return doubleDouble{hi: float64(n)} }

func (a doubleDouble) add(b doubleDouble) doubleDouble {
	sum := twoSum(a.hi, b.hi)
	return twoSum(sum.hi, sum.lo+(a.lo+b.lo))
}

func (a doubleDouble) sub(b doubleDouble) doubleDouble { return a.add(doubleDouble{-b.hi, -b.lo}) }

func (a doubleDouble) mul(b doubleDouble) doubleDouble { return twoSum(product(a, b)) }

func (a doubleDouble) div(b doubleDouble) doubleDouble {
	quotient := a.hi / b.hi
	return twoSum(quotient, a.sub(b.mul(doubleDouble{hi: quotient})).hi/b.hi)
}

func (a doubleDouble) sqrt() doubleDouble {
	root := doubleDouble{hi: math.Sqrt(a.hi)}
	if root.hi == 0 {
		return root
	}
	return twoSum(root.hi, a.sub(root.mul(root)).hi/(2*root.hi))
}

func isFinite(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }
