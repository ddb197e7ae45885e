package mathfn

import (
	"math"

	"skein/catalog"
	"skein/internal/exec/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() { scalar.Register(integerFunctions()...) }

// integerFunctions are number theory, bits and histograms.
func integerFunctions() []*scalar.Function {
	return []*scalar.Function{
		{Name: "gcd", Doc: "Greatest common divisor.", Overloads: integerForms(gcdOf[int16], gcdOf[int32], gcdOf[int64])[1:]},
		{Name: "lcm", Doc: "Least common multiple.", Overloads: integerForms(lcmOf[int16], lcmOf[int32], lcmOf[int64])[1:]},
		{Name: "&", Infix: true, Doc: "Bitwise AND.", Overloads: integerForms(and[int16], and[int32], and[int64])},
		{Name: "|", Infix: true, Doc: "Bitwise OR.", Overloads: integerForms(or[int16], or[int32], or[int64])},
		{Name: "#", Infix: true, Doc: "Bitwise XOR.", Overloads: integerForms(xor[int16], xor[int32], xor[int64])},
		{Name: "<<", Infix: true, Doc: "Left shift. The shift count is taken modulo the width.", Overloads: shifts(shiftLeft[int16], shiftLeft[int32], shiftLeft[int64])},
		{Name: ">>", Infix: true, Doc: "Arithmetic right shift. The shift count is taken modulo the width.", Overloads: shifts(shiftRight[int16], shiftRight[int32], shiftRight[int64])},
		{Name: "div", Doc: "Integer quotient of decimals, truncated towards zero.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Decimal, scalar.Decimal}, Result: scalar.Returns(catalog.Decimal(catalog.MaxDecimalPrecision, 0)), Make: makeDecimalDiv}}},
		{Name: "width_bucket", Doc: "The bucket number in an equal-width histogram. The arguments are value, two bounds and bucket count.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Double, scalar.Double, scalar.Double, scalar.Int4}, Result: scalar.Returns(catalog.Integer), Make: scalar.Plain(widthBucketKernel)}}},
	}
}

// integerForms are the overloads of a function of two integers of one type.
func integerForms(f2 func(a, b int16) (int16, error), f4 func(a, b int32) (int32, error), f8 func(a, b int64) (int64, error)) []scalar.Overload {
	return []scalar.Overload{
		{Params: []scalar.Kind{scalar.Int2, scalar.Int2}, Result: scalar.Returns(catalog.SmallInt), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f2), nil }},
		{Params: []scalar.Kind{scalar.Int4, scalar.Int4}, Result: scalar.Returns(catalog.Integer), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f4), nil }},
		{Params: []scalar.Kind{scalar.Int8, scalar.Int8}, Result: scalar.Returns(catalog.BigInt), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f8), nil }},
	}
}

func shifts(f2 func(a int16, n int32) (int16, error), f4 func(a, n int32) (int32, error), f8 func(a int64, n int32) (int64, error)) []scalar.Overload {
	return []scalar.Overload{
		{Params: []scalar.Kind{scalar.Int2, scalar.Int4}, Result: scalar.Returns(catalog.SmallInt), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f2), nil }},
		{Params: []scalar.Kind{scalar.Int4, scalar.Int4}, Result: scalar.Returns(catalog.Integer), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f4), nil }},
		{Params: []scalar.Kind{scalar.Int8, scalar.Int4}, Result: scalar.Returns(catalog.BigInt), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(f8), nil }},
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

// BitNot is the unary ~, an overload beside the regular expression operator's.
func BitNot() []scalar.Overload {
	return []scalar.Overload{
		{Params: []scalar.Kind{scalar.Int2}, Result: scalar.Returns(catalog.SmallInt), Make: notKernel[int16]},
		{Params: []scalar.Kind{scalar.Int4}, Result: scalar.Returns(catalog.Integer), Make: notKernel[int32]},
		{Params: []scalar.Kind{scalar.Int8}, Result: scalar.Returns(catalog.BigInt), Make: notKernel[int64]},
	}
}

func notKernel[T kernel.Signed](*kernel.CallSite) (kernel.Func, error) {
	return kernel.PerRow(func(x T) (T, error) { return ^x, nil }), nil
}
