package kernel

import (
	"math"
	"math/bits"

	"skein/internal/exec/i128"
	"skein/sqlstate"
)

// Signed is the set of Go types that hold SQL integers.
type Signed interface{ ~int16 | ~int32 | ~int64 }

// Float is the set of Go types that hold SQL floating-point numbers.
type Float interface{ ~float32 | ~float64 }

// IntRangeError returns the overflow error for the integer type T.
func IntRangeError[T Signed]() error {
	var x T
	switch any(x).(type) {
	case int16:
		return sqlstate.New(sqlstate.NumericOutOfRange, "smallint out of range")
	case int32:
		return sqlstate.New(sqlstate.NumericOutOfRange, "integer out of range")
	}
	return sqlstate.New(sqlstate.NumericOutOfRange, "bigint out of range")
}

// DivisionByZero returns the error for a division by zero.
func DivisionByZero() error {
	return sqlstate.New(sqlstate.DivisionByZero, "division by zero")
}

// MinOf returns the smallest value of T.
func MinOf[T Signed]() T {
	one := T(1)
	for one<<1 > 0 {
		one <<= 1
	}
	return one << 1
}

func addLoop[T Signed](a, b, out []T) bool {
	b, out = b[:len(a)], out[:len(a)]
	var over T
	for i, x := range a {
		y := b[i]
		s := x + y
		over |= (x ^ s) & (y ^ s)
		out[i] = s
	}
	return over < 0
}

func subLoop[T Signed](a, b, out []T) bool {
	b, out = b[:len(a)], out[:len(a)]
	var over T
	for i, x := range a {
		y := b[i]
		s := x - y
		over |= (x ^ y) & (x ^ s)
		out[i] = s
	}
	return over < 0
}

func mulLoop[T Signed](a, b, out []T) bool {
	b, out = b[:len(a)], out[:len(a)]
	over := false
	for i, x := range a {
		p, lost := mulOne(x, b[i])
		over = over || lost
		out[i] = p
	}
	return over
}

// mulOne multiplies and reports whether the product does not fit.
func mulOne[T Signed](x, y T) (T, bool) {
	p := i128.Mul64(int64(x), int64(y))
	t := T(p.Lo)
	return t, i128.From64(int64(t)) != p
}

func divLoop[T Signed](a, b, out []T) bool {
	b, out = b[:len(a)], out[:len(a)]
	bad := false
	least := MinOf[T]()
	var d divisor
	for i, x := range a {
		y := b[i]
		if y == 0 || (y == -1 && x == least) {
			bad = true
			out[i] = 0
			continue
		}
		if int64(y) != d.value {
			d.set(int64(y))
		}
		out[i] = T(d.divide(int64(x)))
	}
	return bad
}

func modLoop[T Signed](a, b, out []T) bool {
	b, out = b[:len(a)], out[:len(a)]
	bad := false
	var d divisor
	for i, x := range a {
		y := b[i]
		if y == 0 || y == -1 {
			bad = bad || y == 0
			out[i] = 0
			continue
		}
		if int64(y) != d.value {
			d.set(int64(y))
		}
		out[i] = x - y*T(d.divide(int64(x)))
	}
	return bad
}

// IntArith returns the kernel of a binary integer operator, or nil if op is unknown.
func IntArith[T Signed](op string) Func {
	switch op {
	case "+":
		return binaryLoop(addLoop[T], func(x, y T) error {
			if s := x + y; (x^s)&(y^s) < 0 {
				return IntRangeError[T]()
			}
			return nil
		})
	case "-":
		return binaryLoop(subLoop[T], func(x, y T) error {
			if s := x - y; (x^y)&(x^s) < 0 {
				return IntRangeError[T]()
			}
			return nil
		})
	case "*":
		return binaryLoop(mulLoop[T], func(x, y T) error {
			if _, lost := mulOne(x, y); lost {
				return IntRangeError[T]()
			}
			return nil
		})
	case "/":
		return binaryLoop(divLoop[T], func(x, y T) error {
			switch {
			case y == 0:
				return DivisionByZero()
			case y == -1 && x == MinOf[T]():
				return IntRangeError[T]()
			}
			return nil
		})
	case "%":
		return binaryLoop(modLoop[T], func(_, y T) error {
			if y == 0 {
				return DivisionByZero()
			}
			return nil
		})
	}
	return nil
}

// Negate returns the kernel of integer negation. Overflow is an error.
func Negate[T Signed]() Func {
	least := MinOf[T]()
	return UnaryLoop(func(a, out []T) bool {
		bad := false
		for i, x := range a {
			bad = bad || x == least
			out[i] = -x
		}
		return bad
	}, func(x T) error {
		if x == least {
			return IntRangeError[T]()
		}
		return nil
	})
}

// Abs returns the kernel of the integer absolute value. Overflow is an error.
func Abs[T Signed]() Func {
	least := MinOf[T]()
	return UnaryLoop(func(a, out []T) bool {
		bad := false
		for i, x := range a {
			bad = bad || x == least
			if x < 0 {
				x = -x
			}
			out[i] = x
		}
		return bad
	}, func(x T) error {
		if x == least {
			return IntRangeError[T]()
		}
		return nil
	})
}

