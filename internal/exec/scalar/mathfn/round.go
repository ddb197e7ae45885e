package mathfn

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/floats"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

func init() {
	scalar.Register(
		&scalar.Function{Name: "ceil", Aliases: []string{"ceiling"}, Properties: scalar.FloatNeverFails | scalar.IncreasingInFirst,
			Doc: "Rounds up to an integer.", Overloads: rounding(kernel.RoundCeil, floats.Ceil)},
		&scalar.Function{Name: "floor", Properties: scalar.FloatNeverFails | scalar.IncreasingInFirst,
			Doc: "Rounds down to an integer.", Overloads: rounding(kernel.RoundFloor, floats.Floor)},
		&scalar.Function{Name: "round", Properties: scalar.PropagatesNulls | scalar.FloatNeverFails | scalar.IncreasingInFirst,
			Doc:       "Rounds to an integer or to n places. Halves round away from zero, but to even for a double without n.",
			Overloads: append(rounding(kernel.RoundHalfAway, floats.RoundToEven), placesOverload(kernel.RoundHalfAway), floatPlaces(0.5))},
		&scalar.Function{Name: "trunc", Properties: scalar.FloatNeverFails | scalar.IncreasingInFirst,
			Doc:       "Truncates towards zero to an integer or to n places.",
			Overloads: append(rounding(kernel.RoundTruncate, floats.Trunc), placesOverload(kernel.RoundTruncate), floatPlaces(0))},
	)
}

// floatPlaces is the overload for floats. It leaves integers and untyped arguments to the
// decimal overload. bias is 0.5 to round and 0 to truncate.
func floatPlaces(bias float64) scalar.Overload {
	return scalar.Overload{Params: []scalar.Kind{scalar.Double, scalar.Int4}, Result: scalar.Returns(catalog.Double),
		Match: func(args []arrow.DataType) []arrow.DataType {
			if n := scalar.KindOf(args[1]); !arrow.IsFloating(args[0].ID()) || !n.IsInteger() && n != scalar.Unknown {
				return nil
			}
			return []arrow.DataType{args[0], catalog.Integer}
		},
		Make: func(site *kernel.CallSite) (kernel.Func, error) {
			if scalar.KindOf(site.Args[0]) == scalar.Real {
				return kernel.PerRow2(func(x float32, n int32) (float64, error) { return roundDigits(float64(x), 32, int(n), bias) }), nil
			}
			return kernel.PerRow2(func(x float64, n int32) (float64, error) { return roundDouble(x, int(n), bias) }), nil
		}}
}

// roundDouble is roundDigits with a fast path for values that are far from a boundary.
func roundDouble(x float64, places int, bias float64) (float64, error) {
	if places >= 0 && places <= 22 { // these powers of ten are exact
		unit := math.Pow10(places)
		scaled := math.Abs(x)*unit + bias
		if whole := math.Floor(scaled); whole < 1e12 && scaled-whole > 0.001 && scaled-whole < 0.999 {
			return math.Copysign(whole/unit, x) + 0, nil // adding zero turns -0 into 0
		}
	}
	return roundDigits(x, 64, places, bias)
}

// roundDigits rounds the digits that a float prints as. So 1.005 rounds to 1.01, although
// its binary value is slightly smaller.
func roundDigits(x float64, bits, places int, bias float64) (float64, error) {
	if !isFinite(x) {
		return x, nil
	}
	var buf [32]byte
	digits, suffix, _ := bytes.Cut(strconv.AppendFloat(buf[:0], math.Abs(x), 'e', -1, bits), []byte{'e'})
	exponent, _ := strconv.Atoi(string(suffix))
	digits = slices.DeleteFunc(digits, func(c byte) bool { return c == '.' })
	keep := min(exponent+1+places, len(digits))
	var kept int64
	for k := range keep {
		kept = kept*10 + int64(digits[k]-'0')
	}
	if bias > 0 && keep >= 0 && keep < len(digits) && digits[keep] >= '5' {
		kept++
	}
	if kept == 0 {
		return 0, nil
	}
	text := strconv.AppendInt(append(strconv.AppendInt(buf[:0], kept, 10), 'e'), int64(exponent+1-keep), 10)
	size, _ := strconv.ParseFloat(string(text), 64) // an overflow gives infinity
	return math.Copysign(size, x), kernel.CheckFloat(size, x, 0)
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

func rounding(mode kernel.RoundMode, loop func(a, out []float64)) []scalar.Overload {
	return []scalar.Overload{
		{Params: []scalar.Kind{scalar.Double}, Result: scalar.Returns(catalog.Double), Make: func(*kernel.CallSite) (kernel.Func, error) { return totalLoop(loop), nil }},
		{Params: []scalar.Kind{scalar.Decimal}, Result: wholeDecimal, Make: func(site *kernel.CallSite) (kernel.Func, error) {
			return kernel.RoundDecimals(site, mode), nil
		}},
	}
}

// placesResult keeps the scale, because the number of places is unknown when the type is derived. It adds a digit for a
// carry.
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
