package numeric

import (
	"math/big"

	"skein/internal/base/i128"
	"skein/sqlstate"
)

// Rounding says which neighbour replaces a value that has too many digits.
type Rounding uint8

// The roundings: half away from zero, toward zero, up and down.
const (
	HalfAway Rounding = iota
	Truncate
	Ceiling
	Floor
)

// away reports whether an inexact value moves away from zero. half says that the lost part is at least a half.
func (r Rounding) away(sign int, half bool) bool {
	switch r {
	case HalfAway:
		return half
	case Ceiling:
		return sign > 0
	case Floor:
		return sign < 0
	}
	return false
}

func roundedQuotient(a, b *big.Int, mode Rounding) *big.Int {
	q, rest := new(big.Int).QuoRem(a, b, new(big.Int))
	if sign := a.Sign() * b.Sign(); rest.Sign() != 0 && mode.away(sign, rest.Lsh(rest, 1).CmpAbs(b) >= 0) {
		q.Add(q, big.NewInt(int64(sign)))
	}
	return q
}

// dropDigits returns the coefficient without its last n digits, as an integer.
func (v Value) dropDigits(n int, mode Rounding) Value {
	if v.wide != nil {
		return FromBig(roundedQuotient(v.wide, Pow10(n), mode), 0)
	}
	q, inexact, half := v.small, false, false
	for n = min(n, smallDigits+1); n > 0; {
		step := min(n, len(i128.Pow10Int64)-1)
		var rest int64
		q, rest = q.DivMod64(uint64(i128.Pow10Int64[step]))
		n, inexact, half = n-step, inexact || rest != 0, 2*max(rest, -rest) >= i128.Pow10Int64[step]
	}
	if inexact && mode.away(v.Sign(), half) {
		q = q.Add(i128.From64(int64(v.Sign())))
	}
	return Value{small: q}
}

// Round returns v with exactly that many places. A negative scale rounds before the point, and gives the scale 0.
// The caller bounds the scale. Special values stay as they are.
func (v Value) Round(scale int, mode Rounding) Value {
	if v.form != finite {
		return v
	}
	if scale < v.Scale() {
		v = v.dropDigits(v.Scale()-scale, mode)
		v.scale = int32(scale) // If it is negative, the next step appends zeros.
	}
	to := int32(max(scale, 0))
	if x, ok := v.smallAt(to); ok {
		return Value{small: x, scale: to}
	}
	return FromBig(v.bigAt(to), int(to))
}

// Trim returns v without trailing zeros after the point.
func (v Value) Trim() Value {
	if v.wide != nil {
		text, zeros := v.wide.String(), 0
		for zeros < v.Scale() && text[len(text)-1-zeros] == '0' {
			zeros++
		}
		return v.Round(v.Scale()-zeros, Truncate)
	}
	if v.IsZero() {
		return Value{}
	}
	for step := int32(16); step > 0; step /= 2 {
		for v.scale >= step && v.small.Lo&(1<<step-1) == 0 { // 10^step has the factor 2^step.
			q, rest := v.small.DivMod64(uint64(i128.Pow10Int64[step]))
			if rest != 0 {
				break
			}
			v.small, v.scale = q, v.scale-step
		}
	}
	return v
}

// Fit rounds v as NUMERIC(precision, scale) does. It fails if too many digits remain. NaN fits.
func (v Value) Fit(precision, scale int) (Value, error) {
	v = v.Round(scale, HalfAway)
	if v.IsNaN() || v.IsZero() || v.form == finite && v.Digits()-v.Scale() <= precision-scale {
		return v, nil
	}
	return Value{}, FieldOverflow(precision, scale)
}

// FieldOverflow returns the error for a value that exceeds a declared precision.
func FieldOverflow(precision, scale int) *sqlstate.Error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "numeric field overflow").
		WithDetail("A field with precision %d, scale %d must round to an absolute value less than 10^%d.", precision, scale, precision-scale)
}

// Exactly returns the coefficient of v at a scale. It reports false if that would round or exceed 38 digits.
func (v Value) Exactly(scale int) (i128.Int, bool) {
	if scale >= v.Scale() {
		return v.smallAt(int32(scale))
	}
	cut := v.Round(scale, Truncate)
	return cut.small, cut.isSmall() && cut.Cmp(v) == 0
}
