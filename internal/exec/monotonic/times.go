package monotonic

import (
	"cmp"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/calendar"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/planner"
)

type interval = arrow.MonthDayNanoInterval

func isInstant(e planner.Expr) bool {
	return e.Type().ID() == arrow.DATE32 || e.Type().ID() == arrow.TIMESTAMP
}

// unitsPerDay is the resolution of a date or a timestamp.
func unitsPerDay(e planner.Expr) int64 {
	if e.Type().ID() == arrow.DATE32 {
		return 1
	}
	return calendar.UnitsPerSecond(e.Type()) * calendar.SecondsPerDay
}

func timeCast(c *planner.Cast) *step {
	switch {
	case !isInstant(c.Arg):
	case isInstant(c):
		return &step{arg: c.Arg}
	case c.DataType.ID() == arrow.STRING:
		return printedStep(c.Arg)
	case c.DataType.ID() == arrow.TIME64 && unitsPerDay(c.Arg) <= calendar.MicrosPerDay: // Nanoseconds may round to midnight.
		return fieldStep("hour", c.Arg)
	}
	return nil
}

// timeStep describes a call in which the date or timestamp at a position varies.
func timeStep(c *planner.Call, at int) *step {
	s := &step{arg: c.Args[at]}
	switch properties := scalar.PropertiesOf(c.Func); {
	case properties.Has(scalar.ShiftsTime):
		return shiftStep(c, at)
	case c.Func == eval.TryCast:
		if c.DataType.ID() == arrow.TIME64 {
			return timeCast(&planner.Cast{Arg: s.arg, DataType: c.DataType})
		}
	case properties.Has(scalar.ConvertsZone):
		return s.inZone(constant[string](c, 0))
	case properties.Has(scalar.BucketsTime):
		if offset := constant[interval](c, 2); at == 1 && offset.Months == 0 {
			return s.inZone(constant[string](c, 2))
		}
	case properties.Has(scalar.CountsPeriods):
		s.falls = at == 1
		return s.inZone(constant[string](c, 3))
	case properties.Has(scalar.ExtractsField):
		return fieldStep(fieldOf(c), s.arg) // inLocalTime has left only a zone that does not matter.
	case properties.Has(scalar.FormatsTime):
		if isOrderedFormat(c.Func, constant[string](c, 1-at)) {
			return printedStep(s.arg).inZone(constant[string](c, 2))
		}
	case properties.Has(scalar.PrintsTime):
		return printedStep(s.arg).inZone(constant[string](c, 1))
	case increases(c, at, properties):
		return s
	case properties.Has(scalar.RepeatingField) && len(c.Args) == 1:
		return fieldStep(c.Func, s.arg)
	}
	return nil
}

// shiftStep describes a sum or a difference. It has a zone only if it counts no months or days: see inLocalTime.
func shiftStep(c *planner.Call, at int) *step {
	s := &step{arg: c.Args[at], falls: c.Func == "-" && at == 1}
	if day := unitsPerDay(s.arg); constant[interval](c, 1-at).Months != 0 && day > 1 {
		// The last days of a long month all move to the last day of a short one, and each keeps its time of day.
		s.turns = func(in span) []any {
			return in.near(func(end int64) []int64 {
				midnight := end - calendar.FloorMod(end, day)
				return []int64{midnight, midnight + day}
			})
		}
	}
	return s
}

// near returns the points of a range that lie at, or directly before, one of the jumps near its ends.
func (s span) near(jumps func(end int64) []int64) (points []any) {
	low, hasLow := s.low.(int64)
	high, hasHigh := s.high.(int64)
	for _, end := range []any{s.low, s.high} {
		if end == nil {
			continue
		}
		for _, at := range jumps(end.(int64)) {
			if (!hasLow || low < at) && (!hasHigh || at <= high) {
				points = append(points, at-1, at)
			}
		}
	}
	return points
}

