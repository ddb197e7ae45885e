// Package numericmath computes roots, logarithms, powers and other functions of numerics, with PostgreSQL's scales and errors.
//
// An inexact result has about 16 significant digits, and at least the scale of its arguments. It is first approximated in
// double-double arithmetic. math/big takes over if that cannot tell how the result rounds. The limits of the type bound the
// time of a call to about a second.
package numericmath

import (
	"cmp"
	"math"

	"skein/internal/types/numeric"
	"skein/sqlstate"
)

const (
	// guardDigits are the extra digits of an intermediate result.
	guardDigits = 8
	// expLimit is the least argument for which the exponential overflows.
	expLimit = 6000
	// log10E has only the digits that PostgreSQL's estimates use, because the scales of results depend on them.
	log10E = 0.434294481903252
)

var one = numeric.FromInt64(1, 0)

// resultScale returns the scale of an inexact result near 10^magnitude.
func resultScale(magnitude, argumentScale int) int {
	return min(max(numeric.QuotientDigits-magnitude, argumentScale), numeric.MaxPrecision)
}

// Sqrt returns the square root.
func Sqrt(x numeric.Value) (numeric.Value, error) {
	switch {
	case x.Sign() < 0:
		return x, sqlstate.New(sqlstate.InvalidPowerArgument, "cannot take square root of a negative number")
	case !x.IsFinite():
		return x, nil
	}
	weight, _ := x.Weight()
	return SqrtAt(x, resultScale(2*weight+1, x.Scale())), nil
}

// SqrtAt returns the square root of a finite value that is not negative, rounded to a scale.
func SqrtAt(x numeric.Value, scale int) numeric.Value {
	if root, ok := quickSqrt(x, scale); ok {
		return root
	}
	return wideSqrt(x, scale)
}

// Exp returns e^x.
func Exp(x numeric.Value) (numeric.Value, error) {
	switch {
	case x.IsFinite():
		return expAt(x, resultScale(int(max(-expLimit, min(nearestFloat(x), expLimit))*log10E), x.Scale()))
	case x.Sign() < 0:
		return numeric.Value{}, nil
	}
	return x, nil
}

func expAt(x numeric.Value, scale int) (numeric.Value, error) {
	if result, ok := quickExp(x, scale); ok {
		return result, nil
	}
	switch size := nearestFloat(x); {
	case size >= expLimit:
		return x, numeric.Overflow()
	case size <= -expLimit:
		return numeric.FromInt64(0, scale), nil
	}
	return wideExp(x, scale), nil
}

// nearestFloat returns an infinity or zero for a value outside the range of floats.
func nearestFloat(x numeric.Value) float64 {
	f, _ := x.Float(64)
	return f
}

// Ln returns the natural logarithm.
func Ln(x numeric.Value) (numeric.Value, error) {
	if err := checkLogarithm(x); err != nil || !x.IsFinite() {
		return x, err
	}
	return lnAt(x, resultScale(lnMagnitude(x), x.Scale())), nil
}

func lnAt(x numeric.Value, scale int) numeric.Value {
	scale = max(scale, 0)
	if result, ok := quickLn(x, scale); ok {
		return result
	}
	return wideLn(x, scale)
}

// Log10 returns the logarithm to base 10.
func Log10(x numeric.Value) (numeric.Value, error) { return Log(numeric.FromInt64(10, 0), x) }

// Log returns the logarithm of x to a base.
func Log(base, x numeric.Value) (numeric.Value, error) {
	switch err := cmp.Or(checkLogarithm(base), checkLogarithm(x)); {
	case base.IsNaN(), x.IsNaN():
		return numeric.NaN(), nil
	case err != nil:
		return x, err
	case base.IsInfinite(), x.IsInfinite():
		return x.Div(base)
	case base.Cmp(one) == 0:
		return x, sqlstate.New(sqlstate.DivisionByZero, "division by zero")
	}
	above, below := lnMagnitude(x), lnMagnitude(base)
	scale := resultScale(above-below, max(base.Scale(), x.Scale()))
	digits := max(scale+above-below, 0) + guardDigits
	return lnAt(x, digits-above).DivAt(lnAt(base, digits-below), scale), nil
}

func checkLogarithm(x numeric.Value) error {
	switch x.Sign() {
	case 0:
		return sqlstate.New(sqlstate.InvalidLogArgument, "cannot take logarithm of zero")
	case -1:
		return sqlstate.New(sqlstate.InvalidLogArgument, "cannot take logarithm of a negative number")
	}
	return nil
}

// lnMagnitude estimates log10(|ln(x)|) for a positive x.
func lnMagnitude(x numeric.Value) int {
	switch distance := x.Plus(one.Neg()).Abs(); {
	case distance.IsZero():
		return 0
	case distance.Cmp(numeric.FromInt64(1, 1)) <= 0: // ln(1+d) is about d.
		return distance.Digits() - distance.Scale() - 1
	}
	digits, exponent := leadingGroups(x, 2)
	return int(math.Log10(math.Abs(math.Log(digits) + float64(exponent)*math.Ln10)))
}

// leadingGroups truncates |x| to at most n groups of four digits, which are aligned at the point. The result is
// digits * 10^exponent. n is at most 4, and x is not zero.
func leadingGroups(x numeric.Value, n int) (digits float64, exponent int) {
	exponent = 4 * ((x.Digits()-x.Scale()-1)>>2 + 1 - n)
	head, _ := x.Abs().Times(numeric.FromInt64(1, max(exponent, 0))).Round(max(-exponent, 0), numeric.Truncate).Small()
	for head.Lo%1e4 == 0 {
		head.Lo, exponent = head.Lo/1e4, exponent+4
	}
	return float64(head.Lo), exponent
}
