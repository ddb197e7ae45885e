package scalar

import (
	"math"

	"skein/catalog"
	"skein/internal/exec/i128"
	"skein/internal/exec/kernel"
	"skein/sqlstate"
)

// integerFunctions are number theory, bits and histograms.
func integerFunctions() []*Function {
	return []*Function{
		{name: "gcd", doc: "Greatest common divisor.", overloads: integerForms(gcdOf[int16], gcdOf[int32], gcdOf[int64])[1:]},
		{name: "lcm", doc: "Least common multiple.", overloads: integerForms(lcmOf[int16], lcmOf[int32], lcmOf[int64])[1:]},
		{name: "&", infix: true, doc: "Bitwise AND.", overloads: integerForms(and[int16], and[int32], and[int64])},
		{name: "|", infix: true, doc: "Bitwise OR.", overloads: integerForms(or[int16], or[int32], or[int64])},
		{name: "#", infix: true, doc: "Bitwise XOR.", overloads: integerForms(xor[int16], xor[int32], xor[int64])},
		{name: "<<", infix: true, doc: "Left shift. The shift count is taken modulo the width.", overloads: shifts(shiftLeft[int16], shiftLeft[int32], shiftLeft[int64])},
		{name: ">>", infix: true, doc: "Arithmetic right shift. The shift count is taken modulo the width.", overloads: shifts(shiftRight[int16], shiftRight[int32], shiftRight[int64])},
		{name: "div", doc: "Integer quotient of decimals, truncated towards zero.", overloads: []overload{
			{params: []kind{kDecimal, kDecimal}, result: returns(catalog.Decimal(catalog.MaxDecimalPrecision, 0)), make: makeDecimalDiv}}},
		{name: "width_bucket", doc: "The bucket number in an equal-width histogram. The arguments are value, two bounds and bucket count.",
			overloads: []overload{{params: []kind{kDouble, kDouble, kDouble, kInt4}, result: returns(catalog.Integer), make: plain(widthBucketKernel)}}},
	}
}

// integerForms are the overloads of a function of two integers of one type.
func integerForms(f2 func(a, b int16) (int16, error), f4 func(a, b int32) (int32, error), f8 func(a, b int64) (int64, error)) []overload {
	return []overload{
		{params: []kind{kInt2, kInt2}, result: returns(catalog.SmallInt), make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f2), nil }},
		{params: []kind{kInt4, kInt4}, result: returns(catalog.Integer), make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f4), nil }},
		{params: []kind{kInt8, kInt8}, result: returns(catalog.BigInt), make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f8), nil }},
	}
}

func shifts(f2 func(a int16, n int32) (int16, error), f4 func(a, n int32) (int32, error), f8 func(a int64, n int32) (int64, error)) []overload {
	return []overload{
		{params: []kind{kInt2, kInt4}, result: returns(catalog.SmallInt), make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f2), nil }},
		{params: []kind{kInt4, kInt4}, result: returns(catalog.Integer), make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f4), nil }},
		{params: []kind{kInt8, kInt4}, result: returns(catalog.BigInt), make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f8), nil }},
	}
}

func and[T kernel.Signed](a, b T) (T, error) { return a & b, nil }
func or[T kernel.Signed](a, b T) (T, error)  { return a | b, nil }
func xor[T kernel.Signed](a, b T) (T, error) { return a ^ b, nil }

// places is a number of places to shift, modulo the width of what is computed
// in: PostgreSQL shifts smallints as integers.
func places[T kernel.Signed](n int32) int32 {
	var t T
	if _, wide := any(t).(int64); wide {
		return n & 63
	}
	return n & 31
}

func shiftLeft[T kernel.Signed](a T, n int32) (T, error)  { return a << places[T](n), nil }
func shiftRight[T kernel.Signed](a T, n int32) (T, error) { return a >> places[T](n), nil }

