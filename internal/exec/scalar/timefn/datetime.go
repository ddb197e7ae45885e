package timefn

import (
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/calendar"
	"skein/internal/exec/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() {
	scalar.Register(datetimeFunctions()...)
	for _, op := range []string{"+", "-", "*", "/"} {
		scalar.Extend(&scalar.Function{Name: op, Overloads: datetimeOverloads(op)})
	}
}

type monthDayNano = arrow.MonthDayNanoInterval

// datetimeOverloads are the forms of an arithmetic operator over dates, times
// and intervals. The first one wins when a literal has no type.
func datetimeOverloads(op string) []scalar.Overload {
	switch op {
	case "+":
		return []scalar.Overload{
			{Params: []scalar.Kind{scalar.Date, scalar.Interval}, Result: scalar.Returns(catalog.Timestamp), Make: dateInterval(1, 0, 1)},
			{Params: []scalar.Kind{scalar.Interval, scalar.Date}, Result: scalar.Returns(catalog.Timestamp), Make: dateInterval(1, 1, 0)},
			{Params: []scalar.Kind{scalar.Date, scalar.Int4}, Result: scalar.Returns(catalog.Date), Make: makeDateShift(1)},
			{Params: []scalar.Kind{scalar.Int4, scalar.Date}, Result: scalar.Returns(catalog.Date), Make: makeShiftDate},
			{Params: []scalar.Kind{scalar.Date, scalar.Time}, Result: scalar.Returns(catalog.Timestamp), Make: makeDateTime},
			{Params: []scalar.Kind{scalar.Timestamp, scalar.Interval}, Result: scalar.ReturnsArg(0), Make: stampInterval(1)},
			{Params: []scalar.Kind{scalar.Interval, scalar.Timestamp}, Result: scalar.ReturnsArg(1), Make: intervalStamp},
			{Params: []scalar.Kind{scalar.TimestampTZ, scalar.Interval}, Result: scalar.ReturnsArg(0), Make: stampInterval(1)},
			{Params: []scalar.Kind{scalar.Interval, scalar.TimestampTZ}, Result: scalar.ReturnsArg(1), Make: intervalStamp},
			{Params: []scalar.Kind{scalar.Time, scalar.Interval}, Result: scalar.Returns(catalog.Time), Make: timeInterval(1)},
			{Params: []scalar.Kind{scalar.Interval, scalar.Interval}, Result: scalar.Returns(catalog.Interval), Make: addIntervals(1)},
		}
	case "-":
		return []scalar.Overload{
			{Params: []scalar.Kind{scalar.Date, scalar.Date}, Result: scalar.Returns(catalog.Integer), Make: makeDateDifference},
			{Params: []scalar.Kind{scalar.Date, scalar.Int4}, Result: scalar.Returns(catalog.Date), Make: makeDateShift(-1)},
			{Params: []scalar.Kind{scalar.Date, scalar.Interval}, Result: scalar.Returns(catalog.Timestamp), Make: dateInterval(-1, 0, 1)},
			{Params: []scalar.Kind{scalar.Timestamp, scalar.Timestamp}, Result: scalar.Returns(catalog.Interval), Make: makeStampDifference},
			{Params: []scalar.Kind{scalar.TimestampTZ, scalar.TimestampTZ}, Result: scalar.Returns(catalog.Interval), Make: makeStampDifference},
			{Params: []scalar.Kind{scalar.Timestamp, scalar.Interval}, Result: scalar.ReturnsArg(0), Make: stampInterval(-1)},
			{Params: []scalar.Kind{scalar.TimestampTZ, scalar.Interval}, Result: scalar.ReturnsArg(0), Make: stampInterval(-1)},
			{Params: []scalar.Kind{scalar.Time, scalar.Time}, Result: scalar.Returns(catalog.Interval), Make: makeTimeDifference},
			{Params: []scalar.Kind{scalar.Time, scalar.Interval}, Result: scalar.Returns(catalog.Time), Make: timeInterval(-1)},
			{Params: []scalar.Kind{scalar.Interval, scalar.Interval}, Result: scalar.Returns(catalog.Interval), Make: addIntervals(-1)},
			{Params: []scalar.Kind{scalar.Interval}, Result: scalar.Returns(catalog.Interval), Make: makeNegateInterval},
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
				return scaleInterval(iv, 1/x)
			}), nil
		}}}
	}
	return nil
}

