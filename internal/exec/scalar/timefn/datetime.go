package timefn

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
)

func init() {
	for _, op := range []string{"+", "-", "*", "/"} {
		scalar.Extend(scalar.TimeFamily, &scalar.Function{Name: op, Overloads: datetimeOverloads(op)})
	}
}

type monthDayNano = arrow.MonthDayNanoInterval

// datetimeOverloads are the forms of an arithmetic operator over dates, times
// and intervals. The first one wins when a literal has no type.
func datetimeOverloads(op string) []scalar.Overload {
	switch op {
	case "+":
		return []scalar.Overload{
			{Params: []scalar.Kind{scalar.Date, scalar.Interval}, Result: scalar.Returns(catalog.Timestamp), Make: dateInterval(1, 0, 1), Costly: true},
			{Params: []scalar.Kind{scalar.Interval, scalar.Date}, Result: scalar.Returns(catalog.Timestamp), Make: dateInterval(1, 1, 0), Costly: true},
			{Params: []scalar.Kind{scalar.Date, scalar.Int4}, Result: scalar.Returns(catalog.Date), Make: makeDateShift[int32](1)},
			{Params: []scalar.Kind{scalar.Int4, scalar.Date}, Result: scalar.Returns(catalog.Date), Make: commuted(makeDateShift[int32](1))},
			{Params: []scalar.Kind{scalar.Date, scalar.Time}, Result: scalar.Returns(catalog.Timestamp), Make: makeDateTime},
			{Params: []scalar.Kind{scalar.Timestamp, scalar.Interval}, Result: scalar.ReturnsArg(0), Make: stampInterval(1)},
			{Params: []scalar.Kind{scalar.Interval, scalar.Timestamp}, Result: scalar.ReturnsArg(1), Make: intervalStamp},
			{Params: []scalar.Kind{scalar.TimestampTZ, scalar.Interval}, Result: scalar.ReturnsArg(0), Make: stampInterval(1)},
			{Params: []scalar.Kind{scalar.Interval, scalar.TimestampTZ}, Result: scalar.ReturnsArg(1), Make: intervalStamp},
			{Params: []scalar.Kind{scalar.Time, scalar.Interval}, Result: scalar.Returns(catalog.Time), Make: timeInterval(1)},
			{Params: []scalar.Kind{scalar.Interval, scalar.Interval}, Result: scalar.Returns(catalog.Interval), Make: addIntervals(1)},
			form(catalog.Time, commuted(timeInterval(1)), scalar.Interval, scalar.Time),
			form(catalog.Timestamp, commuted(makeDateTime), scalar.Time, scalar.Date),
			form(catalog.Date, makeDateShift[int64](1), scalar.Date, scalar.Int8),
			form(catalog.Date, commuted(makeDateShift[int64](1)), scalar.Int8, scalar.Date),
		}
	case "-":
		return []scalar.Overload{
			{Params: []scalar.Kind{scalar.Date, scalar.Date}, Result: scalar.Returns(catalog.Integer), Make: makeDateDifference},
			{Params: []scalar.Kind{scalar.Date, scalar.Int4}, Result: scalar.Returns(catalog.Date), Make: makeDateShift[int32](-1)},
			{Params: []scalar.Kind{scalar.Date, scalar.Interval}, Result: scalar.Returns(catalog.Timestamp), Make: dateInterval(-1, 0, 1), Costly: true},
			{Params: []scalar.Kind{scalar.Timestamp, scalar.Timestamp}, Result: scalar.Returns(catalog.Interval), Make: makeStampDifference},
			{Params: []scalar.Kind{scalar.TimestampTZ, scalar.TimestampTZ}, Result: scalar.Returns(catalog.Interval), Make: makeStampDifference},
			{Params: []scalar.Kind{scalar.Timestamp, scalar.Interval}, Result: scalar.ReturnsArg(0), Make: stampInterval(-1)},
			{Params: []scalar.Kind{scalar.TimestampTZ, scalar.Interval}, Result: scalar.ReturnsArg(0), Make: stampInterval(-1)},
			{Params: []scalar.Kind{scalar.Time, scalar.Time}, Result: scalar.Returns(catalog.Interval), Make: makeTimeDifference},
			{Params: []scalar.Kind{scalar.Time, scalar.Interval}, Result: scalar.Returns(catalog.Time), Make: timeInterval(-1)},
			{Params: []scalar.Kind{scalar.Interval, scalar.Interval}, Result: scalar.Returns(catalog.Interval), Make: addIntervals(-1)},
			{Params: []scalar.Kind{scalar.Interval}, Result: scalar.Returns(catalog.Interval), Make: makeNegateInterval},
			form(catalog.Date, makeDateShift[int64](-1), scalar.Date, scalar.Int8),
		}
	case "*":
		return []scalar.Overload{
			{Params: []scalar.Kind{scalar.Interval, scalar.Double}, Result: scalar.Returns(catalog.Interval), Make: func(*kernel.CallSite) (kernel.Func, error) { return kernel.PerRow2(scaleInterval), nil }},
			{Params: []scalar.Kind{scalar.Double, scalar.Interval}, Result: scalar.Returns(catalog.Interval), Make: func(*kernel.CallSite) (kernel.Func, error) {
				return kernel.PerRow2(func(x float64, iv monthDayNano) (monthDayNano, error) { return scaleInterval(iv, x) }), nil
			}},
		}
	case "/":
		return []scalar.Overload{{Params: []scalar.Kind{scalar.Interval, scalar.Double}, Result: scalar.Returns(catalog.Interval), Make: func(*kernel.CallSite) (kernel.Func, error) {
			return kernel.PerRow2(func(iv monthDayNano, x float64) (monthDayNano, error) {
				if x == 0 {
					return iv, kernel.DivisionByZero()
				}
				return calendar.DivideInterval(iv, x)
			}), nil
		}}}
	}
	return nil
}

