package numeric

import (
	"cmp"
	"math/big"

	"skein/internal/base/i128"
	"skein/sqlstate"
)

// QuotientDigits is the least number of significant digits of a result that cannot be exact.
const QuotientDigits = 16

// smallAt returns the coefficient at a scale that is not below that of v. It reports false if that is not small.
func (v Value) smallAt(scale int32) (i128.Int, bool) {
	shift := scale - v.scale
	if shift == 0 || shift > smallDigits {
		return v.small, v.isSmall() && (shift == 0 || v.small.IsZero())
	}
	x, exact := v.small.Mul(i128.Pow10[shift])
	return x, exact && v.isSmall() && isSmall(x)
}

// bigAt is smallAt for any size. The caller may change the result.
func (v Value) bigAt(scale int32) *big.Int {
	return new(big.Int).Mul(v.Big(), Pow10(int(scale-v.scale)))
}

// Cmp returns -1, 0 or 1. The scales do not matter.
func (v Value) Cmp(w Value) int {
	if v.form != finite || w.form != finite {
		return cmp.Compare(v.form, w.form)
	}
	scale := max(v.scale, w.scale)
	x, xSmall := v.smallAt(scale)
	y, ySmall := w.smallAt(scale)
	switch {
	case xSmall && ySmall:
		return x.Cmp(y)
	case xSmall:
		return -w.Sign()
	case ySmall:
		return v.Sign()
	}
	return v.bigAt(scale).Cmp(w.bigAt(scale))
}

// Neg returns -v.
func (v Value) Neg() Value {
	switch {
	case v.IsInfinite():
		v.form = -v.form
	case v.wide != nil:
		v.wide = new(big.Int).Neg(v.wide)
	default:
		v.small = v.small.Neg()
	}
	return v
}

// Abs returns the absolute value.
func (v Value) Abs() Value {
	if v.Sign() < 0 {
		return v.Neg()
	}
	return v
}

// Plus returns v + w at the greater scale. Unlike Add it has no limit, so it suits partial sums.
func (v Value) Plus(w Value) Value {
	switch {
	case v.form == finite && w.form == finite:
	case v.form == finite:
		return w
	case w.form == finite, v.form == w.form:
		return v
	default:
		return NaN()
	}
	scale := max(v.scale, w.scale)
	x, xSmall := v.smallAt(scale)
	y, ySmall := w.smallAt(scale)
	sum := x.Add(y)
	if wraps := (x.Hi^sum.Hi)&(y.Hi^sum.Hi) < 0; xSmall && ySmall && !wraps {
		return FromInt128(sum, int(scale))
	}
	wide := v.bigAt(scale)
	return FromBig(wide.Add(wide, w.bigAt(scale)), int(scale))
}

// Add returns v + w at the greater scale.
func (v Value) Add(w Value) (Value, error) { return v.Plus(w).Checked() }

// Sub returns v - w at the greater scale.
func (v Value) Sub(w Value) (Value, error) { return v.Plus(w.Neg()).Checked() }

// Times returns v * w at the sum of the scales. Unlike Mul it has no limit.
func (v Value) Times(w Value) Value {
	if v.form != finite || w.form != finite {
		if sign := v.Sign() * w.Sign(); sign != 0 && !v.IsNaN() && !w.IsNaN() {
			return Infinity(sign)
		}
		return NaN()
	}
	scale := int(v.scale + w.scale)
	if product, exact := v.small.Mul(w.small); exact && v.wide == nil && w.wide == nil {
		return FromInt128(product, scale)
	}
	return FromBig(new(big.Int).Mul(v.Big(), w.Big()), scale)
}

// Mul returns v * w at the sum of the scales, rounded to at most MaxScale.
func (v Value) Mul(w Value) (Value, error) {
	product := v.Times(w)
	if product.scale > MaxScale {
		product = product.Round(MaxScale, HalfAway)
	}
	return product.Checked()
}

