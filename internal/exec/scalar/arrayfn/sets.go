package arrayfn

import (
	"cmp"
	"crypto/sha256"
	"math"
	"math/big"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
	"skein/sqlstate"
)

// SetValue is the call that stands for the current row of a set until the binder plans an
// Unnest. Its argument is the list, or the length of a series.
const SetValue = "set_value"

const maxSeriesRows = 1 << 40

func init() {
	flat := scalar.ResultRule{Name: "element[]", Of: func(args []arrow.DataType) (arrow.DataType, error) {
		leaf, _ := coltype.Leaf(args[0])
		return arrow.ListOf(leaf), nil
	}}
	scalar.Register(
		internal(SetValue, true, func(*kernel.CallSite) (kernel.Func, error) {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a set-returning function in this position is not supported").
				WithHint("Move the call to FROM.")
		}),
		internal("value_digest", false, stateful(values, digester)).With(scalar.NeverFails),
		internal("series_length", false, values(seriesLength)),
		internal("series_value", false, scalar.Plain(seriesValue)),
		&scalar.Function{Name: "unnest", SetReturning: true, Doc: "One row for each element. In FROM it takes several arrays.",
			Overloads: []scalar.Overload{form(flat, flatten, scalar.List)}},
		&scalar.Function{Name: "generate_subscripts", SetReturning: true, Doc: "One row for each subscript of a dimension, descending if the third argument is true.",
			Overloads: []scalar.Overload{
				form(integers, lists(subscripts), scalar.List, scalar.Int4),
				form(integers, lists(subscripts), scalar.List, scalar.Int4, scalar.Bool),
			}},
		&scalar.Function{Name: "generate_series", SetReturning: true,
			Doc:       "One row for each step from start to stop. It also takes integers, decimals or numerics, with a default step of 1.",
			Overloads: timeForms(true)},
	)
}

// digester computes a short key for a value of any type. Decorrelation joins on it.
func digester() rowFunc {
	var packed []byte
	return func(f *kernel.Frame, b *columnar.Builder, i int) error {
		packed = datum.Pack(packed[:0], f.Args[0], i)
		sum := sha256.Sum256(packed)
		return b.AppendBytes(sum[:])
	}
}

func flatten(site *kernel.CallSite) (kernel.Func, error) {
	if dimensions(site.Args[0]) == 1 {
		return scalar.Identity, nil
	}
	return lists(func(f *kernel.Frame, b *columnar.Builder, i int) error { return eachRun(f.Args[0], i, b.AppendRange) })(site)
}

func subscripts(f *kernel.Frame, b *columnar.Builder, i int) error {
	n := length(f.Args[0], i, scalar.IntArg(f.Args[1], i))
	if err := f.Fits(4 * n); err != nil {
		return err
	}
	first, step := 1, 1
	if len(f.Args) > 2 && kernel.At[bool](f.Args[2], i) {
		first, step = n, -1
	}
	for k := range n {
		columnar.AppendFixed(b, int32(first+k*step))
	}
	return nil
}

func zeroStepError() error {
	return sqlstate.New(sqlstate.InvalidParameter, "step size cannot equal zero")
}

func longSeriesError() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "generate_series has more than 2^40 rows")
}

// numberAt reads a bigint or the unscaled value of a decimal.
func numberAt(v *columnar.Vector, i int) decimal128.Num {
	if v.Type.ID() == arrow.DECIMAL128 {
		return kernel.At[decimal128.Num](v, i)
	}
	return decimal128.FromI64(kernel.At[int64](v, i))
}

// seriesLength takes the start, stop and step of a series, as bigints, numerics or decimals of
// one type.
func seriesLength(f *kernel.Frame, b *columnar.Builder, i int) error {
	if coltype.IsNumeric(f.Args[0].Type) {
		return numericSeriesLength(f, b, i)
	}
	start, stop, step := numberAt(f.Args[0], i), numberAt(f.Args[1], i), numberAt(f.Args[2], i)
	if step.Sign() < 0 {
		start, stop, step = stop, start, step.Negate()
	}
	steps := uint64(math.MaxUint64)
	switch span := stop.Sub(start); {
	case step.Sign() == 0:
		return zeroStepError()
	case stop.Less(start):
		columnar.AppendFixed(b, int64(0))
		return nil
	case span.HighBits() == 0 && step.HighBits() == 0:
		steps = span.LowBits() / step.LowBits()
	default:
		if n := new(big.Int).Sub(stop.BigInt(), start.BigInt()); n.Quo(n, step.BigInt()).IsUint64() {
			steps = n.Uint64()
		}
	}
	if steps >= maxSeriesRows {
		return longSeriesError()
	}
	columnar.AppendFixed(b, int64(steps+1))
	return nil
}

