package scalar

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/execerr"
	"skein/internal/exec/i128"
	"skein/internal/exec/kernel"
	"skein/sqlstate"
)

func mathFunctions() []*Function {
	double := returns(catalog.Double)
	real1 := func(fn func(float64) (float64, error)) []overload {
		return []overload{{params: []kind{kDouble}, result: double, make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow(fn), nil }}}
	}
	real2 := func(fn func(a, b float64) (float64, error)) overload {
		return overload{params: []kind{kDouble, kDouble}, result: double, make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(fn), nil }}
	}
	logOverloads := append(real1(func(x float64) (float64, error) { return logarithm(x, math.Log10) }), real2(func(b, x float64) (float64, error) {
		lb, err := logarithm(b, math.Log)
		if err != nil {
			return 0, err
		}
		lx, err := logarithm(x, math.Log)
		if err == nil && lb == 0 {
			return 0, kernel.DivisionByZero()
		}
		return lx / lb, err
	}))
	return []*Function{
		{name: "abs", doc: "Absolute value.", overloads: []overload{{params: []kind{pNumber}, result: returnsArg(0), make: makeAbs}}},
		{name: "sign", doc: "-1, 0 or 1.", overloads: []overload{
			{params: []kind{kDouble}, result: double, make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.FloatUnary(signOf), nil }},
			{params: []kind{kDecimal}, result: returns(catalog.Decimal(1, 0)), make: makeDecimalSign},
		}},
		{name: "ceil", aliases: []string{"ceiling"}, doc: "Rounds up to an integer.", overloads: rounding(kernel.RoundCeil, math.Ceil)},
		{name: "floor", doc: "Rounds down to an integer.", overloads: rounding(kernel.RoundFloor, math.Floor)},
		{name: "round", doc: "Rounds to the nearest integer, or a decimal to n places. Halves round away from zero in decimals and to even in doubles.",
			overloads: append(rounding(kernel.RoundHalfAway, math.RoundToEven), placesOverload(kernel.RoundHalfAway))},
		{name: "trunc", doc: "Truncates towards zero to an integer, or a decimal to n places.",
			overloads: append(rounding(kernel.RoundTruncate, math.Trunc), placesOverload(kernel.RoundTruncate))},
		{name: "sqrt", doc: "Square root.", overloads: real1(func(x float64) (float64, error) {
			if x < 0 {
				return 0, sqlstate.New(sqlstate.InvalidPowerArgument, "cannot take square root of a negative number")
			}
			return math.Sqrt(x), nil
		})},
		{name: "power", aliases: []string{"pow", "^"}, doc: "The first argument raised to the second.", overloads: []overload{real2(power)}},
		{name: "exp", doc: "e raised to the argument.", overloads: real1(func(x float64) (float64, error) {
			r := math.Exp(x)
			if r == 0 && !math.IsInf(x, 0) {
				return 0, kernel.FloatUnderflow()
			}
			return r, kernel.CheckFloat(r, x, 0)
		})},
		{name: "ln", doc: "Natural logarithm.", overloads: real1(func(x float64) (float64, error) { return logarithm(x, math.Log) })},
		{name: "log", aliases: []string{"log10"}, doc: "Logarithm to base 10, or to the base given first.", overloads: logOverloads},
	}
}

func logarithm(x float64, fn func(float64) float64) (float64, error) {
	switch {
	case x == 0:
		return 0, sqlstate.New(sqlstate.InvalidLogArgument, "cannot take logarithm of zero")
	case x < 0:
		return 0, sqlstate.New(sqlstate.InvalidLogArgument, "cannot take logarithm of a negative number")
	}
	return fn(x), nil
}

func power(a, b float64) (float64, error) {
	switch {
	case a == 0 && b < 0:
		return 0, sqlstate.New(sqlstate.InvalidPowerArgument, "zero raised to a negative power is undefined")
	case a < 0 && b != math.Trunc(b) && !math.IsInf(a, 0) && !math.IsInf(b, 0):
		return 0, sqlstate.New(sqlstate.InvalidPowerArgument, "a negative number raised to a non-integer power yields a complex result")
	}
	r := math.Pow(a, b)
	if r == 0 && a != 0 && !math.IsInf(a, 0) && !math.IsInf(b, 0) {
		return 0, kernel.FloatUnderflow()
	}
	return r, kernel.CheckFloat(r, a, b)
}

