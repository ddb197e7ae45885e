package mathfn

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/numericmath"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// Only a numeric argument selects these overloads, because the casts to numeric cost the most.
func init() {
	for name, forms := range map[string][]scalar.Overload{
		"sqrt":       {ofNumeric(numericmath.Sqrt)},
		"exp":        {ofNumeric(numericmath.Exp)},
		"ln":         {ofNumeric(numericmath.Ln)},
		"log":        {ofNumeric(numericmath.Log10), ofNumerics(numericmath.Log)},
		"power":      {ofNumerics(numericmath.Power)},
		"div":        {ofNumerics(numeric.Value.DivWhole)},
		"gcd":        {ofNumerics(numericmath.GCD)},
		"lcm":        {ofNumerics(numericmath.LCM)},
		"sign":       {ofNumeric(numericSign)},
		"trim_scale": {ofNumeric(func(x numeric.Value) (numeric.Value, error) { return x.Trim(), nil })},
		"ceil":       {numericToWhole(numeric.Ceiling)},
		"floor":      {numericToWhole(numeric.Floor)},
		"round":      {numericToWhole(numeric.HalfAway), numericToPlaces(numeric.HalfAway)},
		"trunc":      {numericToWhole(numeric.Truncate), numericToPlaces(numeric.Truncate)},
		"isnan":      {numericTest(numeric.Value.IsNaN)},
		"isinf":      {numericTest(numeric.Value.IsInfinite)},
	} {
		scalar.Extend(scalar.MathFamily, &scalar.Function{Name: name, Overloads: forms})
	}
	scalar.Extend(scalar.MathFamily, numericScale("scale", numeric.Value.Scale), numericScale("min_scale", func(x numeric.Value) int { return x.Trim().Scale() }))
}

func numericForm(k kernel.Func, params ...scalar.Kind) scalar.Overload {
	return scalar.Overload{Params: params, Result: scalar.Returns(coltype.Numeric), Make: scalar.Plain(k)}
}

func ofNumeric(fn func(numeric.Value) (numeric.Value, error)) scalar.Overload {
	return numericForm(kernel.NumericUnary(fn), scalar.Numeric)
}

func ofNumerics(fn func(a, b numeric.Value) (numeric.Value, error)) scalar.Overload {
	return numericForm(kernel.NumericBinary(fn), scalar.Numeric, scalar.Numeric)
}

func numericSign(x numeric.Value) (numeric.Value, error) {
	if x.IsNaN() {
		return x, nil
	}
	return numeric.FromInt64(int64(x.Sign()), 0), nil
}

func numericToWhole(mode numeric.Rounding) scalar.Overload {
	return ofNumeric(func(x numeric.Value) (numeric.Value, error) { return x.Round(0, mode).Checked() })
}

func numericToPlaces(mode numeric.Rounding) scalar.Overload {
	return numericForm(func(f *kernel.Frame) error {
		return f.Numerics(func(i int) (numeric.Value, error) {
			places := max(-numeric.MaxWholeDigits-1, min(scalar.IntArg(f.Args[1], i), numeric.MaxScale))
			return numericvec.At(f.Args[0], i).Round(places, mode).Checked()
		})
	}, scalar.Numeric, scalar.Int4)
}

func numericTest(test func(numeric.Value) bool) scalar.Overload {
	return scalar.Overload{Params: []scalar.Kind{scalar.Numeric}, Result: scalar.Returns(catalog.Boolean),
		Make: scalar.Plain(kernel.FromNumeric(func(x numeric.Value) (byte, error) { return kernel.BoolToByte(test(x)), nil }))}
}

// numericScale declares a function that is NULL for NaN and the infinities.
func numericScale(name string, scale func(numeric.Value) int) *scalar.Function {
	compute := func(f *kernel.Frame) error {
		out, valid := kernel.FixedOut[int32](f), f.WritableValid()
		return f.Each(func(i int) error {
			x := numericvec.At(f.Args[0], i)
			out[i] = int32(scale(x))
			if !x.IsFinite() {
				columnar.ClearBit(valid, i)
			}
			return interruptIfWide(f, x)
		})
	}
	return &scalar.Function{Name: name, MayBeNull: true, Overloads: []scalar.Overload{
		{Params: []scalar.Kind{scalar.Numeric}, Result: scalar.Returns(catalog.Integer), Make: scalar.Plain(compute)}}}
}

// interruptIfWide checks for a cancellation at a value that may take milliseconds.
func interruptIfWide(f *kernel.Frame, x numeric.Value) error {
	if _, small := x.Small(); small {
		return nil
	}
	return f.Interrupted()
}