// seriesValue takes a start, a step and a number of steps. The result lies within the
// series, so it is exact even if the product wraps around.
func seriesValue(f *kernel.Frame) error {
	start, step, steps := f.Args[0], f.Args[1], f.Args[2]
	if coltype.IsNumeric(start.Type) {
		return numericSeriesValue(f)
	}
	if start.Type.ID() == arrow.DECIMAL128 {
		for i, out := 0, kernel.FixedOut[decimal128.Num](f); i < len(out); i++ {
			out[i] = numberAt(start, i).Add(numberAt(step, i).Mul(numberAt(steps, i)))
		}
		return nil
	}
	for i, out := 0, kernel.FixedOut[int64](f); i < len(out); i++ {
		out[i] = kernel.At[int64](start, i) + kernel.At[int64](step, i)*kernel.At[int64](steps, i)
	}
	return nil
}

// timeForms are the series of timestamps, which may end with their stop if they are inclusive.
func timeForms(inclusive bool) []scalar.Overload {
	build := stateful(lists, func() rowFunc { return timeSeries(inclusive) })
	return []scalar.Overload{timeForm(build, scalar.Timestamp), timeForm(build, scalar.TimestampTZ), timeForm(build, scalar.TimestampTZ, scalar.Text)}
}

// timeForm is a series of timestamps in microseconds, with an optional time zone.
func timeForm(build maker, kind scalar.Kind, zone ...scalar.Kind) scalar.Overload {
	params := append([]scalar.Kind{kind, kind, scalar.Interval}, zone...)
	return scalar.Overload{Params: params, Result: scalar.Returns(arrow.ListOf(scalar.TypeOfKind(kind))), Make: build,
		Match: func(args []arrow.DataType) []arrow.DataType {
			args = slices.Clone(args)
			for i, a := range args[:2] {
				if _, ok := scalar.ImplicitCost(scalar.KindOf(a), kind); ok {
					args[i] = catalog.Null
				}
			}
			return match(params, args)
		}}
}

// timeSeries adds the step repeatedly, because months and days vary in length.
func timeSeries(inclusive bool) rowFunc {
	const perSecond = 1_000_000
	add, zoneName := calendar.AddInterval, ""
	return func(f *kernel.Frame, b *columnar.Builder, i int) error {
		if len(f.Args) > 3 && (zoneName == "" || zoneName != string(f.Args[3].BytesAt(i))) {
			name := string(f.Args[3].BytesAt(i))
			zone, err := casts.NewZone(name)
			if err != nil {
				return err
			}
			add, zoneName = zone.Shift, name
		}
		at, stop := kernel.At[int64](f.Args[0], i), kernel.At[int64](f.Args[1], i)
		step := kernel.At[arrow.MonthDayNanoInterval](f.Args[2], i)
		direction := coltype.CompareIntervals(step, arrow.MonthDayNanoInterval{})
		if direction == 0 {
			return zeroStepError()
		}
		if calendar.IntervalSign(step) != 0 {
			return sqlstate.New(sqlstate.InvalidParameter, "the step of a series cannot be infinite")
		}
		if cmp.Compare(at, stop) != direction && (calendar.IsInfinite(at, perSecond) || calendar.IsInfinite(stop, perSecond)) {
			return calendar.InfinityError("a series cannot have an infinite start or stop")
		}
		for cmp.Compare(at, stop) != direction && (inclusive || at != stop) {
			columnar.AppendFixed(b, at)
			next, err := add(at, step, 1, perSecond)
			if err = cmp.Or(err, f.Fits(0)); err != nil {
				return err
			}
			if next == at {
				return zeroStepError()
			}
			at = next
		}
		return nil
	}
}