// dateInterval makes "date +/- interval" with the arguments at given places.
func dateInterval(sign int64, date, interval int) func(*kernel.CallSite) (kernel.Func, error) {
	return func(*kernel.CallSite) (kernel.Func, error) {
		move := func(d int32, iv monthDayNano) (int64, error) {
			t, err := calendar.OnDate(d, 0, 1e6)
			if err != nil {
				return 0, err
			}
			return calendar.AddInterval(t, iv, sign, 1_000_000)
		}
		if date < interval {
			return kernel.PerRow2(move), nil
		}
		return kernel.PerRow2(func(iv monthDayNano, d int32) (int64, error) { return move(d, iv) }), nil
	}
}

func makeDateShift[T int32 | int64](sign int64) maker {
	const beyond = 1 << 33 // out of range from any date, and far from overflow
	return scalar.Plain(kernel.PerRow2(func(d int32, n T) (int32, error) {
		if calendar.IsInfiniteDate(d) {
			return d, nil
		}
		return calendar.ToDate(int64(d) + sign*min(max(int64(n), -beyond), beyond))
	}))
}

// commuted exchanges the two arguments of a kernel that ignores its call site.
func commuted(make maker) maker {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		k, err := make(site)
		return func(f *kernel.Frame) error {
			slices.Reverse(f.Args)
			defer slices.Reverse(f.Args)
			return k(f)
		}, err
	}
}

func makeDateTime(*kernel.CallSite) (kernel.Func, error) {
	return kernel.PerRow2(func(d int32, t int64) (int64, error) { return calendar.OnDate(d, t, 1e6) }), nil
}

func makeDateDifference(*kernel.CallSite) (kernel.Func, error) {
	return kernel.PerRow2(func(a, b int32) (int32, error) {
		if calendar.IsInfiniteDate(a) || calendar.IsInfiniteDate(b) {
			return 0, calendar.InfinityError("cannot subtract infinite dates")
		}
		n := int64(a) - int64(b)
		if n != int64(int32(n)) {
			return 0, kernel.IntRangeError[int32]()
		}
		return int32(n), nil
	}), nil
}

func stampInterval(sign int64) func(*kernel.CallSite) (kernel.Func, error) {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		per := calendar.UnitsPerSecond(site.Args[0])
		general := kernel.PerRow2(func(t int64, iv monthDayNano) (int64, error) { return addInterval(t, iv, sign, per) })
		return denseShift(site, sign, general), nil
	}
}

