package kernel

import (
	"math"

	"skein/internal/base/floats"
	"skein/internal/base/i128"
	"skein/internal/base/simd"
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

// after slices the operands and the results past their first done elements.
func after[A, B, R any](done int, a []A, b []B, out []R) ([]A, []B, []R) {
	a = a[done:]
	return a, b[done:][:len(a)], out[done:][:len(a)]
}

func addLoop[T Signed](a, b, out []T) bool {
	a, b, out = after(simd.Add(out, a, b), a, b, out)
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
	a, b, out = after(simd.Subtract(out, a, b), a, b, out)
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
	a, b, out = after(simd.Multiply(out, a, b), a, b, out)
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
		return binaryLoop(forDoubles(floats.Add, func(a, b, out []T) bool {
			b, out = b[:len(a)], out[:len(a)]
			bad := false
			for i, x := range a {
				out[i] = x + b[i]
				bad = bad || out[i]-out[i] != 0
			}
			return bad
		}), func(x, y T) error { return CheckFloat(x+y, x, y) })
	case "-":
		return binaryLoop(forDoubles(floats.Subtract, func(a, b, out []T) bool {
			b, out = b[:len(a)], out[:len(a)]
			bad := false
			for i, x := range a {
				out[i] = x - b[i]
				bad = bad || out[i]-out[i] != 0
			}
			return bad
		}), func(x, y T) error { return CheckFloat(x-y, x, y) })
	case "*":
		return binaryLoop(forDoubles(floats.Multiply, func(a, b, out []T) bool {
			b, out = b[:len(a)], out[:len(a)]
			bad := false
			for i, x := range a {
				p := x * b[i]
				out[i] = p
				bad = bad || p-p != 0 || p == 0
			}
			return bad
		}), func(x, y T) error {
			if p := x * y; p == 0 && x != 0 && y != 0 {
				return FloatUnderflow()
			}
			return CheckFloat(x*y, x, y)
		})
	case "/":
		return binaryLoop(forDoubles(floats.Divide, func(a, b, out []T) bool {
			b, out = b[:len(a)], out[:len(a)]
			bad := false
			for i, x := range a {
				q := x / b[i]
				out[i] = q
				bad = bad || q-q != 0 || q == 0 || b[i] == 0
			}
			return bad
		}), func(x, y T) error {
			if y == 0 && x == x {
				return DivisionByZero()
			}
			if q := x / y; q == 0 && x != 0 && !math.IsInf(float64(y), 0) {
				return FloatUnderflow()
			}
			return CheckFloat(x/y, x, y)
		})
	case "%":
		return binaryLoop(func(a, b, out []T) bool {
			bad := false
			for i, x := range a {
				out[i] = T(math.Mod(float64(x), float64(b[i])))
				bad = bad || b[i] == 0
			}
			return bad
		}, func(x, y T) error {
			if y == 0 && x == x {
				return DivisionByZero()
			}
			return nil
		})
	}
	return nil
}

// FloatDivide makes the kernel of IEEE 754's division, which never fails.
func FloatDivide[T Float]() Func {
	return binaryLoop(func(a, b, out []T) bool {
		b, out = b[:len(a)], out[:len(a)]
		for i, x := range a {
			out[i] = x / b[i]
		}
		return false
	}, func(_, _ T) error { return nil })
}

// forDoubles returns doubles if T is float64, and reals otherwise.
func forDoubles[T Float](doubles func(a, b, out []float64) bool, reals func(a, b, out []T) bool) func(a, b, out []T) bool {
	if loop, ok := any(doubles).(func(a, b, out []T) bool); ok {
		return loop
	}
	return reals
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