// Weight returns the position and the value of the leading digit in base 10,000, from which PostgreSQL estimates
// the size of a result. Both are 0 for zero.
func (v Value) Weight() (weight int, leading int64) {
	if v.IsZero() {
		return 0, 0
	}
	weight = (v.Digits() - v.Scale() - 1) >> 2
	drop := v.Scale() + 4*weight
	if drop < 0 {
		return weight, int64(v.small.Abs().Lo) * i128.Pow10Int64[-drop]
	}
	return weight, int64(v.dropDigits(drop, Truncate).small.Abs().Lo)
}

// QuotientScale returns the scale that PostgreSQL gives v / w.
func QuotientScale(v, w Value) int {
	vWeight, vLeading := v.Weight()
	wWeight, wLeading := w.Weight()
	weight := vWeight - wWeight
	if vLeading <= wLeading {
		weight--
	}
	return min(max(QuotientDigits-4*weight, v.Scale(), w.Scale()), MaxPrecision)
}

// Div returns v / w, rounded to QuotientScale.
func (v Value) Div(w Value) (Value, error) {
	if !divisible(v, w) {
		return specialQuotient(v, w)
	}
	return v.DivAt(w, QuotientScale(v, w)).Checked()
}

// DivAt returns v / w, rounded half away from zero to a scale. Both must be finite, and w must not be zero.
func (v Value) DivAt(w Value, scale int) Value {
	shift := scale + w.Scale() - v.Scale()
	if bothSmall := v.wide == nil && w.wide == nil; bothSmall && shift >= 0 && shift <= 2*smallDigits {
		first := min(shift, smallDigits)
		if q, ok := i128.Product(v.small, i128.Pow10[first]).Quotient(shift-first, w.small); ok {
			return FromInt128(q, scale)
		}
	}
	dividend, divisor := v.bigAt(v.scale+int32(max(shift, 0))), w.bigAt(w.scale+int32(max(-shift, 0)))
	return FromBig(roundedQuotient(dividend, divisor, HalfAway), scale)
}

func divisible(v, w Value) bool { return v.form == finite && w.form == finite && !w.IsZero() }

func specialQuotient(v, w Value) (Value, error) {
	switch {
	case v.IsNaN(), w.IsNaN(), v.IsInfinite() && w.IsInfinite():
		return NaN(), nil
	case w.IsZero():
		return Value{}, sqlstate.New(sqlstate.DivisionByZero, "division by zero")
	case v.IsInfinite():
		return Infinity(v.Sign() * w.Sign()), nil
	}
	return Value{}, nil
}

// DivWhole returns v / w, truncated to an integer.
func (v Value) DivWhole(w Value) (Value, error) {
	if !divisible(v, w) {
		return specialQuotient(v, w)
	}
	quotient, _ := v.divMod(w)
	return quotient.Checked()
}

// Mod returns the remainder of DivWhole, at the greater scale.
func (v Value) Mod(w Value) (Value, error) {
	switch {
	case divisible(v, w):
		_, rest := v.divMod(w)
		return rest, nil
	case w.IsZero():
		return specialQuotient(v, w)
	case v.form == finite && w.IsInfinite():
		return v, nil
	}
	return NaN(), nil
}

func (v Value) divMod(w Value) (quotient, rest Value) {
	scale := max(v.scale, w.scale)
	x, xSmall := v.smallAt(scale)
	y, ySmall := w.smallAt(scale)
	if divisor, short := y.Abs().Int64(); short && xSmall && ySmall {
		q, r := x.DivMod64(uint64(divisor))
		if y.Hi < 0 {
			q = q.Neg()
		}
		return Value{small: q}, FromInt64(r, int(scale))
	}
	q, r := new(big.Int).QuoRem(v.bigAt(scale), w.bigAt(scale), new(big.Int))
	return FromBig(q, 0), FromBig(r, int(scale))
}
