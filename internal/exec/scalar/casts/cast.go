package casts

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

// CanCast reports whether values of one public type convert to another:
// implicitly, as in expressions, or also by an explicit CAST.
func CanCast(from, to arrow.DataType, explicit bool) bool {
	f, t := scalar.KindOf(from), scalar.KindOf(to)
	if f == scalar.Unknown || sameValues(from, to) {
		return true
	}
	if _, c := ruleFor(from, to); c != Never {
		return explicit || c == Implicit
	}
	if f == scalar.List || f == scalar.Struct || t == scalar.List || t == scalar.Struct {
		return false
	}
	if _, ok := scalar.ImplicitCost(f, t); ok || (f == t && f != scalar.None && f != scalar.Enum) {
		return true
	}
	return explicit && castable(f, t)
}

// CanAssign reports whether a value converts when it is stored into a column of
// the other type: as CanCast, and between all numbers, from timestamps to
// their parts, and to text.
func CanAssign(from, to arrow.DataType) bool {
	if CanCast(from, to, false) {
		return true
	}
	if _, c := ruleFor(from, to); c != Never {
		return c >= Assignment
	}
	f, t := scalar.KindOf(from), scalar.KindOf(to)
	switch {
	case f.IsNumber() && t.IsNumber(), scalar.IsDatetime(f) && scalar.IsDatetime(t), scalar.IsDatetime(f) && f != scalar.Date && t == scalar.Time:
		return true
	}
	return t == scalar.Text && castable(f, t)
}

// castable is the table of explicit casts between kinds.
func castable(f, t scalar.Kind) bool {
	switch {
	case f == scalar.None || t == scalar.None || f >= scalar.List || t >= scalar.List:
		return false
	case f == scalar.Enum:
		return t == scalar.Text
	case f == t, f == scalar.Text, t == scalar.Text, f.IsNumber() && t.IsNumber(), scalar.IsDatetime(f) && scalar.IsDatetime(t):
		return true
	case f == scalar.Bool:
		return t.IsInteger()
	case f.IsInteger():
		return t == scalar.Bool
	case f == scalar.Timestamp || f == scalar.TimestampTZ:
		return t == scalar.Time
	case f == scalar.Time:
		return t == scalar.Interval
	case f == scalar.Interval:
		return t == scalar.Time
	case f == scalar.UUID:
		return t == scalar.Bytea
	case f == scalar.Bytea:
		return t == scalar.UUID
	}
	return false
}

// sameValues reports that two types hold values identically.
func sameValues(from, to arrow.DataType) bool {
	return arrow.TypeEqual(catalog.PhysicalType(from), catalog.PhysicalType(to))
}

// Kernel returns the kernel that converts between two different physical types.
func Kernel(from, to arrow.DataType) (kernel.Func, error) {
	if r, c := ruleFor(from, to); c != Never {
		return r.Make(from, to)
	}
	f, t := scalar.KindOf(from), scalar.KindOf(to)
	refuse := sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", catalog.TypeName(from), catalog.TypeName(to))
	if !castable(f, t) {
		return nil, refuse
	}
	var k kernel.Func
	switch {
	case t == scalar.Text:
		k = toText(from)
	case t == scalar.Numeric:
		k = toNumeric(from, to.(*coltype.NumericType))
	case f == scalar.Numeric:
		k = fromNumeric(to)
	case f == scalar.Text:
		k = fromText(to)
	case f.IsNumber() && t.IsNumber():
		k = castNumber(from, to)
	case scalar.IsDatetime(f) && scalar.IsDatetime(t):
		k = castDatetime(from, to)
	default:
		k = castOther(from, f, t)
	}
	if k == nil {
		return nil, refuse
	}
	return k, nil
}

