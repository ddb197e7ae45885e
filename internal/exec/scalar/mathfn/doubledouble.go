package mathfn

import "math"

// Package math loses the last digits of logarithms and powers: its Log10 of 1000 is below
// 3. The functions here compute in double-double arithmetic and round once.

// doubleDouble is the unevaluated sum hi + lo, where hi is that sum rounded.
type doubleDouble struct{ hi, lo float64 }

func twoSum(a, b float64) doubleDouble {
	sum := a + b
	part := sum - a
	return doubleDouble{sum, (a - (sum - part)) + (b - part)}
}

func (a doubleDouble) add(b doubleDouble) doubleDouble {
	s := twoSum(a.hi, b.hi)
	return twoSum(s.hi, s.lo+a.lo+b.lo)
}

func (a doubleDouble) mul(b doubleDouble) doubleDouble {
	product := float64(a.hi * b.hi) // the conversion prevents fusing
	return twoSum(product, math.FMA(a.hi, b.hi, -product)+a.hi*b.lo+a.lo*b.hi)
}

func (a doubleDouble) div(b doubleDouble) doubleDouble {
	q := a.hi / b.hi
	return twoSum(q, (math.FMA(-q, b.hi, a.hi)+a.lo-q*b.lo)/b.hi)
}

var (
	third = doubleDouble{hi: 1}.div(doubleDouble{hi: 3})
	fifth = doubleDouble{hi: 1}.div(doubleDouble{hi: 5})
	ln2   = doubleDouble{0x1.62e42fefa39efp-1, math.Ln2 - 0x1.62e42fefa39efp-1}
	ln10  = preciseLog(10)
)

// preciseLog returns the logarithm of a positive finite number to about 70 bits. It sums
// the series of 2 atanh((m-1)/(m+1)) for a mantissa m near 1.
func preciseLog(x float64) doubleDouble {
	m, exponent := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m, exponent = 2*m, exponent-1
	}
	s := doubleDouble{hi: m - 1}.div(twoSum(m, 1))
	square, tail := s.mul(s), 0.0
	for _, c := range [...]float64{1.0 / 27, 1.0 / 25, 1.0 / 23, 1.0 / 21, 1.0 / 19, 1.0 / 17, 1.0 / 15, 1.0 / 13, 1.0 / 11, 1.0 / 9, 1.0 / 7} {
		tail = (tail + c) * square.hi
	}
	half := fifth.add(doubleDouble{hi: tail}).mul(square).add(third).mul(square).mul(s).add(s)
	return ln2.mul(doubleDouble{hi: float64(exponent)}).add(doubleDouble{2 * half.hi, 2 * half.lo})
}

// maxExponent is a bound beyond which the exponential overflows or underflows.
const maxExponent = 750

// preciseExp improves math.Exp by one step of Newton's method.
func preciseExp(x doubleDouble) float64 {
	if !(math.Abs(x.hi) < maxExponent) {
		return math.Exp(x.hi)
	}
	twos := math.Round(x.hi / math.Ln2)
	x = x.add(ln2.mul(doubleDouble{hi: -twos}))
	y := math.Exp(x.hi)
	back := preciseLog(y)
	return math.Ldexp(y+y*((x.hi-back.hi)+(x.lo-back.lo)), int(twos))
}

func isFinite(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }

// logTo returns the logarithm for the base whose natural logarithm is given.
func logTo(base doubleDouble) func(float64) float64 {
	return func(x float64) float64 {
		if !isFinite(x) {
			return x / base.hi
		}
		return preciseLog(x).div(base).hi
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
	if !(math.Abs(log.hi*b) < maxExponent) {
		return math.Pow(a, b)
	}
	size := preciseExp(log.mul(doubleDouble{hi: b}))
	if a < 0 && math.Mod(b, 2) != 0 {
		return -size
	}
	return size
}
