package mathfn

import (
	"math"

	"skein/internal/exec/doubledouble"
)

// Package math loses the last digits of logarithms and powers: its Log10 of 1000 is below
// 3. The functions here compute in double-double arithmetic and round once.

var (
	third = doubledouble.Of(1).Div(doubledouble.Of(3))
	fifth = doubledouble.Of(1).Div(doubledouble.Of(5))
	ln10  = preciseLog(10)
)

// preciseLog returns the logarithm of a positive finite number to about 70 bits. It sums
// the series of 2 atanh((m-1)/(m+1)) for a mantissa m near 1.
func preciseLog(x float64) doubledouble.Float {
	m, exponent := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m, exponent = 2*m, exponent-1
	}
	s := doubledouble.Of(m - 1).Div(doubledouble.Sum(m, 1))
	square, tail := s.Mul(s), 0.0
	for _, c := range [...]float64{1.0 / 27, 1.0 / 25, 1.0 / 23, 1.0 / 21, 1.0 / 19, 1.0 / 17, 1.0 / 15, 1.0 / 13, 1.0 / 11, 1.0 / 9, 1.0 / 7} {
		tail = (tail + c) * square.Hi
	}
	half := fifth.Add(doubledouble.Of(tail)).Mul(square).Add(third).Mul(square).Mul(s).Add(s)
	return doubledouble.Ln2.Mul(doubledouble.Of(float64(exponent))).Add(doubledouble.Float{Hi: 2 * half.Hi, Lo: 2 * half.Lo})
}

// maxExponent is a bound beyond which the exponential overflows or underflows.
const maxExponent = 750

// preciseExp improves math.Exp by one step of Newton's method.
func preciseExp(x doubledouble.Float) float64 {
	if !(math.Abs(x.Hi) < maxExponent) {
		return math.Exp(x.Hi)
	}
	twos := math.Round(x.Hi / math.Ln2)
	x = x.Add(doubledouble.Ln2.Mul(doubledouble.Of(-twos)))
	y := math.Exp(x.Hi)
	back := preciseLog(y)
	return math.Ldexp(y+y*((x.Hi-back.Hi)+(x.Lo-back.Lo)), int(twos))
}

func isFinite(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }

// logTo returns the logarithm for the base whose natural logarithm is given.
func logTo(base doubledouble.Float) func(float64) float64 {
	return func(x float64) float64 {
		if !isFinite(x) {
			return x / base.Hi
		}
		return preciseLog(x).Div(base).Hi
	}
}

// precisePow is math.Pow for arguments with a real result.
func precisePow(a, b float64) float64 {
	if b == 2 {
		return a * a
	}
	if a == 0 || b == 0.5 || !isFinite(a) {
		return math.Pow(a, b)
	}
	log := preciseLog(math.Abs(a))
	if !(math.Abs(log.Hi*b) < maxExponent) {
		return math.Pow(a, b)
	}
	size := preciseExp(log.Mul(doubledouble.Of(b)))
	if a < 0 && math.Mod(b, 2) != 0 {
		return -size
	}
	return size
}
