package timefn

import (
	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() { scalar.Register(truncFunctions()...) }

// truncFunctions are the named functions that truncate dates.
func truncFunctions() []*scalar.Function {
	trunc := func(k scalar.Kind) scalar.Overload {
		return scalar.Overload{Params: []scalar.Kind{scalar.Text, k}, Result: scalar.ReturnsArg(1), Make: makeDateTrunc}
	}
	return []*scalar.Function{
		{Name: "date_trunc", Aliases: []string{"datetrunc"}, Properties: scalar.BucketsTime | scalar.PrunesFiles,
			Doc: "Truncates to a unit: microseconds to millennium. A date is taken as a timestamp.",
			Overloads: []scalar.Overload{trunc(scalar.Timestamp), trunc(scalar.TimestampTZ),
				form(catalog.Interval, makeIntervalTrunc, scalar.Text, scalar.Interval),
				{Params: []scalar.Kind{scalar.Text, scalar.TimestampTZ, scalar.Text}, Result: scalar.ReturnsArg(1), Make: makeZonedTrunc}}},
		{Name: "date_bin", Properties: scalar.BucketsTime,
			Doc: "Rounds a timestamp down to the start of its bin. The arguments are bin width, timestamp and origin.",
			Overloads: []scalar.Overload{
				{Params: []scalar.Kind{scalar.Interval, scalar.Timestamp, scalar.Timestamp}, Result: scalar.ReturnsArg(1), Make: makeDateBin},
				{Params: []scalar.Kind{scalar.Interval, scalar.TimestampTZ, scalar.TimestampTZ}, Result: scalar.ReturnsArg(1), Make: makeDateBin},
			}},
	}
}

func makeDateBin(site *kernel.CallSite) (kernel.Func, error) {
	unit, originUnit := 1_000_000_000/calendar.UnitsPerSecond(site.Args[1]), 1_000_000_000/calendar.UnitsPerSecond(site.Args[2])
	return binnedByInterval(site, func(f *kernel.Frame) error {
		out := kernel.FixedOut[int64](f)
		return f.Each(func(i int) error {
			stride, err := binWidth(kernel.At[monthDayNano](f.Args[0], i))
			if err != nil {
				return err
			}
			if infinityAt(f.Args[1], i) != 0 {
				out[i] = kernel.At[int64](f.Args[1], i)
				return nil
			}
			if infinityAt(f.Args[2], i) != 0 {
				return infiniteOriginError()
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
			out[i], err = calendar.ToTimestamp(start, 1e9/unit)
			return err
		})
	}), nil
}

// binWidth is the length of an interval in nanoseconds; days have 24 hours.
func binWidth(iv monthDayNano) (int64, error) {
	if calendar.IntervalSign(iv) != 0 {
		return 0, calendar.InfinityError("timestamps cannot be binned into infinite intervals")
	}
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

// makeDateTrunc resolves a constant unit once.
func makeDateTrunc(site *kernel.CallSite) (kernel.Func, error) {
	per := calendar.UnitsPerSecond(site.Args[1])
	var fixed func(int64) (int64, error)
	if c := site.Consts[0]; c != nil && !c.IsNull(0) {
		// A unit that does not resolve is an error of the rows that reach it.
		fixed, _ = truncator(string(c.BytesAt(0)), per)
	}
	general := func(f *kernel.Frame) error {
		out, unit := kernel.FixedOut[int64](f), f.Args[0]
		return f.Each(func(i int) (err error) {
			fn := fixed
			if fn == nil {
				if fn, err = truncator(string(unit.BytesAt(i)), per); err != nil {
					return err
				}
			}
			out[i] = kernel.At[int64](f.Args[1], i)
			if !calendar.IsInfinite(out[i], per) {
				out[i], err = fn(out[i])
			}
			return err
		})
	}
	if fixed == nil {
		return general, nil
	}
	return denseTrunc(site, general), nil
}

// truncUnit returns a unit of date_trunc.
func truncUnit(name string) (casts.Unit, error) {
	if field, _ := fieldOf(name); field > fieldMillennium {
		return casts.Unit{}, sqlstate.New(sqlstate.FeatureNotSupported, "unit %q is not supported by date_trunc", name)
	}
	return unitOf(name)
}

// truncator returns the truncation to a unit of timestamps at a resolution.
func truncator(unit string, per int64) (func(int64) (int64, error), error) {
	if _, err := truncUnit(unit); err != nil {
		return nil, err
	}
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
