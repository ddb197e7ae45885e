package numericmath

import (
	"math"

	"skein/internal/base/i128"
	"skein/internal/exec/doubledouble"
	"skein/internal/types/numeric"
)

// The functions in this file allocate nothing. They report false unless their result is certainly the rounded exact one.

// tolerance bounds the relative error of the few dozen double-double operations of one function.
const tolerance = 0x1p-97

func quickSqrt(v numeric.Value, scale int) (numeric.Value, bool) {
	x, ok := toPair(v)
	if !ok || v.IsZero() {
		return numeric.FromInt64(0, scale), ok
	}
	root := math.Sqrt(x.Hi)
	return fromPair(doubledouble.Sum(root, (math.FMA(-root, root, x.Hi)+x.Lo)/(2*root)), root*tolerance, scale)
}

func quickExp(v numeric.Value, scale int) (numeric.Value, bool) {
	x, ok := toPair(v)
	if !ok || math.Abs(x.Hi) > 100 {
		return v, false
	}
	power := pairExp(x)
	return fromPair(power, power.Hi*(1+math.Abs(x.Hi))*tolerance, scale)
}

// quickLn corrects the logarithm y of a float by ln(1+d), where 1+d is x / e^y.
func quickLn(v numeric.Value, scale int) (numeric.Value, bool) {
	x, ok := toPair(v)
	if !ok {
		return v, false
	}
	y := math.Log(x.Hi)
	ratio := x.Mul(pairExp(doubledouble.Of(-y)))
	d := (ratio.Hi - 1) + ratio.Lo
	return fromPair(doubledouble.Sum(y, d-d*d/2), (1+math.Abs(y))*tolerance, scale)
}

const rootBits = 8

// rootsOfTwo[i] is 2^(i/256).
var rootsOfTwo = func() (roots [1 << rootBits]doubledouble.Float) {
	for i := range roots {
		roots[i] = taylorExp(doubledouble.Ln2.Mul(doubledouble.Of(float64(i)/(1<<rootBits))), len(inverseFactorials), 0)
	}
	return roots
}()

var inverseFactorials = func() (f [28]doubledouble.Float) {
	f[0] = doubledouble.Of(1)
	for k := 1; k < len(f); k++ {
		f[k] = f[k-1].Div(doubledouble.Of(float64(k)))
	}
	return f
}()

// taylorExp sums the first terms of the series of e^x, and then some that are small enough for plain floats.
func taylorExp(x doubledouble.Float, first, small int) (sum doubledouble.Float) {
	for k := first + small - 1; k >= first; k-- {
		sum.Hi = sum.Hi*x.Hi + inverseFactorials[k].Hi
	}
	for k := first - 1; k >= 0; k-- {
		sum = sum.Mul(x).Add(inverseFactorials[k])
	}
	return sum
}

func pairExp(x doubledouble.Float) doubledouble.Float {
	steps := int(math.RoundToEven(x.Hi * ((1 << rootBits) / math.Ln2)))
	rest := x.Add(doubledouble.Ln2.Mul(doubledouble.Of(float64(-steps) / (1 << rootBits))))
	power, twos := taylorExp(rest, 5, 5).Mul(rootsOfTwo[steps&(len(rootsOfTwo)-1)]), math.Ldexp(1, steps>>rootBits)
	return doubledouble.Float{Hi: power.Hi * twos, Lo: power.Lo * twos}
}

// powersOfTen are exact.
var powersOfTen = func() (p [45]doubledouble.Float) {
	for i := range p {
		p[i] = doubledouble.Of(math.Pow10(i / 2)).Mul(doubledouble.Of(math.Pow10(i - i/2)))
	}
	return p
}()

func toPair(v numeric.Value) (doubledouble.Float, bool) {
	n, small := v.Abs().Small()
	if !small || n.Hi >= 1<<53 || v.Scale() >= len(powersOfTen) {
		return doubledouble.Float{}, false
	}
	x := doubledouble.Sum(float64(n.Lo&^math.MaxUint32), float64(n.Lo&math.MaxUint32))
	if n.Hi != 0 {
		x = x.Add(doubledouble.Of(float64(n.Hi) * 0x1p64))
	}
	if v.Sign() < 0 {
		x.Hi, x.Lo = -x.Hi, -x.Lo
	}
	return x.Div(powersOfTen[v.Scale()]), true
}

// fromPair rounds x to a scale, if all numbers within maxError of it round alike. maxError is at least |x| * tolerance.
func fromPair(x doubledouble.Float, maxError float64, scale int) (numeric.Value, bool) {
	if scale >= len(powersOfTen) {
		return numeric.Value{}, false
	}
	x = x.Mul(powersOfTen[scale])
	whole := math.RoundToEven(x.Hi)
	rest := (x.Hi - whole) + x.Lo
	carry := math.RoundToEven(rest)
	if math.Abs(rest-carry)+maxError*powersOfTen[scale].Hi >= 0.5-0x1p-40 {
		return numeric.Value{}, false
	}
	const split = 1 << 48
	high := math.Trunc(whole / split)
	return numeric.FromInt128(i128.Mul64(int64(high), split).Add(i128.From64(int64(whole-high*split)+int64(carry))), scale), true
}
