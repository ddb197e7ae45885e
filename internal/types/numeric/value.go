// Package numeric implements PostgreSQL's numeric: a decimal number with its own scale, NaN, or an infinity.
//
// A coefficient of up to 38 digits is a 128-bit integer, and arithmetic on it allocates nothing. Wider ones use math/big.
// The package also defines the bytes of a value in vectors and segments, and its bytes in keys.
package numeric

import (
	"math"
	"math/big"
	"math/bits"

	"skein/internal/base/i128"
	"skein/sqlstate"
)

// PostgreSQL's limits.
const (
	MaxWholeDigits = 131072 // before the point
	MaxScale       = 16383  // after the point
	MaxPrecision   = 1000   // of a declaration, and the greatest scale of a quotient
)

// smallDigits is the most digits of a coefficient that needs no big.Int.
const smallDigits = 38

// form tells numbers from the special values. The constants are in sort order, and are stored.
type form int8

const (
	minusInfinity form = iota - 1
	finite
	plusInfinity
	notANumber
)

// Value is coefficient / 10^scale, or a special value. It is immutable. The zero value is 0.
type Value struct {
	small i128.Int // the coefficient, if wide is nil
	wide  *big.Int // set exactly if the coefficient has more than smallDigits digits
	scale int32    // never negative
	form  form
}

// NaN returns the value that equals itself and sorts above all others.
func NaN() Value { return Value{form: notANumber} }

// Infinity returns the infinity with the sign of its argument.
func Infinity(sign int) Value {
	if sign < 0 {
		return Value{form: minusInfinity}
	}
	return Value{form: plusInfinity}
}

// FromInt64 returns coefficient / 10^scale. The scale must not be negative.
func FromInt64(coefficient int64, scale int) Value {
	return Value{small: i128.From64(coefficient), scale: int32(scale)}
}

// FromInt128 is FromInt64 for 128 bits.
func FromInt128(coefficient i128.Int, scale int) Value {
	if !isSmall(coefficient) {
		return Value{wide: coefficient.Big(), scale: int32(scale)}
	}
	return Value{small: coefficient, scale: int32(scale)}
}

// FromBig is FromInt64 for any size. It keeps the coefficient, which must not change afterwards. A negative scale
// appends zeros. See Checked for the limits.
func FromBig(coefficient *big.Int, scale int) Value {
	if scale < 0 {
		coefficient, scale = new(big.Int).Mul(coefficient, Pow10(-scale)), 0
	}
	if x, ok := i128.FromBig(coefficient); ok && isSmall(x) {
		return Value{small: x, scale: int32(scale)}
	}
	return Value{wide: coefficient, scale: int32(scale)}
}

func isSmall(x i128.Int) bool {
	x = x.Abs()
	return x.Hi >= 0 && x.Less(i128.Pow10[smallDigits])
}

var powersOfTen = func() (p [128]*big.Int) {
	p[0] = big.NewInt(1)
	for i := 1; i < len(p); i++ {
		p[i] = new(big.Int).Mul(p[i-1], big.NewInt(10))
	}
	return p
}()

// Pow10 returns 10^n, which the caller must not change.
func Pow10(n int) *big.Int {
	if n < len(powersOfTen) {
		return powersOfTen[n]
	}
	return new(big.Int).Exp(powersOfTen[1], big.NewInt(int64(n)), nil)
}

// IsFinite reports whether v is neither NaN nor an infinity.
func (v Value) IsFinite() bool { return v.form == finite }

// IsNaN reports whether v is NaN.
func (v Value) IsNaN() bool { return v.form == notANumber }

// IsInfinite reports whether v is one of the infinities.
func (v Value) IsInfinite() bool { return v.form == minusInfinity || v.form == plusInfinity }

// IsZero reports whether v is 0, at any scale.
func (v Value) IsZero() bool { return v.isSmall() && v.small.IsZero() }

func (v Value) isSmall() bool { return v.form == finite && v.wide == nil }

// Scale returns the number of digits after the point.
func (v Value) Scale() int { return int(v.scale) }

// Sign returns -1, 0 or 1. NaN counts as positive.
func (v Value) Sign() int {
	switch {
	case v.form != finite:
		return min(int(v.form), 1)
	case v.wide != nil:
		return v.wide.Sign()
	}
	return v.small.Cmp(i128.Int{})
}

// Small returns the coefficient, if v is finite and has at most 38 digits.
func (v Value) Small() (i128.Int, bool) { return v.small, v.isSmall() }

// Big returns the coefficient of a finite value. The caller must not change it.
func (v Value) Big() *big.Int {
	if v.wide != nil {
		return v.wide
	}
	return v.small.Big()
}

// Digits returns the number of digits of the coefficient, which is 0 for zero.
func (v Value) Digits() int {
	if v.wide != nil {
		n := int(float64(v.wide.BitLen()) * (math.Ln2 / math.Ln10))
		if v.wide.CmpAbs(Pow10(n)) >= 0 {
			n++
		}
		return n
	}
	x := v.small.Abs()
	length := bits.Len64(x.Lo)
	if x.Hi != 0 {
		length = 64 + bits.Len64(uint64(x.Hi))
	}
	n := length * 1233 >> 12 // times log10(2)
	if !x.Less(i128.Pow10[n]) {
		n++
	}
	return n
}

// Checked returns v, or Overflow if v exceeds the limits of the type.
func (v Value) Checked() (Value, error) {
	mayBeTooLarge := v.wide != nil && v.wide.BitLen() > 3*MaxWholeDigits
	if v.scale > MaxScale || mayBeTooLarge && v.Digits()-v.Scale() > MaxWholeDigits {
		return Value{}, Overflow()
	}
	return v, nil
}

// Overflow returns the error for a value beyond the limits of the type.
func Overflow() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value overflows numeric format").
		WithDetail("A numeric has at most %d digits before the point and %d after it.", MaxWholeDigits, MaxScale)
}