func intervalStamp(site *kernel.CallSite) (kernel.Func, error) {
	per := calendar.UnitsPerSecond(site.Args[1])
	return kernel.PerRow2(func(iv monthDayNano, t int64) (int64, error) { return addInterval(t, iv, 1, per) }), nil
}

func timeInterval(sign int64) func(*kernel.CallSite) (kernel.Func, error) {
	return func(*kernel.CallSite) (kernel.Func, error) {
		return kernel.PerRow2(func(t int64, iv monthDayNano) (int64, error) { return shiftTimeOfDay(t, iv, sign) }), nil
	}
}

// shiftTimeOfDay wraps around midnight; only the time part of the interval counts.
func shiftTimeOfDay(micros int64, iv monthDayNano, sign int64) (int64, error) {
	if calendar.IntervalSign(iv) != 0 {
		return 0, calendar.InfinityError("cannot add an infinite interval to a time, or subtract it")
	}
	return calendar.FloorMod(micros+sign*(iv.Nanoseconds/1000), calendar.MicrosPerDay), nil
}

// makeStampDifference counts days of 24 hours, then time.
func makeStampDifference(site *kernel.CallSite) (kernel.Func, error) {
	perA, perB := calendar.UnitsPerSecond(site.Args[0]), calendar.UnitsPerSecond(site.Args[1])
	return kernel.PerRow2(func(a, b int64) (monthDayNano, error) {
		if calendar.IsInfinite(a, perA) || calendar.IsInfinite(b, perB) {
			return calendar.InfiniteSum(calendar.TimestampSign(a, perA), -calendar.TimestampSign(b, perB))
		}
		if perA == 1e6 && perB == 1e6 && isOrdinary(a) && isOrdinary(b) {
			return monthDayNano{Days: int32((a - b) / calendar.MicrosPerDay), Nanoseconds: (a - b) % calendar.MicrosPerDay * 1000}, nil
		}
		nanos := i128.Mul64(a, 1_000_000_000/perA).Sub(i128.Mul64(b, 1_000_000_000/perB))
		q, r := nanos.DivMod64(calendar.NanosPerDay)
		days, ok := q.Int64()
		if !ok || days != int64(int32(days)) {
			return monthDayNano{}, calendar.IntervalRangeError()
		}
		return monthDayNano{Days: int32(days), Nanoseconds: r}, nil
	}), nil
}

func makeTimeDifference(*kernel.CallSite) (kernel.Func, error) {
	return kernel.PerRow2(func(a, b int64) (monthDayNano, error) { return monthDayNano{Nanoseconds: (a - b) * 1000}, nil }), nil
}

func addIntervals(sign int64) func(*kernel.CallSite) (kernel.Func, error) {
	return func(*kernel.CallSite) (kernel.Func, error) {
		return kernel.PerRow2(func(a, b monthDayNano) (monthDayNano, error) {
			if x, y := calendar.IntervalSign(a), calendar.IntervalSign(b); x|y != 0 {
				return calendar.InfiniteSum(x, sign*y)
			}
			var s casts.IntervalSum
			s.Months = i128.From64(int64(a.Months) + sign*int64(b.Months))
			s.Days = i128.From64(int64(a.Days) + sign*int64(b.Days))
			s.Nanos = i128.From64(a.Nanoseconds).Add(i128.Mul64(b.Nanoseconds, sign))
			return s.Value()
		}), nil
	}
}

func makeNegateInterval(*kernel.CallSite) (kernel.Func, error) {
	return kernel.PerRow(func(a monthDayNano) (monthDayNano, error) {
		if sign := calendar.IntervalSign(a); sign != 0 {
			return calendar.InfiniteInterval(-sign), nil
		}
		s := casts.IntervalSum{Months: i128.From64(-int64(a.Months)), Days: i128.From64(-int64(a.Days)), Nanos: i128.From64(a.Nanoseconds).Neg()}
		return s.Value()
	}), nil
}
