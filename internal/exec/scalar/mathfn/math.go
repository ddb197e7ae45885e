package mathfn

import (
	"cmp"
	"math"
	"slices"

	"skein/catalog"
	"skein/internal/base/floats"
	"skein/internal/base/i128"
	"skein/internal/exec/doubledouble"
	"skein/internal/exec/execerr"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

func init() { scalar.Register(mathFunctions()...) }

func mathFunctions() []*scalar.Function {
	double := scalar.Returns(catalog.Double)
	real1 := func(build func() kernel.Func) []scalar.Overload {
		return []scalar.Overload{{Params: []scalar.Kind{scalar.Double}, Result: double, Make: func(*kernel.CallSite) (kernel.Func, error) { return build(), nil }}}
	}
	real2 := func(build func() kernel.Func) scalar.Overload {
		return scalar.Overload{Params: []scalar.Kind{scalar.Double, scalar.Double}, Result: double, Make: func(*kernel.CallSite) (kernel.Func, error) { return build(), nil }}
	}
	log := func(base doubledouble.Float) []scalar.Overload {
		fn, scale := logTo(base), doubledouble.Of(1).Div(base)
		return real1(func() kernel.Func {
			return kernel.Refined(func(a, _, out []float64) { floats.Log(a, out, scale.Hi, scale.Lo) },
				func(x, _ float64) (float64, error) { return logarithm(x, fn) })
		})
	}
	return []*scalar.Function{
		{Name: "abs", Aliases: []string{"@"}, Properties: scalar.PropagatesNulls | scalar.FloatNeverFails | scalar.TurnsAtZero,
			Doc: "Absolute value.", Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Number}, Result: scalar.ReturnsArg(0), Make: makeAbs}}},
		{Name: "sign", Properties: scalar.FloatNeverFails, Doc: "-1, 0 or 1.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Double}, Result: double, Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.FloatUnary(signOf), nil }},
			{Params: []scalar.Kind{scalar.Decimal}, Result: scalar.Returns(catalog.Decimal(1, 0)), Make: makeDecimalSign},
		}},
		{Name: "sqrt", Aliases: []string{"|/"}, Properties: scalar.PropagatesNulls | scalar.IncreasingInexactly,
			Doc: "Square root.", Overloads: real1(func() kernel.Func {
				return kernel.UnaryLoop(floats.Sqrt, func(x float64) error {
					if x < 0 {
						return sqlstate.New(sqlstate.InvalidPowerArgument, "cannot take square root of a negative number")
					}
					return nil
				})
			})},
		{Name: "power", Aliases: []string{"pow", "^"}, Doc: "The first argument raised to the second.",
			Overloads: []scalar.Overload{real2(func() kernel.Func { return kernel.Refined(powers, power) })}},
		{Name: "exp", Properties: scalar.IncreasingInexactly, Doc: "e raised to the argument.", Overloads: real1(func() kernel.Func {
			return kernel.Refined(func(a, _, out []float64) { floats.Exp(a, out) }, func(x, _ float64) (float64, error) {
				r := preciseExp(doubledouble.Of(x))
				if r == 0 && !math.IsInf(x, 0) {
					return 0, kernel.FloatUnderflow()
				}
				return r, kernel.CheckFloat(r, x, 0)
			})
		})},
		{Name: "ln", Properties: scalar.PropagatesNulls | scalar.IncreasingInexactly, Doc: "Natural logarithm.", Overloads: log(doubledouble.Of(1))},
		{Name: "log2", Properties: scalar.IncreasingInexactly, Doc: "Logarithm to base 2.", Overloads: log(doubledouble.Ln2)},
		{Name: "log", Aliases: []string{"log10"}, Properties: scalar.IncreasingInexactly, AliasProperties: scalar.IncreasingInexactly,
			Doc: "Logarithm to base 10, or to the base given first.", Overloads: append(log(ln10), real2(func() kernel.Func { return kernel.PerRow2(logToBase) }))},
		classifier("isnan", "Whether a number is NaN.", math.IsNaN),
		classifier("isinf", "Whether a number is infinite.", func(x float64) bool { return math.IsInf(x, 0) }).With(scalar.NeverFails),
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

func logToBase(base, x float64) (float64, error) {
	lb, baseErr := logarithm(base, math.Log)
	lx, err := logarithm(x, math.Log)
	switch err = cmp.Or(baseErr, err); {
	case err != nil:
		return 0, err
	case base == 1:
		return 0, kernel.DivisionByZero()
	case !isFinite(base) || !isFinite(x):
		return lx / lb, nil
	}
	return preciseLog(x).Div(preciseLog(base)).Hi, nil
}

func classifier(name, doc string, test func(float64) bool) *scalar.Function {
	return &scalar.Function{Name: name, Doc: doc, Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Double}, Result: scalar.Returns(catalog.Boolean),
		Make: scalar.Plain(kernel.PerRow(func(x float64) (byte, error) { return kernel.BoolToByte(test(x)), nil }))}}}
}

// powers computes the rows of power that cannot fail, and leaves NaN in the others.
func powers(a, b, out []float64) {
	switch same := !slices.ContainsFunc(b, func(y float64) bool { return y != b[0] }); {
	case len(a) == 0:
	case same && b[0] == 2:
		if floats.Multiply(a, a, out) {
			for i, r := range out {
				if r == 0 || !isFinite(r) {
					out[i] = math.NaN()
				}
			}
		}
	default:
		floats.Pow(a, b, out)
		for i, y := range b {
			if y == 2 || y == 0.5 { // precisePow has exact operations for these
				out[i] = math.NaN()
			}
		}
	}
}

func power(a, b float64) (float64, error) {
	switch {
	case a == 0 && b < 0:
		return 0, sqlstate.New(sqlstate.InvalidPowerArgument, "zero raised to a negative power is undefined")
	case a < 0 && b != math.Trunc(b) && isFinite(b):
		return 0, sqlstate.New(sqlstate.InvalidPowerArgument, "a negative number raised to a non-integer power yields a complex result")
	}
	r := precisePow(a, b)
	if r == 0 && a != 0 && !math.IsInf(a, 0) && !math.IsInf(b, 0) {
		return 0, kernel.FloatUnderflow()
	}
	return r, kernel.CheckFloat(r, a, b)
}

// totalLoop returns the kernel of a loop that cannot fail.
func totalLoop(loop func(a, out []float64)) kernel.Func {
	return kernel.UnaryLoop(func(a, out []float64) bool { loop(a, out); return false }, nil)
}

func signOf(x float64) float64 {
	switch {
	case x > 0:
		return 1
	case x < 0:
		return -1
	}
	return 0 // also for NaN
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
		return totalLoop(func(a, out []float64) {
			for i, x := range a {
				out[i] = math.Abs(x)
			}
		}), nil
	case scalar.Decimal:
		return kernel.WideUnary(func(x i128.Int) (i128.Int, error) { return x.Abs(), nil }), nil
	case scalar.Numeric:
		return kernel.NumericUnary(func(x numeric.Value) (numeric.Value, error) { return x.Abs(), nil }), nil
	}
	return nil, execerr.Internalf("abs of %s", site.Args[0])
}