// dateInterval makes "date +/- interval" with the arguments at given places.
func dateInterval(sign int64, date, interval int) func(*kernel.CallSite) (kernel.Func, error) {
	return func(*kernel.CallSite) (kernel.Func, error) {
		move := func(d int32, iv monthDayNano) (int64, error) {
			return calendar.AddInterval(int64(d)*calendar.MicrosPerDay, iv, sign, 1_000_000)
		}
		if date < interval {
			return kernel.PerRow2(move), nil
		}
		return kernel.PerRow2(func(iv monthDayNano, d int32) (int64, error) { return move(d, iv) }), nil
	}
}

func makeDateShift(sign int64) func(*kernel.CallSite) (kernel.Func, error) {
	return func(*kernel.CallSite) (kernel.Func, error) {
		return kernel.PerRow2(func(d, n int32) (int32, error) { return calendar.ToDate(int64(d) + sign*int64(n)) }), nil
	}
}

func makeShiftDate(*kernel.CallSite) (kernel.Func, error) {
	return kernel.PerRow2(func(n, d int32) (int32, error) { return calendar.ToDate(int64(d) + int64(n)) }), nil
}

func makeDateTime(*kernel.CallSite) (kernel.Func, error) {
	return kernel.PerRow2(func(d int32, t int64) (int64, error) { return calendar.JoinDay(int64(d), t, calendar.MicrosPerDay) }), nil
}

