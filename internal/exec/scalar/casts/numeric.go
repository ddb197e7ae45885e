package casts

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
	"skein/sqlstate"
)

// toNumeric converts text or any number to a numeric type.
func toNumeric(from arrow.DataType, to *coltype.NumericType) kernel.Func {
	read := func(v *columnar.Vector, i int) (numeric.Value, error) { return numericvec.At(v, i), nil }
	switch kind := scalar.KindOf(from); {
	case kind == scalar.Text:
		read = func(v *columnar.Vector, i int) (numeric.Value, error) { return numeric.Parse(v.BytesAt(i)) }
	case kind == scalar.Real:
		read = floatAsNumeric[float32](32)
	case kind == scalar.Double:
		read = floatAsNumeric[float64](64)
	case to.Precision == 0 && kind != scalar.Numeric:
		return kernel.ToNumeric()
	}
	return func(f *kernel.Frame) error {
		return f.Numerics(func(i int) (numeric.Value, error) {
			v, err := read(f.Args[0], i)
			if err != nil || to.Precision == 0 {
				return v, err
			}
			return v.Fit(to.Precision, to.Scale)
		})
	}
}

func floatAsNumeric[T kernel.Float](bitSize int) func(*columnar.Vector, int) (numeric.Value, error) {
	return func(v *columnar.Vector, i int) (numeric.Value, error) {
		return numeric.FromFloat(float64(kernel.At[T](v, i)), bitSize), nil
	}
}

// fromNumeric converts a numeric to an integer, a float or a decimal.
func fromNumeric(to arrow.DataType) kernel.Func {
	switch scalar.KindOf(to) {
	case scalar.Int2:
		return kernel.FromNumeric(numericToInt[int16])
	case scalar.Int4:
		return kernel.FromNumeric(numericToInt[int32])
	case scalar.Int8:
		return kernel.FromNumeric(numericToInt[int64])
	case scalar.Real:
		return numericToFloat[float32](to, 32)
	case scalar.Double:
		return kernel.NumericToDouble(numericToFloat[float64](to, 64))
	}
	p, s, _ := kernel.DecimalParts(to)
	if !kernel.IsDecimal64(to) {
		return kernel.FromNumeric(func(v numeric.Value) (i128.Int, error) { return NumericToDecimal(v, p, s) })
	}
	return kernel.FromNumeric(func(v numeric.Value) (int64, error) {
		x, err := NumericToDecimal(v, p, s)
		return int64(x.Lo), err
	})
}

// NumericToDecimal rounds v to a DECIMAL(precision, scale), and returns the coefficient.
func NumericToDecimal(v numeric.Value, precision, scale int) (i128.Int, error) {
	x, ok := v.Round(scale, numeric.HalfAway).Small()
	if ok && kernel.InPrecision(x, precision) {
		return x, nil
	}
	err := numeric.FieldOverflow(precision, scale)
	if precision == catalog.MaxDecimalPrecision || !v.IsFinite() {
		err = err.WithHint("A decimal has at most 38 digits, and no NaN or infinity. To read any numeric exactly, cast it to text.")
	}
	return x, err
}

func numericToInt[R kernel.Signed](v numeric.Value) (R, error) {
	if !v.IsFinite() {
		return 0, sqlstate.New(sqlstate.FeatureNotSupported, "cannot convert %s to an integer", v)
	}
	x, small := v.Round(0, numeric.HalfAway).Small()
	n, short := x.Int64()
	if !small || !short || int64(R(n)) != n {
		return 0, kernel.IntRangeError[R]()
	}
	return R(n), nil
}

func numericToFloat[R kernel.Float](to arrow.DataType, bitSize int) kernel.Func {
	return kernel.FromNumeric(func(v numeric.Value) (R, error) {
		x, ok := v.Float(bitSize)
		if !ok {
			return 0, sqlstate.New(sqlstate.NumericOutOfRange, "the numeric value is out of range for type %s", catalog.TypeName(to))
		}
		return R(x), nil
	})
}

// CheckedRange names the function that returns its first argument, a numeric. It fails if that is a finite value beyond the
// range of its second argument's type, a decimal.
const CheckedRange = "checked_range"

func init() {
	scalar.Register(&scalar.Function{
		Name: CheckedRange, Internal: true, Doc: "A numeric that must be in the range of a decimal type.",
		Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Numeric, scalar.Decimal}, Result: scalar.ReturnsArg(0), Make: makeCheckedRange}},
	})
}

func makeCheckedRange(site *kernel.CallSite) (kernel.Func, error) {
	p, s, _ := kernel.DecimalParts(site.Args[1])
	return kernel.NumericUnary(func(v numeric.Value) (numeric.Value, error) {
		if v.Digits()-v.Scale() > p-s {
			return v, numeric.FieldOverflow(p, s)
		}
		return v, nil
	}), nil
}
