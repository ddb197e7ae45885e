package timefn

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// Nanosecond timestamps span only 292 years on each side of 1970. These functions convert other timestamps for use with
// them.
func init() {
	scalar.Register(
		nanosecondBound("nanoseconds_until", "A timestamp in nanoseconds, or the nearest end of their range.", 0, math.MaxInt64),
		nanosecondBound("nanoseconds_before", "nanoseconds_until of the nanosecond before a timestamp.", -1, math.MaxInt64),
		nanosecondBound("nanoseconds_equal", "A timestamp in nanoseconds, or a value that no timestamp has.", 0, math.MinInt64),
		&scalar.Function{Name: "whole_microseconds", Internal: true, Doc: "Converts nanoseconds to microseconds, or fails if that loses digits.",
			Overloads: unitForms(arrow.Microsecond, scalar.Plain(kernel.PerRow(wholeMicroseconds)))},
		&scalar.Function{Name: "elapsed", Internal: true, Doc: "A multiple of a time. A result beyond 292 years counts days of 24 hours.",
			Overloads: []scalar.Overload{
				form(catalog.Interval, scalar.Plain(kernel.PerRow2(elapsedFraction)), scalar.Double, scalar.Interval),
				form(catalog.Interval, scalar.Plain(kernel.PerRow2(elapsed)), scalar.Int8, scalar.Interval),
			}})
}

// unitForms are the overloads of a conversion of both kinds of timestamp to a unit.
func unitForms(unit arrow.TimeUnit, make maker) []scalar.Overload {
	return []scalar.Overload{
		form(&arrow.TimestampType{Unit: unit}, make, scalar.Timestamp),
		form(&arrow.TimestampType{Unit: unit, TimeZone: "UTC"}, make, scalar.TimestampTZ),
	}
}

// nanosecondBound converts a timestamp to nanoseconds and adds offset. A result above the
// range becomes above. One below becomes the smallest integer, which no timestamp has.
func nanosecondBound(name, doc string, offset, above int64) *scalar.Function {
	convert := func(site *kernel.CallSite) (kernel.Func, error) {
		factor := 1e9 / calendar.UnitsPerSecond(site.Args[0])
		limit := math.MaxInt64 / factor
		return kernel.PerRow(func(t int64) (int64, error) {
			switch {
			case t > limit:
				return above, nil
			case t < -limit:
				return math.MinInt64, nil
			}
			return t*factor + offset, nil
		}), nil
	}
	return &scalar.Function{Name: name, Internal: true, Total: true, Doc: doc, Overloads: unitForms(arrow.Nanosecond, convert)}
}

func wholeMicroseconds(nanos int64) (int64, error) {
	if nanos%1000 != 0 {
		return 0, sqlstate.New(sqlstate.DatetimeOverflow, "no timestamp type holds both nanoseconds and a date outside the years 1677 to 2262").
			WithHint("Cast the timestamp(9) value to timestamp(6), or use a date within those years.")
	}
	return nanos / 1000, nil
}

func elapsed(n int64, unit monthDayNano) (monthDayNano, error) {
	nanos := i128.Mul64(n, unit.Nanoseconds)
	if whole, ok := nanos.Int64(); ok {
		return monthDayNano{Nanoseconds: whole}, nil
	}
	quotient, rest := nanos.DivMod64(calendar.NanosPerDay)
	days, ok := quotient.Int64()
	if !ok || days != int64(int32(days)) {
		return monthDayNano{}, calendar.IntervalRangeError()
	}
	return monthDayNano{Days: int32(days), Nanoseconds: rest}, nil
}

func elapsedFraction(x float64, unit monthDayNano) (monthDayNano, error) {
	iv, err := scaleInterval(unit, x)
	if micros := math.RoundToEven(x * (float64(unit.Nanoseconds) / 1000)); err != nil && math.Abs(micros) < math.MaxInt64 {
		return elapsed(int64(micros), monthDayNano{Nanoseconds: 1000})
	}
	return iv, err
}