func makeDateDifference(*kernel.CallSite) (kernel.Func, error) {
	return kernel.PerRow2(func(a, b int32) (int32, error) {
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
		return kernel.PerRow2(func(t int64, iv monthDayNano) (int64, error) { return calendar.AddInterval(t, iv, sign, per) }), nil
	}
}

func intervalStamp(site *kernel.CallSite) (kernel.Func, error) {
	per := calendar.UnitsPerSecond(site.Args[1])
	return kernel.PerRow2(func(iv monthDayNano, t int64) (int64, error) { return calendar.AddInterval(t, iv, 1, per) }), nil
}

// timeInterval wraps around midnight; only the time part of the interval counts.
func timeInterval(sign int64) func(*kernel.CallSite) (kernel.Func, error) {
	return func(*kernel.CallSite) (kernel.Func, error) {
		return kernel.PerRow2(func(t int64, iv monthDayNano) (int64, error) {
			return calendar.FloorMod(t+sign*(iv.Nanoseconds/1000), calendar.MicrosPerDay), nil
		}), nil
	}
}

// makeStampDifference counts days of 24 hours, then time.
func makeStampDifference(site *kernel.CallSite) (kernel.Func, error) {
	perA, perB := calendar.UnitsPerSecond(site.Args[0]), calendar.UnitsPerSecond(site.Args[1])
	return kernel.PerRow2(func(a, b int64) (monthDayNano, error) {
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
		s := casts.IntervalSum{Months: i128.From64(-int64(a.Months)), Days: i128.From64(-int64(a.Days)), Nanos: i128.From64(a.Nanoseconds).Neg()}
		return s.Value()
	}), nil
}

// scaleInterval multiplies each part and carries fractions down, a month being
// 30 days.
func scaleInterval(iv monthDayNano, x float64) (monthDayNano, error) {
	months := float64(iv.Months) * x
	wholeMonths := math.Trunc(months)
	days := float64(iv.Days)*x + roundMicro((months-wholeMonths)*30)
	wholeDays := math.Trunc(days)
	nanos := math.RoundToEven((float64(iv.Nanoseconds)*x+roundMicro(days-wholeDays)*calendar.NanosPerDay)/1000) * 1000
	if !(math.Abs(wholeMonths) <= math.MaxInt32 && math.Abs(wholeDays) <= math.MaxInt32 && math.Abs(nanos) < math.MaxInt64) {
		return monthDayNano{}, calendar.IntervalRangeError()
	}
	return monthDayNano{Months: int32(wholeMonths), Days: int32(wholeDays), Nanoseconds: int64(nanos)}, nil
}

// roundMicro drops the noise that binary fractions leave in a carry.
func roundMicro(x float64) float64 { return math.RoundToEven(x*1e6) / 1e6 }

// datetimeFunctions are the named functions that make or truncate dates.
func datetimeFunctions() []*scalar.Function {
	trunc := func(k scalar.Kind) scalar.Overload {
		return scalar.Overload{Params: []scalar.Kind{scalar.Text, k}, Result: scalar.ReturnsArg(1), Make: makeDateTrunc}
	}
	return []*scalar.Function{
		{Name: "date_trunc", Doc: "Truncates to a unit: microseconds to millennium. A date is taken as a timestamp.",
			Overloads: []scalar.Overload{trunc(scalar.Timestamp), trunc(scalar.TimestampTZ),
				{Params: []scalar.Kind{scalar.Text, scalar.TimestampTZ, scalar.Text}, Result: scalar.ReturnsArg(1), Make: makeZonedTrunc}}},
		{Name: "date_bin", Doc: "Rounds a timestamp down to the start of its bin. The arguments are bin width, timestamp and origin.",
			Overloads: []scalar.Overload{
				{Params: []scalar.Kind{scalar.Interval, scalar.Timestamp, scalar.Timestamp}, Result: scalar.ReturnsArg(1), Make: makeDateBin},
				{Params: []scalar.Kind{scalar.Interval, scalar.TimestampTZ, scalar.TimestampTZ}, Result: scalar.ReturnsArg(1), Make: makeDateBin},
			}},
		{Name: "make_date", Doc: "The date of a year, month and day.",
			Overloads: []scalar.Overload{{Params: []scalar.Kind{scalar.Int4, scalar.Int4, scalar.Int4}, Result: scalar.Returns(catalog.Date), Make: makeMakeDate}}},
	}
}

func makeDateBin(site *kernel.CallSite) (kernel.Func, error) {
	unit, originUnit := 1_000_000_000/calendar.UnitsPerSecond(site.Args[1]), 1_000_000_000/calendar.UnitsPerSecond(site.Args[2])
	return func(f *kernel.Frame) error {
		out := kernel.FixedOut[int64](f)
		return f.Each(func(i int) error {
			stride, err := binWidth(kernel.At[monthDayNano](f.Args[0], i))
			if err != nil {
				return err
			}
			t := i128.Mul64(kernel.At[int64](f.Args[1], i), unit)
			_, past := t.Sub(i128.Mul64(kernel.At[int64](f.Args[2], i), originUnit)).DivMod64(uint64(stride))
			if past < 0 {
				past += stride
			}
			start, rest := t.Sub(i128.From64(past)).DivMod64(uint64(unit))
			if rest < 0 {
				start = start.Sub(i128.From64(1))
			}
			n, ok := start.Int64()
			if !ok {
				return sqlstate.New(sqlstate.DatetimeOverflow, "timestamp out of range")
			}
			out[i] = n
			return nil
		})
	}, nil
}

// binWidth is the length of an interval in nanoseconds; days have 24 hours.
func binWidth(iv monthDayNano) (int64, error) {
	if iv.Months != 0 {
		return 0, sqlstate.New(sqlstate.FeatureNotSupported, "timestamps cannot be binned into intervals containing months or years")
	}
	n, ok := i128.Mul64(int64(iv.Days), calendar.NanosPerDay).Add(i128.From64(iv.Nanoseconds)).Int64()
	switch {
	case !ok:
		return 0, calendar.IntervalRangeError()
	case n <= 0:
		return 0, sqlstate.New(sqlstate.DatetimeOverflow, "stride must be greater than zero")
	}
	return n, nil
}

func makeMakeDate(*kernel.CallSite) (kernel.Func, error) {
	return func(f *kernel.Frame) error {
		out := kernel.FixedOut[int32](f)
		return f.Each(func(i int) (err error) {
			out[i], err = dateOf(kernel.At[int32](f.Args[0], i), kernel.At[int32](f.Args[1], i), kernel.At[int32](f.Args[2], i))
			return err
		})
	}, nil
}

// dateOf is the day of a year, month and day, where -1 is the year 1 BC.
func dateOf(year, m, d int32) (int32, error) {
	y := int64(year)
	if y < 0 {
		y++ // the astronomical year 0
	} else if y == 0 {
		m = 0 // there is no year 0
	}
	if y < calendar.MinYear || y > calendar.MaxYear || m < 1 || m > 12 || d < 1 || int(d) > calendar.DaysInMonth(y, int(m)) {
		return 0, sqlstate.New(sqlstate.DatetimeOverflow, "date field value out of range: %d-%02d-%02d", year, m, d)
	}
	return int32(calendar.DaysOf(y, int(m), int(d))), nil
}

// makeDateTrunc resolves a constant unit once.
func makeDateTrunc(site *kernel.CallSite) (kernel.Func, error) {
	per := calendar.UnitsPerSecond(site.Args[1])
	var fixed func(int64) (int64, error)
	if c := site.Consts[0]; c != nil && !c.IsNull(0) {
		// A unit that does not resolve is an error of the rows that reach it.
		fixed, _ = truncator(string(c.BytesAt(0)), per)
	}
	return func(f *kernel.Frame) error {
		out, unit := kernel.FixedOut[int64](f), f.Args[0]
		return f.Each(func(i int) (err error) {
			fn := fixed
			if fn == nil {
				if fn, err = truncator(string(unit.BytesAt(i)), per); err != nil {
					return err
				}
			}
			out[i], err = fn(kernel.At[int64](f.Args[1], i))
			return err
		})
	}, nil
}

// truncator returns the truncation to a unit of timestamps at a resolution.
func truncator(unit string, per int64) (func(int64) (int64, error), error) {
	field, err := fieldOf(unit)
	if err != nil {
		return nil, err
	}
	perDay := per * calendar.SecondsPerDay
	step := int64(0)
	switch field {
	case fieldMicrosecond:
		step = max(per/1_000_000, 1)
	case fieldMillisecond:
		step = max(per/1_000, 1)
	case fieldSecond:
		step = per
	case fieldMinute:
		step = per * 60
	case fieldHour:
		step = per * 3600
	}
	if step > 0 {
		return func(t int64) (int64, error) { return t - calendar.FloorMod(t, step), nil }, nil
	}
	first := firstDayOf(field)
	if first == nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "unit %q is not supported by date_trunc", unit)
	}
	return func(t int64) (int64, error) {
		days, _ := calendar.SplitDay(t, perDay)
		return calendar.JoinDay(first(days), 0, perDay)
	}, nil
}

// firstDayOf returns the first day of the period that holds a day, nil for
// fields that are no period of days.
func firstDayOf(field datetimeField) func(days int64) int64 {
	years := func(n, offset int64) func(int64) int64 {
		return func(days int64) int64 {
			y, _, _ := calendar.Civil(days)
			return calendar.DaysOf(calendar.FloorDiv(y-offset, n)*n+offset, 1, 1)
		}
	}
	switch field {
	case fieldDay:
		return func(days int64) int64 { return days }
	case fieldWeek:
		return func(days int64) int64 { return days - calendar.FloorMod(days+3, 7) }
	case fieldMonth:
		return func(days int64) int64 {
			y, m, _ := calendar.Civil(days)
			return calendar.DaysOf(y, m, 1)
		}
	case fieldQuarter:
		return func(days int64) int64 {
			y, m, _ := calendar.Civil(days)
			return calendar.DaysOf(y, (m-1)/3*3+1, 1)
		}
	case fieldYear:
		return years(1, 0)
	case fieldDecade:
		return years(10, 0)
	case fieldCentury:
		return years(100, 1)
	case fieldMillennium:
		return years(1000, 1)
	}
	return nil
}
