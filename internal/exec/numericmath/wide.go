package numericmath

import (
	"math"
	"math/big"

	"skein/internal/types/numeric"
)

// The functions in this file work at any precision.

func wideSqrt(x numeric.Value, scale int) numeric.Value {
	square := x.Round(2*(scale+1), numeric.Truncate).Big()
	return numeric.FromBig(new(big.Int).Sqrt(square), scale+1).Round(scale, numeric.HalfAway)
}

func wideExp(x numeric.Value, scale int) numeric.Value {
	bits := bitsFor(scale + int(nearestFloat(x)*log10E))
	return fromBigFloat(bigExp(toBigFloat(x, bits), bits), scale)
}

func wideLn(x numeric.Value, scale int) numeric.Value {
	bits := bitsFor(scale)
	return fromBigFloat(bigLn(toBigFloat(x, bits), bits), scale)
}

// widePower returns x^n, which has about that many digits at the scale.
func widePower(x numeric.Value, n, digits, scale int) numeric.Value {
	base := toBigFloat(x, bitsFor(digits))
	if n < 0 {
		base.Quo(bigOne, base)
	}
	times := func(a, b *big.Float) *big.Float { return new(big.Float).Mul(a, b) }
	return fromBigFloat(repeat(bigOne, base, max(n, -n), times), scale)
}

var bigOne = big.NewFloat(1)

// bitsFor returns the precision for a result of some digits. An exponent takes up to 32 of the spare bits.
func bitsFor(digits int) uint { return uint(max(digits, 0)*10/3 + 96) }

func newFloat(bits uint) *big.Float { return new(big.Float).SetPrec(bits) }

func toBigFloat(x numeric.Value, bits uint) *big.Float {
	z := newFloat(bits).SetInt(x.Big())
	return z.Quo(z, newFloat(bits).SetInt(numeric.Pow10(x.Scale())))
}

func fromBigFloat(x *big.Float, scale int) numeric.Value {
	z := newFloat(x.Prec()).SetInt(numeric.Pow10(scale + 1))
	tenths, _ := z.Mul(z, x).Int(nil)
	return numeric.FromBig(tenths, scale+1).Round(scale, numeric.HalfAway)
}

// bigExp halves x until Taylor's series is short, sums that in fixed point, and squares the sum as often.
func bigExp(x *big.Float, bits uint) *big.Float {
	halvings := uint(max(x.MantExp(nil)+int(math.Sqrt(float64(bits))), 0))
	point := bits + halvings
	reduced, _ := new(big.Float).SetMantExp(x, int(bits)).Int(nil)
	var sum, term, product, divisor, rest big.Int
	term.SetBit(&term, int(point), 1)
	for k := int64(1); term.Sign() != 0; k++ {
		sum.Add(&sum, &term)
		term.QuoRem(product.Rsh(product.Mul(&term, reduced), point), divisor.SetInt64(k), &rest)
	}
	z, spare := newFloat(point).SetInt(&sum), newFloat(point)
	z.SetMantExp(z, -int(point))
	for range halvings {
		z, spare = spare.Mul(z, z), z
	}
	return z
}

// bigLn solves e^y = x by Halley's method, of which each step triples the correct bits after the point.
func bigLn(x *big.Float, bits uint) *big.Float {
	const floatBits = 32 // that are correct after the point, for the largest x
	if bits <= floatBits {
		var mantissa big.Float
		twos := x.MantExp(&mantissa)
		m, _ := mantissa.Float64()
		return big.NewFloat(math.Log(m) + float64(twos)*math.Ln2)
	}
	y, working := bigLn(x, bits/3+1), bits+32
	power := bigExp(y, working)
	step := newFloat(working).Sub(x, power)
	step.Quo(step, power.Add(x, power))
	return step.Add(y, step.SetMantExp(step, 1))
}
