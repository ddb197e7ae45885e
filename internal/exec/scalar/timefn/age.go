package timefn

import (
	"math"

	"skein/catalog"
	"skein/internal/exec/calendar"
	"skein/internal/exec/i128"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() { scalar.Register(calendarFunctions()...) }

// calendarFunctions make and take apart timestamps and intervals.
func calendarFunctions() []*scalar.Function {
	return []*scalar.Function{
		{Name: "age", Doc: "The difference of two timestamps in years, months, days and time.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Timestamp, scalar.Timestamp}, Result: scalar.Returns(catalog.Interval), Make: makeAge},
			{Params: []scalar.Kind{scalar.TimestampTZ, scalar.TimestampTZ}, Result: scalar.Returns(catalog.Interval), Make: makeAge}}},
		{Name: "make_time", Doc: "The time of an hour, minute and second.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Int4, scalar.Int4, scalar.Double}, Result: scalar.Returns(catalog.Time), Make: scalar.Plain(func(f *kernel.Frame) error {
				out := kernel.FixedOut[int64](f)
				return f.Each(func(i int) (err error) {
					out[i], err = clockOf(kernel.At[int32](f.Args[0], i), kernel.At[int32](f.Args[1], i), kernel.At[float64](f.Args[2], i))
					return err
				})
			})}}},
		{Name: "make_timestamp", Doc: "The timestamp of a year, month, day, hour, minute and second.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Int4, scalar.Int4, scalar.Int4, scalar.Int4, scalar.Int4, scalar.Double}, Result: scalar.Returns(catalog.Timestamp), Make: scalar.Plain(makeTimestampKernel)}}},
		{Name: "justify_days", Doc: "Converts each 30 days to a month.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Interval}, Result: scalar.Returns(catalog.Interval), Make: func(*kernel.CallSite) (kernel.Func, error) {
				return kernel.PerRow(justifyDays), nil
			}}}},
		{Name: "justify_hours", Doc: "Converts each 24 hours to a day.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Interval}, Result: scalar.Returns(catalog.Interval), Make: func(*kernel.CallSite) (kernel.Func, error) {
				return kernel.PerRow(justifyHours), nil
			}}}},
		{Name: "isfinite", Doc: "Always true, because Skein has no infinite dates, timestamps or intervals.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Date}, Result: scalar.Returns(catalog.Boolean), Make: scalar.Plain(alwaysTrue)},
			{Params: []scalar.Kind{scalar.Timestamp}, Result: scalar.Returns(catalog.Boolean), Make: scalar.Plain(alwaysTrue)},
			{Params: []scalar.Kind{scalar.TimestampTZ}, Result: scalar.Returns(catalog.Boolean), Make: scalar.Plain(alwaysTrue)},
			{Params: []scalar.Kind{scalar.Interval}, Result: scalar.Returns(catalog.Boolean), Make: scalar.Plain(alwaysTrue)}}},
	}
}

func alwaysTrue(f *kernel.Frame) error {
	out := kernel.FixedOut[byte](f)
	for i := range out {
		out[i] = 1
	}
	return nil
}

func makeAge(site *kernel.CallSite) (kernel.Func, error) {
	perA, perB := calendar.UnitsPerSecond(site.Args[0]), calendar.UnitsPerSecond(site.Args[1])
	return kernel.PerRow2(func(a, b int64) (monthDayNano, error) { return ageOf(a, perA, b, perB), nil }), nil
}

// ageOf subtracts field by field, borrowing days from the month that begins at
// the earlier of the two.
func ageOf(a, perA, b, perB int64) monthDayNano {
	daysA, restA := calendar.SplitDay(a, perA*calendar.SecondsPerDay)
	daysB, restB := calendar.SplitDay(b, perB*calendar.SecondsPerDay)
	nanosA, nanosB := restA*(1_000_000_000/perA), restB*(1_000_000_000/perB)
	negative := daysA < daysB || daysA == daysB && nanosA < nanosB
	if negative {
		daysA, daysB, nanosA, nanosB = daysB, daysA, nanosB, nanosA
	}
	y1, m1, d1 := calendar.Civil(daysA)
	y2, m2, d2 := calendar.Civil(daysB)
	months, days, nanos := (y1-y2)*12+int64(m1-m2), d1-d2, nanosA-nanosB
	if nanos < 0 {
		nanos += calendar.NanosPerDay
		days--
	}
	if days < 0 {
		days += calendar.DaysInMonth(y2, m2)
		months--
	}
	if negative {
		months, days, nanos = -months, -days, -nanos
	}
	return monthDayNano{Months: int32(months), Days: int32(days), Nanoseconds: nanos}
}

func clockOf(hour, minute int32, second float64) (int64, error) {
	if hour < 0 || hour > 24 || minute < 0 || minute > 59 || !(second >= 0 && second <= 60) ||
		hour == 24 && (minute > 0 || second > 0) {
		return 0, sqlstate.New(sqlstate.DatetimeOverflow, "time field value out of range: %d:%02d:%02g", hour, minute, second)
	}
	return (int64(hour)*60+int64(minute))*60_000_000 + int64(math.RoundToEven(second*1e6)), nil
}

func makeTimestampKernel(f *kernel.Frame) error {
	out := kernel.FixedOut[int64](f)
	return f.Each(func(i int) error {
		day, err := dateOf(kernel.At[int32](f.Args[0], i), kernel.At[int32](f.Args[1], i), kernel.At[int32](f.Args[2], i))
		if err != nil {
			return err
		}
		clock, err := clockOf(kernel.At[int32](f.Args[3], i), kernel.At[int32](f.Args[4], i), kernel.At[float64](f.Args[5], i))
		if err != nil {
			return err
		}
		out[i], err = calendar.JoinDay(int64(day), clock, calendar.MicrosPerDay)
		return err
	})
}

func justifyDays(iv monthDayNano) (monthDayNano, error) {
	s := casts.IntervalSum{Months: i128.From64(int64(iv.Months) + int64(iv.Days/30)), Days: i128.From64(int64(iv.Days % 30)), Nanos: i128.From64(iv.Nanoseconds)}
	if m, d := s.Months, int64(iv.Days%30); m.Cmp(i128.Int{}) > 0 && d < 0 {
		s.Months, s.Days = m.Sub(i128.From64(1)), i128.From64(d+30)
	} else if m.Cmp(i128.Int{}) < 0 && d > 0 {
		s.Months, s.Days = m.Add(i128.From64(1)), i128.From64(d-30)
	}
	return s.Value()
}

func justifyHours(iv monthDayNano) (monthDayNano, error) {
	days, nanos := int64(iv.Days)+iv.Nanoseconds/calendar.NanosPerDay, iv.Nanoseconds%calendar.NanosPerDay
	if days > 0 && nanos < 0 {
		days, nanos = days-1, nanos+calendar.NanosPerDay
	} else if days < 0 && nanos > 0 {
		days, nanos = days+1, nanos-calendar.NanosPerDay
	}
	s := casts.IntervalSum{Months: i128.From64(int64(iv.Months)), Days: i128.From64(days), Nanos: i128.From64(nanos)}
	return s.Value()
}
