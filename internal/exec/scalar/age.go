package scalar

import (
	"math"

	"skein/catalog"
	"skein/internal/exec/calendar"
	"skein/internal/exec/i128"
	"skein/internal/exec/kernel"
	"skein/sqlstate"
)

// calendarFunctions make and take apart timestamps and intervals.
func calendarFunctions() []*Function {
	return []*Function{
		{name: "age", doc: "The difference of two timestamps in years, months, days and time.", overloads: []overload{
			{params: []kind{kTimestamp, kTimestamp}, result: returns(catalog.Interval), make: makeAge},
			{params: []kind{kTimestampTZ, kTimestampTZ}, result: returns(catalog.Interval), make: makeAge}}},
		{name: "make_time", doc: "The time of an hour, minute and second.", overloads: []overload{
			{params: []kind{kInt4, kInt4, kDouble}, result: returns(catalog.Time), make: plain(func(f *kernel.Frame) error {
				out := kernel.FixedOut[int64](f)
				return f.Each(func(i int) (err error) {
					out[i], err = clockOf(kernel.At[int32](f.Args[0], i), kernel.At[int32](f.Args[1], i), kernel.At[float64](f.Args[2], i))
					return err
				})
			})}}},
		{name: "make_timestamp", doc: "The timestamp of a year, month, day, hour, minute and second.", overloads: []overload{
			{params: []kind{kInt4, kInt4, kInt4, kInt4, kInt4, kDouble}, result: returns(catalog.Timestamp), make: plain(makeTimestampKernel)}}},
		{name: "justify_days", doc: "Converts each 30 days to a month.", overloads: []overload{
			{params: []kind{kInterval}, result: returns(catalog.Interval), make: func(*kernel.CallSite) (kernel.Func, error) {
				return kernel.PerRow(justifyDays), nil
			}}}},
		{name: "justify_hours", doc: "Converts each 24 hours to a day.", overloads: []overload{
			{params: []kind{kInterval}, result: returns(catalog.Interval), make: func(*kernel.CallSite) (kernel.Func, error) {
				return kernel.PerRow(justifyHours), nil
			}}}},
		{name: "isfinite", doc: "Always true, because Skein has no infinite dates, timestamps or intervals.", overloads: []overload{
			{params: []kind{kDate}, result: returns(catalog.Boolean), make: plain(alwaysTrue)},
			{params: []kind{kTimestamp}, result: returns(catalog.Boolean), make: plain(alwaysTrue)},
			{params: []kind{kTimestampTZ}, result: returns(catalog.Boolean), make: plain(alwaysTrue)},
			{params: []kind{kInterval}, result: returns(catalog.Boolean), make: plain(alwaysTrue)}}},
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
	s := intervalSum{i128.From64(int64(iv.Months) + int64(iv.Days/30)), i128.From64(int64(iv.Days % 30)), i128.From64(iv.Nanoseconds)}
	if m, d := s.months, int64(iv.Days%30); m.Cmp(i128.Int{}) > 0 && d < 0 {
		s.months, s.days = m.Sub(i128.From64(1)), i128.From64(d+30)
	} else if m.Cmp(i128.Int{}) < 0 && d > 0 {
		s.months, s.days = m.Add(i128.From64(1)), i128.From64(d-30)
	}
	return s.value()
}

func justifyHours(iv monthDayNano) (monthDayNano, error) {
	days, nanos := int64(iv.Days)+iv.Nanoseconds/calendar.NanosPerDay, iv.Nanoseconds%calendar.NanosPerDay
	if days > 0 && nanos < 0 {
		days, nanos = days-1, nanos+calendar.NanosPerDay
	} else if days < 0 && nanos > 0 {
		days, nanos = days+1, nanos-calendar.NanosPerDay
	}
	s := intervalSum{i128.From64(int64(iv.Months)), i128.From64(days), i128.From64(nanos)}
	return s.value()
}