func signOf(x float64) float64 {
	switch {
	case x > 0:
		return 1
	case x < 0:
		return -1
	}
	return x // zero and NaN
}

func makeDecimalSign(*kernel.CallSite) (kernel.Func, error) {
	return kernel.WideUnary(func(x i128.Int) (i128.Int, error) { return i128.From64(int64(x.Cmp(i128.Int{}))), nil }), nil
}

func makeAbs(site *kernel.CallSite) (kernel.Func, error) {
	switch kindOf(site.Args[0]) {
	case kInt2:
		return kernel.Abs[int16](), nil
	case kInt4:
		return kernel.Abs[int32](), nil
	case kInt8:
		return kernel.Abs[int64](), nil
	case kReal:
		return kernel.FloatUnary(func(x float32) float32 { return float32(math.Abs(float64(x))) }), nil
	case kDouble:
		return kernel.FloatUnary(math.Abs), nil
	case kDecimal:
		return kernel.WideUnary(func(x i128.Int) (i128.Int, error) { return x.Abs(), nil }), nil
	}
	return nil, execerr.Internalf("abs of %s", site.Args[0])
}

// wholeDecimal is the result of rounding a decimal to an integer: 99.9 needs
// one digit more than the part before the point.
var wholeDecimal = resultRule{"decimal", func(args []arrow.DataType) (arrow.DataType, error) {
	p, s, ok := kernel.DecimalParts(args[0])
	if !ok {
		return nil, undefined("round", args)
	}
	return catalog.Decimal(min(p-s+1, catalog.MaxDecimalPrecision), 0), nil
}}

func rounding(mode kernel.RoundMode, fn func(float64) float64) []overload {
	return []overload{
		{params: []kind{kDouble}, result: returns(catalog.Double), make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.FloatUnary(fn), nil }},
		{params: []kind{kDecimal}, result: wholeDecimal, make: func(site *kernel.CallSite) (kernel.Func, error) {
			_, s, _ := kernel.DecimalParts(site.Args[0])
			return kernel.WideUnary(func(x i128.Int) (i128.Int, error) { return kernel.RoundTo(x, s, mode), nil }), nil
		}},
	}
}

// placesResult keeps the scale, as the number of places is not known to the
// type, and gains a digit for a carry.
var placesResult = resultRule{"decimal", func(args []arrow.DataType) (arrow.DataType, error) {
	p, s, ok := kernel.DecimalParts(args[0])
	if !ok {
		return nil, undefined("round", args)
	}
	return catalog.Decimal(min(p+1, catalog.MaxDecimalPrecision), s), nil
}}

func placesOverload(mode kernel.RoundMode) overload {
	return overload{params: []kind{kDecimal, kInt4}, result: placesResult, make: func(site *kernel.CallSite) (kernel.Func, error) {
		_, s, _ := kernel.DecimalParts(site.Args[0])
		p, _, _ := kernel.DecimalParts(site.Result)
		return func(f *kernel.Frame) error {
			v, places := f.Args[0], f.Args[1]
			one := func(i int) (i128.Int, error) {
				drop := s - int(kernel.At[int32](places, i))
				switch {
				case drop <= 0:
					return kernel.WideAt(v, i), nil
				case drop > 38:
					return i128.Int{}, nil
				}
				x, ok := kernel.RoundTo(kernel.WideAt(v, i), drop, mode).Mul(i128.Pow10[drop])
				if !ok || !kernel.InPrecision(x, p) {
					return x, kernel.DecimalRangeError(p, s)
				}
				return x, nil
			}
			if kernel.IsDecimal64(site.Result) {
				out := kernel.FixedOut[int64](f)
				return f.Each(func(i int) error {
					x, err := one(i)
					out[i] = int64(x.Lo)
					return err
				})
			}
			out := kernel.FixedOut[i128.Int](f)
			return f.Each(func(i int) (err error) {
				out[i], err = one(i)
				return err
			})
		}, nil
	}}
}
