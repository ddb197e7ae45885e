package i128

import (
	"math/big"
	"math/bits"

	"github.com/apache/arrow-go/v18/arrow/decimal128"
)

// Int is a two's complement integer in decimal128's memory layout.
type Int struct {
	Lo uint64 // low 64 bits
	Hi int64  // high 64 bits
}

// From64 converts an int64.
func From64(x int64) Int { return Int{uint64(x), x >> 63} }

// FromNum converts an Arrow decimal128 value.
func FromNum(n decimal128.Num) Int { return Int{n.LowBits(), n.HighBits()} }

// Num converts a to an Arrow decimal128 value.
func (a Int) Num() decimal128.Num { return decimal128.New(a.Hi, a.Lo) }

// Add returns a+b modulo 2^128.
func (a Int) Add(b Int) Int {
	lo, carry := bits.Add64(a.Lo, b.Lo, 0)
	return Int{lo, a.Hi + b.Hi + int64(carry)}
}

// Sub returns a-b modulo 2^128.
func (a Int) Sub(b Int) Int {
	lo, borrow := bits.Sub64(a.Lo, b.Lo, 0)
	return Int{lo, a.Hi - b.Hi - int64(borrow)}
}

// Neg returns -a modulo 2^128.
func (a Int) Neg() Int { return Int{}.Sub(a) }

// Abs returns the absolute value of a. The smallest Int is returned unchanged.
func (a Int) Abs() Int {
	if a.Hi < 0 {
		return a.Neg()
	}
	return a
}

// Less reports whether a < b.
func (a Int) Less(b Int) bool {
	return a.Hi < b.Hi || (a.Hi == b.Hi && a.Lo < b.Lo)
}

// Cmp returns -1, 0 or 1 if a is less than, equal to or greater than b.
func (a Int) Cmp(b Int) int {
	switch {
	case a.Less(b):
		return -1
	case a == b:
		return 0
	}
	return 1
}

// IsZero reports whether a is 0.
func (a Int) IsZero() bool { return a.Lo == 0 && a.Hi == 0 }

// Int64 converts a to an int64 and reports whether it fits.
func (a Int) Int64() (int64, bool) {
	x := int64(a.Lo)
	return x, a.Hi == x>>63
}

// Mul64 returns the exact product of a and b.
func Mul64(a, b int64) Int {
	hi, lo := bits.Mul64(uint64(a), uint64(b))
	return Int{lo, int64(hi) - (a>>63)&b - (b>>63)&a}
}

// Mul multiplies modulo 2^128 and reports whether the result is exact.
func (a Int) Mul(b Int) (Int, bool) {
	if x, ok := a.Int64(); ok {
		if y, ok := b.Int64(); ok {
			return Mul64(x, y), true
		}
	}
	negative := (a.Hi < 0) != (b.Hi < 0)
	x, y := a.Abs(), b.Abs()
	hi, lo := bits.Mul64(x.Lo, y.Lo)
	h1, l1 := bits.Mul64(uint64(x.Hi), y.Lo)
	h2, l2 := bits.Mul64(x.Lo, uint64(y.Hi))
	hi, c1 := bits.Add64(hi, l1, 0)
	hi, c2 := bits.Add64(hi, l2, 0)
	exact := h1|h2|c1|c2 == 0 && (x.Hi == 0 || y.Hi == 0) && int64(hi) >= 0
	r := Int{lo, int64(hi)}
	if negative {
		r = r.Neg()
	}
	return r, exact
}

// DivMod64 divides by a positive number; the remainder has the dividend's sign.
func (a Int) DivMod64(d uint64) (q Int, r int64) {
	x := a.Abs()
	hi, rem := uint64(0), uint64(x.Hi)
	if rem >= d {
		hi, rem = rem/d, rem%d
	}
	lo, rem := bits.Div64(rem, x.Lo, d)
	q = Int{lo, int64(hi)}
	if a.Hi < 0 {
		return q.Neg(), -int64(rem)
	}
	return q, int64(rem)
}

// Big converts a to a big.Int.
func (a Int) Big() *big.Int {
	b := new(big.Int).SetInt64(a.Hi)
	b.Lsh(b, 64)
	return b.Add(b, new(big.Int).SetUint64(a.Lo))
}

// FromBig converts x and reports whether it fits.
func FromBig(x *big.Int) (Int, bool) {
	if x.BitLen() > 127 {
		return Int{}, false
	}
	var mag [2]uint64
	abs := new(big.Int).Abs(x)
	mag[0] = new(big.Int).And(abs, maxUint64).Uint64()
	mag[1] = new(big.Int).Rsh(abs, 64).Uint64()
	r := Int{mag[0], int64(mag[1])}
	if x.Sign() < 0 {
		r = r.Neg()
	}
	return r, true
}

// maxUint64 is 2^64-1; it is never written to.
var maxUint64 = new(big.Int).SetUint64(1<<64 - 1)

// Pow10 holds 10^0 to 10^38; it is never written to.
var Pow10 = func() (p [39]Int) {
	p[0] = From64(1)
	for i := 1; i < len(p); i++ {
		p[i], _ = p[i-1].Mul(From64(10))
	}
	return p
}()

// Pow10Int64 holds 10^0 to 10^18; it is never written to.
var Pow10Int64 = func() (p [19]int64) {
	for i := range p {
		p[i] = int64(Pow10[i].Lo)
	}
	return p
}()

// Float64 converts a to the nearest float64. Magnitudes above 2^64 are rounded twice,
// and are within one ulp of PostgreSQL's result.
func (a Int) Float64() float64 {
	if x, ok := a.Int64(); ok {
		return float64(x)
	}
	f, _ := new(big.Float).SetInt(a.Big()).Float64()
	return f
}