// fieldOf returns the usual name of the field that a call extracts.
func fieldOf(c *planner.Call) string {
	name := strings.ToLower(constant[string](c, 0))
	return cmp.Or(casts.Units[name].Name, name)
}

// fieldStep describes the extraction of a field. A field that repeats grows only within one period.
func fieldStep(field string, arg planner.Expr) *step {
	var period func(days int64) int64
	switch field {
	case "epoch", "year", "isoyear", "yearweek", "decade", "century", "millennium":
		return &step{arg: arg}
	case "quarter", "month", "doy", "dayofyear":
		period = func(days int64) int64 { year, _, _ := calendar.Civil(days); return year }
	case "week":
		period = func(days int64) int64 { year, _ := calendar.ISOWeek(days); return year }
	case "day":
		period = func(days int64) int64 { _, _, day := calendar.Civil(days); return days - int64(day) }
	case "dow", "dayofweek":
		period = func(days int64) int64 { return calendar.FloorDiv(days+4, 7) } // Day 0 is a Thursday.
	case "isodow":
		period = func(days int64) int64 { return calendar.FloorDiv(days+3, 7) }
	case "hour":
		period = func(days int64) int64 { return days }
	default:
		return nil
	}
	return &step{arg: arg, accepts: func(in span) bool {
		first, last := in.days(arg)
		return period(first) == period(last)
	}}
}

// days returns the days of both ends of a range of values of e.
func (s span) days(e planner.Expr) (first, last int64) {
	return calendar.FloorDiv(s.low.(int64), unitsPerDay(e)), calendar.FloorDiv(s.high.(int64), unitsPerDay(e))
}

// printedStep describes a text that begins with the year. Such texts are in order while the year has four digits in every zone.
func printedStep(arg planner.Expr) *step {
	return &step{arg: arg, accepts: func(in span) bool {
		first, last := in.days(arg)
		return first > calendar.DaysOf(1000, 1, 1) && last < calendar.DaysOf(9999, 12, 31)
	}}
}

// isOrderedFormat reports whether a format prints fields of fixed width from the year downwards, and omits none in between.
func isOrderedFormat(function, format string) bool {
	fields, letterT := []string{"YYYY", "MM", "DD", "HH24", "MI", "SS", "US"}, `"T"`
	if function == "strftime" {
		fields, letterT = []string{"%Y", "%m", "%d", "%H", "%M", "%S", "%f"}, "T"
	}
	for _, field := range fields {
		rest, found := strings.CutPrefix(format, field)
		if !found && function == "to_char" {
			rest, found = strings.CutPrefix(format, strings.ToLower(field))
		}
		if !found {
			break
		}
		if format = strings.TrimLeft(strings.TrimPrefix(rest, letterT), "-/.:_ 0"); format == "" {
			return true
		}
	}
	return false
}

// intervalStep describes the two uses of a varying interval that have no months: the seconds of a difference of
// timestamps, and a timestamp plus a multiple of a time.
func intervalStep(c *planner.Call, at int) *step {
	inner, ok := c.Args[at].(*planner.Call)
	if !ok || !arrow.TypeEqual(inner.DataType, catalog.Interval) || len(inner.Args) != 2 {
		return nil
	}
	countsSeconds := c.Func == "epoch" || c.Func == "extract_epoch" || isExtraction(c) && fieldOf(c) == "epoch"
	if countsSeconds && inner.Func == "-" && isInstant(inner.Args[0]) {
		return &step{arg: inner}
	}
	adds := isInstant(c) && (c.Func == "+" || c.Func == "date_add")
	if factor := varying(inner); adds && inner.Func == "*" && factor >= 0 {
		if unit := constant[interval](inner, 1-factor); unit.Months == 0 && unit.Days == 0 && unit.Nanoseconds > 0 {
			return &step{arg: inner.Args[factor]}
		}
	}
	return nil
}

func isExtraction(c *planner.Call) bool {
	return scalar.PropertiesOf(c.Func).Has(scalar.ExtractsField)
}