func gcdOf[T kernel.Signed](a, b T) (T, error) {
	for b != 0 {
		a, b = b, remainder(a, b)
	}
	if a < 0 {
		a = -a
		if a < 0 {
			return 0, kernel.IntRangeError[T]()
		}
	}
	return a, nil
}

// remainder is a % b without the trap of the least integer and -1.
func remainder[T kernel.Signed](a, b T) T {
	if b == -1 {
		return 0
	}
	return a % b
}

func lcmOf[T kernel.Signed](a, b T) (T, error) {
	if a == 0 || b == 0 {
		return 0, nil
	}
	g, err := gcdOf(a, b)
	if err != nil {
		return 0, err
	}
	wide := i128.Mul64(int64(a/g), int64(b)).Abs()
	r, ok := wide.Int64()
	if !ok || r != int64(T(r)) {
		return 0, kernel.IntRangeError[T]()
	}
	return T(r), nil
}

func makeDecimalDiv(site *kernel.CallSite) (kernel.Func, error) {
	_, s1, _ := kernel.DecimalParts(site.Args[0])
	_, s2, _ := kernel.DecimalParts(site.Args[1])
	return kernel.WideBinary(func(a, b i128.Int) (i128.Int, error) {
		if b.IsZero() {
			return a, kernel.DivisionByZero()
		}
		x, y := a.Big(), b.Big()
		if s1 < s2 {
			x.Mul(x, i128.Pow10[s2-s1].Big())
		} else {
			y.Mul(y, i128.Pow10[s1-s2].Big())
		}
		q, ok := i128.FromBig(x.Quo(x, y))
		if !ok || !kernel.InPrecision(q, catalog.MaxDecimalPrecision) {
			return q, kernel.DecimalRangeError(catalog.MaxDecimalPrecision, 0)
		}
		return q, nil
	}), nil
}

func widthBucketKernel(f *kernel.Frame) error {
	out := kernel.FixedOut[int32](f)
	return f.Each(func(i int) (err error) {
		out[i], err = widthBucket(kernel.At[float64](f.Args[0], i), kernel.At[float64](f.Args[1], i), kernel.At[float64](f.Args[2], i), kernel.At[int32](f.Args[3], i))
		return err
	})
}

// invalidBuckets is PostgreSQL's invalid_argument_for_width_bucket_function.
const invalidBuckets = sqlstate.Code("2201G")

func widthBucket(x, low, high float64, count int32) (int32, error) {
	switch {
	case count <= 0:
		return 0, sqlstate.New(invalidBuckets, "count must be greater than zero")
	case math.IsNaN(x) || math.IsNaN(low) || math.IsNaN(high):
		return 0, sqlstate.New(invalidBuckets, "operand, lower bound, and upper bound cannot be NaN")
	case math.IsInf(low, 0) || math.IsInf(high, 0):
		return 0, sqlstate.New(invalidBuckets, "lower and upper bounds must be finite")
	case low == high:
		return 0, sqlstate.New(invalidBuckets, "lower bound cannot equal upper bound")
	}
	if low > high {
		x, low, high = -x, -low, -high
	}
	switch {
	case x < low:
		return 0, nil
	case x >= high:
		if count == math.MaxInt32 {
			return 0, kernel.IntRangeError[int32]()
		}
		return count + 1, nil
	}
	// Halves keep the differences of extreme bounds finite.
	return min(int32(float64(count)*((x/2-low/2)/(high/2-low/2)))+1, count), nil
}

// bitNot is the unary ~, an overload beside the regular expression operator's.
func bitNot() []overload {
	return []overload{
		{params: []kind{kInt2}, result: returns(catalog.SmallInt), make: notKernel[int16]},
		{params: []kind{kInt4}, result: returns(catalog.Integer), make: notKernel[int32]},
		{params: []kind{kInt8}, result: returns(catalog.BigInt), make: notKernel[int64]},
	}
}

func notKernel[T kernel.Signed](*kernel.CallSite) (kernel.Func, error) {
	return kernel.PerRow(func(x T) (T, error) { return ^x, nil }), nil
}
