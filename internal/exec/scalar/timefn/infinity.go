package timefn

import (
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

func init() {
	test := func(name, doc string, finite bool, kinds ...scalar.Kind) *scalar.Function {
		f := unary(name, doc, catalog.Boolean, scalar.Plain(perRow(func(f *kernel.Frame, i int) (byte, error) {
			return kernel.BoolToByte(infinityAt(f.Args[0], i) == 0 == finite), nil
		})), kinds...)
		f.MayBeNull = false
		return f
	}
	isfinite := test("isfinite", "Whether a value is neither infinity nor -infinity.", true, scalar.Date, scalar.Timestamp, scalar.TimestampTZ, scalar.Interval)
	scalar.Register(isfinite.With(scalar.NeverFails))
	kinds := append(slices.Clip(datetimeKinds), scalar.Interval)
	isinf := test("isinf", "Also for dates, timestamps and intervals.", false, kinds...)
	for i, kind := range kinds { // An argument without a type is a float.
		isinf.Overloads[i].Match = func(args []arrow.DataType) []arrow.DataType {
			if scalar.KindOf(args[0]) != kind {
				return nil
			}
			return args
		}
	}
	scalar.Extend(scalar.TimeFamily, isinf)
}

// infinityAt returns 1 if row i of a vector of any type is infinity, -1 for -infinity, and else 0.
func infinityAt(v *columnar.Vector, i int) int64 {
	switch coltype.Infinity(v.Type) {
	case coltype.InfiniteDate:
		return coltype.InfinitySign(v.Type, int64(kernel.At[int32](v, i)))
	case coltype.InfiniteTimestamp:
		return coltype.InfinitySign(v.Type, kernel.At[int64](v, i))
	}
	if v.Type.ID() == arrow.INTERVAL_MONTH_DAY_NANO {
		return calendar.IntervalSign(kernel.At[monthDayNano](v, i))
	}
	return 0
}

// HasInfinity reports whether any row of a vector is infinite, also one that is NULL or not selected.
func HasInfinity(v *columnar.Vector) bool {
	switch coltype.Infinity(v.Type) {
	case coltype.InfiniteDate:
		return hasMagnitude(columnar.Values[int32](v), coltype.InfiniteDate)
	case coltype.InfiniteTimestamp:
		return hasMagnitude(columnar.Values[int64](v), coltype.InfiniteTimestamp)
	}
	return v.Type.ID() == arrow.INTERVAL_MONTH_DAY_NANO &&
		slices.ContainsFunc(columnar.Values[monthDayNano](v), func(iv monthDayNano) bool { return calendar.IntervalSign(iv) != 0 })
}

func hasMagnitude[T int32 | int64](values []T, magnitude T) bool {
	for _, x := range values {
		if x == magnitude || x == -magnitude {
			return true
		}
	}
	return false
}

// NullIfInfinite returns a kernel that gives NULL where an argument is infinite, and leaves the
// other rows to finite. Its function must be declared with MayBeNull.
func NullIfInfinite(finite kernel.Func) kernel.Func {
	return func(f *kernel.Frame) error {
		for _, v := range f.Args {
			for i, some := 0, HasInfinity(v); some && i < f.N; i++ {
				if infinityAt(v, i) != 0 {
					columnar.ClearBit(f.WritableValid(), i)
				}
			}
		}
		return finite(f)
	}
}

// setInfiniteField sets row i of a result to a field of an infinite value. As in PostgreSQL, a field
// that grows with time is infinite, and one that repeats is NULL. As in DuckDB, it is also NULL if the type has no infinity.
func setInfiniteField[R any](f *kernel.Frame, out []R, i int, field datetimeField, sign int64) {
	if !field.grows(f.Args[1].Type) {
		columnar.ClearBit(f.WritableValid(), i)
		return
	}
	switch result := any(&out[i]).(type) {
	case *float64:
		*result = math.Inf(int(sign))
	case *numeric.Value:
		*result = numeric.Infinity(int(sign))
	default:
		columnar.ClearBit(f.WritableValid(), i)
	}
}

// grows reports whether the field of a type grows with time, and does not repeat.
func (f datetimeField) grows(dt arrow.DataType) bool {
	switch f {
	case fieldYear, fieldDecade, fieldCentury, fieldMillennium, fieldIsoYear, fieldEpoch, fieldJulian, fieldYearWeek:
		return true
	}
	return dt.ID() == arrow.INTERVAL_MONTH_DAY_NANO && (f == fieldHour || f == fieldDay)
}

// CanBeInfinite reports whether a field is infinite for some value of a type.
func CanBeInfinite(name string, dt arrow.DataType) bool {
	field, err := fieldOf(name)
	return err == nil && field.grows(dt) && (coltype.Infinity(dt) != 0 || dt.ID() == arrow.INTERVAL_MONTH_DAY_NANO)
}

func infiniteOriginError() error {
	return calendar.InfinityError("the origin of a bucket cannot be infinite")
}
