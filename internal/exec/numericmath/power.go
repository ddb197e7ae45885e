package numericmath

import (
	"math"

	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// underflow is the result of a power that is too small for any scale.
var underflow = numeric.FromInt64(0, numeric.MaxPrecision)

// Power returns x^y.
func Power(x, y numeric.Value) (numeric.Value, error) {
	whole := y.Round(0, numeric.Truncate)
	fractional := whole.Cmp(y) != 0
	switch {
	case x.IsZero() && y.Sign() < 0:
		return x, sqlstate.New(sqlstate.InvalidPowerArgument, "zero raised to a negative power is undefined")
	case x.Sign() < 0 && fractional:
		return x, sqlstate.New(sqlstate.InvalidPowerArgument, "a negative number raised to a non-integer power yields a complex result")
	case x.Sign() < 0:
		size, err := Power(x.Neg(), y)
		if rest, _ := y.Mod(numeric.FromInt64(2, 0)); rest.IsFinite() && !rest.IsZero() {
			size = size.Neg()
		} else if y.IsNaN() {
			size = y
		}
		return size, err
	case !x.IsFinite(), !y.IsFinite():
		return specialPower(x, y), nil
	}
	if n := nearestFloat(whole); !fractional && math.MinInt32 <= n && n <= math.MaxInt32 {
		return integerPower(x, int(n), max(x.Scale(), y.Scale()))
	}
	if x.IsZero() {
		return numeric.FromInt64(0, numeric.QuotientDigits), nil
	}
	return realPower(x, y)
}

// specialPower is Power with NaN or an infinity, for an x that is not negative.
func specialPower(x, y numeric.Value) numeric.Value {
	switch growth := x.Cmp(one) * y.Sign(); {
	case growth == 0:
		return one
	case x.IsNaN(), y.IsNaN():
		return numeric.NaN()
	case growth > 0:
		return numeric.Infinity(1)
	}
	return numeric.Value{}
}

// realPower returns e^(y ln x) for a positive x. A first pass with few digits finds the scale.
func realPower(x, y numeric.Value) (numeric.Value, error) {
	const margin = 20 // for the error of the first pass
	guarded := guardDigits - lnMagnitude(x)
	exponent := func(scale int) numeric.Value { return lnAt(x, scale).Times(y).Round(scale, numeric.HalfAway) }
	estimate := nearestFloat(exponent(guarded))
	switch {
	case estimate > expLimit+margin:
		return x, numeric.Overflow()
	case estimate < -expLimit-margin:
		return underflow, nil
	}
	magnitude := int(estimate * log10E)
	scale := resultScale(magnitude, max(x.Scale(), y.Scale()))
	return expAt(exponent(guarded+max(scale+magnitude, 0)), scale)
}

// integerPower returns x^n for an x that is not negative.
func integerPower(x numeric.Value, n, argumentScale int) (numeric.Value, error) {
	// A result can lie halfway between two values only if the exact power is at most this much longer.
	const exactSurplus = 4 * numeric.MaxPrecision
	magnitude := 0.0
	if !x.IsZero() {
		digits, exponent := leadingGroups(x, 4)
		magnitude = float64(n) * (log10(digits) + float64(exponent))
	}
	switch {
	case magnitude > numeric.MaxWholeDigits:
		return x, numeric.Overflow()
	case magnitude+1 < -numeric.MaxPrecision:
		return underflow, nil
	}
	scale, factors := resultScale(int(magnitude), argumentScale), max(n, -n)
	digits := max(scale+int(magnitude), 0)
	if x = x.Trim(); x.Digits()*factors > digits+exactSurplus {
		return widePower(x, n, digits, scale).Checked()
	}
	product := repeat(one, x, factors, numeric.Value.Times)
	if n < 0 {
		return one.DivAt(product, scale).Checked()
	}
	return product.Round(scale, numeric.HalfAway).Checked()
}

// repeat returns product * x^n, by repeated squaring.
func repeat[T any](product, x T, n int, times func(a, b T) T) T {
	for ; n > 0; n /= 2 {
		if n%2 == 1 {
			product = times(product, x)
		}
		if n > 1 {
			x = times(x, x)
		}
	}
	return product
}

// log10 is accurate near the powers of ten, where a scale changes. math.Log10 is not.
func log10(x float64) float64 {
	whole := math.Round(math.Log10(x))
	unit := math.Pow10(int(whole))
	return whole + math.Log1p((x-unit)/unit)/math.Ln10
}
