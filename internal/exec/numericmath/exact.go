package numericmath

import (
	"math/big"

	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// GCD returns the greatest common divisor at the greater scale, or NaN unless both values are finite.
func GCD(a, b numeric.Value) (numeric.Value, error) {
	if !a.IsFinite() || !b.IsFinite() {
		return numeric.NaN(), nil
	}
	scale := max(a.Scale(), b.Scale())
	x, y := a.Round(scale, numeric.Truncate).Big(), b.Round(scale, numeric.Truncate).Big()
	return numeric.FromBig(new(big.Int).GCD(nil, nil, x, y), scale), nil
}

// LCM is GCD for the least common multiple.
func LCM(a, b numeric.Value) (numeric.Value, error) {
	divisor, err := GCD(a, b)
	if err != nil || divisor.IsNaN() || divisor.IsZero() {
		return divisor, err
	}
	return a.DivAt(divisor, 0).Times(b).Abs().Round(divisor.Scale(), numeric.Truncate).Checked()
}

// Factorial returns n!.
func Factorial(n int64) (numeric.Value, error) {
	const largest = 32177 // whose factorial fits numeric.MaxWholeDigits
	if n < 0 || n > largest {
		return numeric.Value{}, sqlstate.New(sqlstate.NumericOutOfRange, "factorial takes a number from 0 to %d, not %d", largest, n)
	}
	return numeric.FromBig(new(big.Int).MulRange(1, n), 0), nil
}