// FloatArith makes the kernel of one floating-point operator. As in
// PostgreSQL a finite operation that overflows or underflows is an error.
func FloatArith[T Float](op string) Func {
	switch op {
	case "+":
		return binaryLoop(func(a, b, out []T) bool {
			b, out = b[:len(a)], out[:len(a)]
			bad := false
			for i, x := range a {
				out[i] = x + b[i]
				bad = bad || out[i]-out[i] != 0
			}
			return bad
		}, func(x, y T) error { return CheckFloat(x+y, x, y) })
	case "-":
		return binaryLoop(func(a, b, out []T) bool {
			b, out = b[:len(a)], out[:len(a)]
			bad := false
			for i, x := range a {
				out[i] = x - b[i]
				bad = bad || out[i]-out[i] != 0
			}
			return bad
		}, func(x, y T) error { return CheckFloat(x-y, x, y) })
	case "*":
		return binaryLoop(func(a, b, out []T) bool {
			b, out = b[:len(a)], out[:len(a)]
			bad := false
			for i, x := range a {
				p := x * b[i]
				out[i] = p
				bad = bad || p-p != 0 || p == 0
			}
			return bad
		}, func(x, y T) error {
			if p := x * y; p == 0 && x != 0 && y != 0 {
				return FloatUnderflow()
			}
			return CheckFloat(x*y, x, y)
		})
	case "/":
		return binaryLoop(func(a, b, out []T) bool {
			b, out = b[:len(a)], out[:len(a)]
			bad := false
			for i, x := range a {
				q := x / b[i]
				out[i] = q
				bad = bad || q-q != 0 || q == 0 || b[i] == 0
			}
			return bad
		}, func(x, y T) error {
			if y == 0 && x == x {
				return DivisionByZero()
			}
			if q := x / y; q == 0 && x != 0 && !math.IsInf(float64(y), 0) {
				return FloatUnderflow()
			}
			return CheckFloat(x/y, x, y)
		})
	}
	return nil
}

// CheckFloat returns an overflow error if the result r is infinite although the operands
// x and y are not.
func CheckFloat[T Float](r, x, y T) error {
	if math.IsInf(float64(r), 0) && !math.IsInf(float64(x), 0) && !math.IsInf(float64(y), 0) {
		return sqlstate.New(sqlstate.NumericOutOfRange, "value out of range: overflow")
	}
	return nil
}

// FloatUnderflow returns the error for a floating-point underflow.
func FloatUnderflow() error {
	return sqlstate.New(sqlstate.NumericOutOfRange, "value out of range: underflow")
}

// FloatUnary returns a kernel that applies fn, which cannot fail, to every value.
func FloatUnary[T Float](fn func(T) T) Func {
	return UnaryLoop(func(a, out []T) bool {
		for i, x := range a {
			out[i] = fn(x)
		}
		return false
	}, func(T) error { return nil })
}

// mulDiv128 is x*m/d with half away from zero rounding, false on overflow of
// 127 bits. m and d are positive or negative, d not zero.
func mulDiv128(x, m, d i128.Int) (i128.Int, bool) {
	if x.IsZero() {
		return x, true
	}
	negative := (x.Hi < 0) != ((m.Hi < 0) != (d.Hi < 0))
	ax, am, ad := x.Abs(), m.Abs(), d.Abs()
	if ad.Hi != 0 {
		return mulDivBig(x, m, d)
	}
	p3, p2, p1, p0 := mul128full(ax, am)
	q1, q0, rem, ok := div256by64(p3, p2, p1, p0, ad.Lo)
	if !ok {
		return i128.Int{}, false
	}
	if rem >= ad.Lo-rem { // 2*rem >= d without overflow
		var carry uint64
		q0, carry = bits.Add64(q0, 1, 0)
		q1 += carry
	}
	if int64(q1) < 0 {
		return i128.Int{}, false
	}
	r := i128.Int{Lo: q0, Hi: int64(q1)}
	if negative {
		r = r.Neg()
	}
	return r, true
}

// mul128full is the 256-bit product of two non-negative numbers.
func mul128full(a, b i128.Int) (p3, p2, p1, p0 uint64) {
	ah, bh := uint64(a.Hi), uint64(b.Hi)
	h00, p0 := bits.Mul64(a.Lo, b.Lo)
	h01, l01 := bits.Mul64(a.Lo, bh)
	h10, l10 := bits.Mul64(ah, b.Lo)
	h11, l11 := bits.Mul64(ah, bh)
	p1, c1 := bits.Add64(h00, l01, 0)
	p1, c2 := bits.Add64(p1, l10, 0)
	p2, c3 := bits.Add64(h01, h10, c1)
	p2, c4 := bits.Add64(p2, l11, c2)
	p3 = h11 + c3 + c4
	return p3, p2, p1, p0
}

// div256by64 divides and reports false when the quotient exceeds 128 bits.
func div256by64(p3, p2, p1, p0, d uint64) (q1, q0, rem uint64, ok bool) {
	if p3|p2 == 0 && p1 < d {
		q0, rem = bits.Div64(p1, p0, d)
		return 0, q0, rem, true
	}
	if p3 != 0 {
		var q3 uint64
		q3, rem = bits.Div64(0, p3, d)
		if q3 != 0 {
			return 0, 0, 0, false
		}
	}
	q2, rem := bits.Div64(rem, p2, d)
	if q2 != 0 {
		return 0, 0, 0, false
	}
	q1, rem = bits.Div64(rem, p1, d)
	q0, rem = bits.Div64(rem, p0, d)
	return q1, q0, rem, true
}
