package scalar

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/calendar"
	"skein/internal/exec/i128"
	"skein/internal/exec/kernel"
	"skein/sqlstate"
)

// CanCast reports whether values of one public type convert to another:
// implicitly, as in expressions, or also by an explicit CAST.
func CanCast(from, to arrow.DataType, explicit bool) bool {
	f, t := kindOf(from), kindOf(to)
	if f == kUnknown || sameValues(from, to) {
		return true
	}
	if f == kList || f == kStruct || t == kList || t == kStruct {
		return false
	}
	if _, ok := implicitCost(f, t); ok || (f == t && f != kNone) {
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
	f, t := kindOf(from), kindOf(to)
	switch {
	case f.isNumber() && t.isNumber(), isDatetime(f) && isDatetime(t), isDatetime(f) && f != kDate && t == kTime:
		return true
	}
	return t == kText && castable(f, t)
}

// castable is the table of explicit casts between kinds.
func castable(f, t kind) bool {
	switch {
	case f == kNone || t == kNone || f >= kList || t >= kList:
		return false
	case f == t, f == kText, t == kText, f.isNumber() && t.isNumber(), isDatetime(f) && isDatetime(t):
		return true
	case f == kBool:
		return t.isInteger()
	case f.isInteger():
		return t == kBool
	case f == kTimestamp || f == kTimestampTZ:
		return t == kTime
	case f == kTime:
		return t == kInterval
	case f == kInterval:
		return t == kTime
	case f == kUUID:
		return t == kBytea
	case f == kBytea:
		return t == kUUID
	}
	return false
}

// sameValues reports that two types hold values identically.
func sameValues(from, to arrow.DataType) bool {
	return arrow.TypeEqual(catalog.PhysicalType(from), catalog.PhysicalType(to))
}

// CastKernel returns the kernel that converts between two different physical types.
func CastKernel(from, to arrow.DataType) (kernel.Func, error) {
	f, t := kindOf(from), kindOf(to)
	refuse := sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", catalog.TypeName(from), catalog.TypeName(to))
	if !castable(f, t) {
		return nil, refuse
	}
	var k kernel.Func
	switch {
	case t == kText:
		k = toText(from)
	case f == kText:
		k = fromText(to)
	case f.isNumber() && t.isNumber():
		k = castNumber(from, to)
	case isDatetime(f) && isDatetime(t):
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
func castOther(from arrow.DataType, f, t kind) kernel.Func {
	switch {
	case f == kBool && t == kInt2:
		return kernel.PerRow(func(x byte) (int16, error) { return int16(x), nil })
	case f == kBool && t == kInt4:
		return kernel.PerRow(func(x byte) (int32, error) { return int32(x), nil })
	case f == kBool && t == kInt8:
		return kernel.PerRow(func(x byte) (int64, error) { return int64(x), nil })
	case f == kInt2 && t == kBool:
		return kernel.PerRow(func(x int16) (byte, error) { return kernel.BoolToByte(x != 0), nil })
	case f == kInt4 && t == kBool:
		return kernel.PerRow(func(x int32) (byte, error) { return kernel.BoolToByte(x != 0), nil })
	case f == kInt8 && t == kBool:
		return kernel.PerRow(func(x int64) (byte, error) { return kernel.BoolToByte(x != 0), nil })
	case t == kTime && isDatetime(f):
		per := calendar.UnitsPerSecond(from)
		return kernel.PerRow(func(x int64) (int64, error) {
			_, rest := calendar.SplitDay(x, per*calendar.SecondsPerDay)
			return rescaleUnits(rest, per, 1_000_000) % calendar.MicrosPerDay, nil
		})
	case f == kTime && t == kInterval:
		return kernel.PerRow(func(x int64) (arrow.MonthDayNanoInterval, error) {
			return arrow.MonthDayNanoInterval{Nanoseconds: x * 1000}, nil
		})
	case f == kInterval && t == kTime:
		return kernel.PerRow(func(x arrow.MonthDayNanoInterval) (int64, error) {
			return calendar.FloorMod(x.Nanoseconds, calendar.NanosPerDay) / 1000, nil
		})
	case f == kUUID && t == kBytea:
		return func(f *kernel.Frame) error {
			v := f.Args[0]
			return f.Text(func(dst []byte, i int) ([]byte, error) {
				x := kernel.At[[16]byte](v, i)
				return append(dst, x[:]...), nil
			})
		}
	case f == kBytea && t == kUUID:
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
	f, t := kindOf(from), kindOf(to)
	perFrom, perTo := calendar.UnitsPerSecond(from), calendar.UnitsPerSecond(to)
	switch {
	case f == kDate && t == kDate:
		return identity
	case f == kDate:
		return kernel.PerRow(func(x int32) (int64, error) { return calendar.JoinDay(int64(x), 0, perTo*calendar.SecondsPerDay) })
	case t == kDate:
		return kernel.PerRow(func(x int64) (int32, error) {
			days, _ := calendar.SplitDay(x, perFrom*calendar.SecondsPerDay)
			return calendar.ToDate(days)
		})
	case perFrom == perTo:
		return identity
	case perFrom > perTo:
		return kernel.PerRow(func(x int64) (int64, error) { return rescaleUnits(x, perFrom, perTo), nil })
	}
	return kernel.PerRow(func(x int64) (int64, error) {
		r, ok := i128.Mul64(x, perTo/perFrom).Int64()
		if !ok {
			return 0, calendar.TimestampRangeError()
		}
		return r, nil
	})
}

// rescaleUnits changes the resolution of a time within range, rounding half up
// to a coarser one.
func rescaleUnits(x, from, to int64) int64 {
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