// castOther covers the pairs that belong to no family.
func castOther(from arrow.DataType, f, t scalar.Kind) kernel.Func {
	switch {
	case f == scalar.Bool && t == scalar.Int2:
		return kernel.PerRow(func(x byte) (int16, error) { return int16(x), nil })
	case f == scalar.Bool && t == scalar.Int4:
		return kernel.PerRow(func(x byte) (int32, error) { return int32(x), nil })
	case f == scalar.Bool && t == scalar.Int8:
		return kernel.PerRow(func(x byte) (int64, error) { return int64(x), nil })
	case f == scalar.Int2 && t == scalar.Bool:
		return kernel.PerRow(func(x int16) (byte, error) { return kernel.BoolToByte(x != 0), nil })
	case f == scalar.Int4 && t == scalar.Bool:
		return kernel.PerRow(func(x int32) (byte, error) { return kernel.BoolToByte(x != 0), nil })
	case f == scalar.Int8 && t == scalar.Bool:
		return kernel.PerRow(func(x int64) (byte, error) { return kernel.BoolToByte(x != 0), nil })
	case t == scalar.Time && scalar.IsDatetime(f):
		per := calendar.UnitsPerSecond(from)
		return kernel.PerRow(func(x int64) (int64, error) {
			if calendar.IsInfinite(x, per) {
				return 0, calendar.InfinityError("an infinite timestamp has no time of day")
			}
			_, rest := calendar.SplitDay(x, per*calendar.SecondsPerDay)
			return RescaleUnits(rest, per, 1_000_000) % calendar.MicrosPerDay, nil
		})
	case f == scalar.Time && t == scalar.Interval:
		return kernel.PerRow(func(x int64) (arrow.MonthDayNanoInterval, error) {
			return arrow.MonthDayNanoInterval{Nanoseconds: x * 1000}, nil
		})
	case f == scalar.Interval && t == scalar.Time:
		return kernel.PerRow(func(x arrow.MonthDayNanoInterval) (int64, error) {
			if calendar.IntervalSign(x) != 0 {
				return 0, calendar.InfinityError("an infinite interval has no time of day")
			}
			return calendar.FloorMod(x.Nanoseconds, calendar.NanosPerDay) / 1000, nil
		})
	case f == scalar.UUID && t == scalar.Bytea:
		return func(f *kernel.Frame) error {
			v := f.Args[0]
			return f.Text(func(dst []byte, i int) ([]byte, error) {
				x := kernel.At[[16]byte](v, i)
				return append(dst, x[:]...), nil
			})
		}
	case f == scalar.Bytea && t == scalar.UUID:
		return kernel.PerText(func(p []byte) (u [16]byte, err error) {
			if len(p) != 16 {
				return u, sqlstate.New(sqlstate.InvalidText, "a uuid has 16 bytes, not %d", len(p))
			}
			return [16]byte(p), nil
		})
	}
	return nil
}

// castDatetime converts between dates and timestamps of any resolution. The
// session time zone is UTC, so timestamp and timestamptz hold the same values.
func castDatetime(from, to arrow.DataType) kernel.Func {
	f, t := scalar.KindOf(from), scalar.KindOf(to)
	perFrom, perTo := calendar.UnitsPerSecond(from), calendar.UnitsPerSecond(to)
	switch {
	case f == scalar.Date && t == scalar.Date:
		return scalar.Identity
	case f == scalar.Date:
		general := kernel.PerRow(func(x int32) (int64, error) { return calendar.OnDate(x, 0, perTo) })
		if perTo != 1e6 {
			return general
		}
		return kernel.Speculate(0, func(a []int32, out []int64) bool {
			const near = 1 << 20 // days around 1970 that have a timestamp
			out, seen := out[:len(a)], uint32(0)
			for i, x := range a {
				out[i], seen = int64(x)*calendar.MicrosPerDay, seen|uint32(x+near)
			}
			return seen < 2*near
		}, general)
	case t == scalar.Date && perFrom == 1e6: // every such timestamp has a date
		return kernel.Speculate(0, kernel.PerPeriod(calendar.MicrosPerDay, 0, func(a []int64, out []int32) bool {
			for i, x := range a {
				out[i] = int32(x/calendar.MicrosPerDay + x%calendar.MicrosPerDay>>63)
				if calendar.IsInfinite(x, 1e6) {
					out[i] = calendar.InfiniteDate(x)
				}
			}
			return true
		}), nil)
	case t == scalar.Date:
		return kernel.PerRow(func(x int64) (int32, error) {
			if calendar.IsInfinite(x, perFrom) {
				return calendar.InfiniteDate(x), nil
			}
			days, _ := calendar.SplitDay(x, perFrom*calendar.SecondsPerDay)
			return calendar.ToDate(days)
		})
	case perFrom == perTo:
		return scalar.Identity
	}
	return kernel.PerRow(func(x int64) (int64, error) {
		switch {
		case calendar.IsInfinite(x, perFrom):
			return calendar.InfiniteTimestamp(x, perTo)
		case perFrom > perTo:
			return RescaleUnits(x, perFrom, perTo), nil
		}
		return calendar.ToTimestamp(i128.Mul64(x, perTo/perFrom), perTo)
	})
}

// RescaleUnits changes the resolution of a time within range, rounding half up
// to a coarser one.
func RescaleUnits(x, from, to int64) int64 {
	if from <= to {
		return x * (to / from)
	}
	step := from / to
	q, r := calendar.FloorDiv(x, step), calendar.FloorMod(x, step)
	if r*2 >= step {
		q++
	}
	return q
}
