package mathfn

import (
	"math"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	scalar.Register(trigFunctions()...)
	scalar.Extend(scalar.MathFamily, &scalar.Function{Name: "cbrt", Aliases: []string{"||/"}, Properties: scalar.IncreasingInexactly})
}

// trigFunctions are those of double precision alone.
func trigFunctions() []*scalar.Function {
	var fs []*scalar.Function
	for _, t := range []struct {
		name, doc string
		fn        func(float64) (float64, error)
	}{
		{"sin", "Sine.", finite(math.Sin)}, {"cos", "Cosine.", finite(math.Cos)}, {"tan", "Tangent.", finite(math.Tan)},
		{"cot", "Cotangent.", finite(func(x float64) float64 { return 1 / math.Tan(x) })},
		{"asin", "Inverse sine.", within(asin)}, {"acos", "Inverse cosine.", within(acos)},
		{"atan", "Inverse tangent.", total(math.Atan)},
		{"sinh", "Hyperbolic sine.", total(math.Sinh)}, {"cosh", "Hyperbolic cosine.", total(math.Cosh)}, {"tanh", "Hyperbolic tangent.", total(math.Tanh)},
		{"asinh", "Inverse hyperbolic sine.", total(math.Asinh)}, {"acosh", "Inverse hyperbolic cosine.", acosh}, {"atanh", "Inverse hyperbolic tangent.", within(math.Atanh)},
		{"sind", "Sine of degrees.", finite(sind)}, {"cosd", "Cosine of degrees.", finite(cosd)},
		{"tand", "Tangent of degrees.", finite(tand)}, {"cotd", "Cotangent of degrees.", finite(cotd)},
		{"asind", "Inverse sine in degrees.", within(asind)}, {"acosd", "Inverse cosine in degrees.", within(acosd)}, {"atand", "Inverse tangent in degrees.", total(atand)},
		{"erf", "Error function.", total(math.Erf)}, {"erfc", "Complementary error function.", total(math.Erfc)},
		{"cbrt", "Cube root.", total(math.Cbrt)},
		{"degrees", "Converts radians to degrees.", ranged(func(x float64) float64 { return x / radiansPerDegree })},
		{"radians", "Converts degrees to radians.", ranged(func(x float64) float64 { return x * radiansPerDegree })},
	} {
		fs = append(fs, &scalar.Function{Name: t.name, Doc: t.doc, Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Double}, Result: scalar.Returns(catalog.Double),
			Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow(t.fn), nil }}}})
	}
	return append(fs,
		atan2("atan2", "Inverse tangent of the first argument divided by the second.", 1),
		atan2("atan2d", "atan2 in degrees.", radiansPerDegree),
		&scalar.Function{Name: "pi", NeverNull: true, Doc: "The number pi.", Overloads: []scalar.Overload{
			{Result: scalar.Returns(catalog.Double), Make: scalar.Plain(func(f *kernel.Frame) error {
				out := kernel.FixedOut[float64](f)
				for i := range out {
					out[i] = math.Pi
				}
				return nil
			})}}},
	)
}

func atan2(name, doc string, unit float64) *scalar.Function {
	return &scalar.Function{Name: name, Doc: doc, Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Double, scalar.Double}, Result: scalar.Returns(catalog.Double),
		Make: scalar.Plain(kernel.PerRow2(func(y, x float64) (float64, error) { return math.Copysign(math.Atan2(y, x), y) / unit, nil }))}}}
}

// asin and acos keep their precision near 1, unlike those of package math.
func asin(x float64) float64 { return math.Atan2(x, math.Sqrt((1-x)*(1+x))) }
func acos(x float64) float64 { return math.Atan2(math.Sqrt((1-x)*(1+x)), x) }

func acosh(x float64) (float64, error) {
	if x < 1 {
		return 0, inputRange()
	}
	return math.Acosh(x), nil
}

func total(fn func(float64) float64) func(float64) (float64, error) {
	return func(x float64) (float64, error) { return fn(x), nil }
}

// ranged makes fn fail if a finite argument gives infinity.
func ranged(fn func(float64) float64) func(float64) (float64, error) {
	return func(x float64) (float64, error) {
		r := fn(x)
		return r, kernel.CheckFloat(r, x, 0)
	}
}

func inputRange() error { return sqlstate.New(sqlstate.NumericOutOfRange, "input is out of range") }

// finite refuses infinities.
func finite(fn func(float64) float64) func(float64) (float64, error) {
	return func(x float64) (float64, error) {
		if math.IsInf(x, 0) {
			return 0, inputRange()
		}
		return fn(x), nil
	}
}

// within makes fn reject arguments outside [-1, 1].
func within(fn func(float64) float64) func(float64) (float64, error) {
	return func(x float64) (float64, error) {
		if x < -1 || x > 1 {
			return 0, inputRange()
		}
		return fn(x), nil
	}
}
