package timefn

import (
	"skein/catalog"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

func init() {
	scalar.Register(&scalar.Function{Name: "age", Doc: "The difference of two timestamps in years, months, days and time.", Overloads: []scalar.Overload{
		form(catalog.Interval, makeAge, scalar.Timestamp, scalar.Timestamp),
		form(catalog.Interval, makeAge, scalar.TimestampTZ, scalar.TimestampTZ)}})
}

func makeAge(site *kernel.CallSite) (kernel.Func, error) {
	perA, perB := calendar.UnitsPerSecond(site.Args[0]), calendar.UnitsPerSecond(site.Args[1])
	return kernel.PerRow2(func(a, b int64) (monthDayNano, error) {
		if calendar.IsInfinite(a, perA) || calendar.IsInfinite(b, perB) {
			return calendar.InfiniteSum(calendar.TimestampSign(a, perA), -calendar.TimestampSign(b, perB))
		}
		return ageOf(a, perA, b, perB), nil
	}), nil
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
