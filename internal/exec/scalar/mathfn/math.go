package mathfn

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/execerr"
	"skein/internal/exec/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() { scalar.Register(mathFunctions()...) }

func mathFunctions() []*scalar.Function {
	double := scalar.Returns(catalog.Double)
	real1 := func(fn func(float64) (float64, error)) []scalar.Overload {
		return []scalar.Overload{{Params: []scalar.Kind{scalar.Double}, Result: double, Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow(fn), nil }}}
	}
	real2 := func(fn func(a, b float64) (float64, error)) scalar.Overload {
		return scalar.Overload{Params: []scalar.Kind{scalar.Double, scalar.Double}, Result: double, Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(fn), nil }}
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
	return []*scalar.Function{
		{Name: "abs", Doc: "Absolute value.", Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Number}, Result: scalar.ReturnsArg(0), Make: makeAbs}}},
		{Name: "sign", Doc: "-1, 0 or 1.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Double}, Result: double, Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.FloatUnary(signOf), nil }},
			{Params: []scalar.Kind{scalar.Decimal}, Result: scalar.Returns(catalog.Decimal(1, 0)), Make: makeDecimalSign},
		}},
		{Name: "ceil", Aliases: []string{"ceiling"}, Doc: "Rounds up to an integer.", Overloads: rounding(kernel.RoundCeil, math.Ceil)},
		{Name: "floor", Doc: "Rounds down to an integer.", Overloads: rounding(kernel.RoundFloor, math.Floor)},
		{Name: "round", Doc: "Rounds to the nearest integer, or a decimal to n places. Halves round away from zero in decimals and to even in doubles.",
			Overloads: append(rounding(kernel.RoundHalfAway, math.RoundToEven), placesOverload(kernel.RoundHalfAway))},
		{Name: "trunc", Doc: "Truncates towards zero to an integer, or a decimal to n places.",
			Overloads: append(rounding(kernel.RoundTruncate, math.Trunc), placesOverload(kernel.RoundTruncate))},
		{Name: "sqrt", Doc: "Square root.", Overloads: real1(func(x float64) (float64, error) {
			if x < 0 {
				return 0, sqlstate.New(sqlstate.InvalidPowerArgument, "cannot take square root of a negative number")
			}
			return math.Sqrt(x), nil
		})},
		{Name: "power", Aliases: []string{"pow", "^"}, Doc: "The first argument raised to the second.", Overloads: []scalar.Overload{real2(power)}},
		{Name: "exp", Doc: "e raised to the argument.", Overloads: real1(func(x float64) (float64, error) {
			r := math.Exp(x)
			if r == 0 && !math.IsInf(x, 0) {
				return 0, kernel.FloatUnderflow()
			}
			return r, kernel.CheckFloat(r, x, 0)
		})},
		{Name: "ln", Doc: "Natural logarithm.", Overloads: real1(func(x float64) (float64, error) { return logarithm(x, math.Log) })},
		{Name: "log", Aliases: []string{"log10"}, Doc: "Logarithm to base 10, or to the base given first.", Overloads: logOverloads},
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
	switch scalar.KindOf(site.Args[0]) {
	case scalar.Int2:
		return kernel.Abs[int16](), nil
	case scalar.Int4:
		return kernel.Abs[int32](), nil
	case scalar.Int8:
		return kernel.Abs[int64](), nil
	case scalar.Real:
		return kernel.FloatUnary(func(x float32) float32 { return float32(math.Abs(float64(x))) }), nil
	case scalar.Double:
		return kernel.FloatUnary(math.Abs), nil
	case scalar.Decimal:
		return kernel.WideUnary(func(x i128.Int) (i128.Int, error) { return x.Abs(), nil }), nil
	}
	return nil, execerr.Internalf("abs of %s", site.Args[0])
}

// wholeDecimal is the result of rounding a decimal to an integer: 99.9 needs
// one digit more than the part before the point.
var wholeDecimal = scalar.ResultRule{Name: "decimal", Of: func(args []arrow.DataType) (arrow.DataType, error) {
	p, s, ok := kernel.DecimalParts(args[0])
	if !ok {
		return nil, scalar.Undefined("round", args)
	}
	return catalog.Decimal(min(p-s+1, catalog.MaxDecimalPrecision), 0), nil
}}

func rounding(mode kernel.RoundMode, fn func(float64) float64) []scalar.Overload {
	return []scalar.Overload{
		{Params: []scalar.Kind{scalar.Double}, Result: scalar.Returns(catalog.Double), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.FloatUnary(fn), nil }},
		{Params: []scalar.Kind{scalar.Decimal}, Result: wholeDecimal, Make: func(site *kernel.CallSite) (kernel.Func, error) {
			_, s, _ := kernel.DecimalParts(site.Args[0])
			return kernel.WideUnary(func(x i128.Int) (i128.Int, error) { return kernel.RoundTo(x, s, mode), nil }), nil
		}},
	}
}

// placesResult keeps the scale, as the number of places is not known to the
// type, and gains a digit for a carry.
var placesResult = scalar.ResultRule{Name: "decimal", Of: func(args []arrow.DataType) (arrow.DataType, error) {
	p, s, ok := kernel.DecimalParts(args[0])
	if !ok {
		return nil, scalar.Undefined("round", args)
	}
	return catalog.Decimal(min(p+1, catalog.MaxDecimalPrecision), s), nil
}}

func placesOverload(mode kernel.RoundMode) scalar.Overload {
	return scalar.Overload{Params: []scalar.Kind{scalar.Decimal, scalar.Int4}, Result: placesResult, Make: func(site *kernel.CallSite) (kernel.Func, error) {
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
