package timefn

import (
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() {
	build := fieldsForm(catalog.Interval, makeMakeInterval, "years months weeks days hours mins secs", 6, scalar.Double)
	build.Defaults = []string{"0", "0", "0", "0", "0", "0", "0"}
	justify := func(name, doc string, hours, days bool) *scalar.Function {
		k := kernel.PerRow(func(iv monthDayNano) (monthDayNano, error) { return justified(iv, hours, days) })
		return &scalar.Function{Name: name, Doc: doc, Overloads: []scalar.Overload{form(catalog.Interval, scalar.Plain(k), scalar.Interval)}}
	}
	scalar.Register(
		&scalar.Function{Name: "make_interval", Doc: "The interval of years, months, weeks, days, hours, mins and secs. Each defaults to 0.",
			Overloads: []scalar.Overload{build}},
		justify("justify_days", "Converts each 30 days to a month.", false, true),
		justify("justify_hours", "Converts each 24 hours to a day.", true, false),
		justify("justify_interval", "Applies justify_hours and justify_days, and gives all parts one sign.", true, true),
		&scalar.Function{Name: "interval_fields", Internal: true, Doc: "A cast to INTERVAL with fields and a precision.", Overloads: []scalar.Overload{
			form(catalog.Interval, makeIntervalFields, scalar.Interval, scalar.Text, scalar.Int4),
			form(catalog.Interval, makeIntervalFields, scalar.Text, scalar.Text, scalar.Int4),
		}})
	for name := range strings.FieldsSeq("years quarters months weeks days hours minutes seconds milliseconds microseconds") {
		unit := casts.Units[name]
		o := form(catalog.Interval, scalar.Plain(kernel.PerRow(func(n int64) (monthDayNano, error) {
			var sum casts.IntervalSum
			sum.Add(n, unit)
			return sum.Value()
		})), scalar.Int8)
		if name == "seconds" || name == "milliseconds" {
			o = form(catalog.Interval, scalar.Plain(kernel.PerRow(func(x float64) (monthDayNano, error) {
				return scaleInterval(monthDayNano{Nanoseconds: unit.Nanos}, x)
			})), scalar.Double)
		}
		scalar.Register(&scalar.Function{Name: "to_" + name, Doc: "An interval of so many " + name + ".", Overloads: []scalar.Overload{o}})
	}
}

func makeMakeInterval(*kernel.CallSite) (kernel.Func, error) {
	units := []casts.Unit{{Months: 12}, {Months: 1}, {Days: 7}, {Days: 1}, {Nanos: 3600e9}, {Nanos: 60e9}}
	return perRow(func(f *kernel.Frame, i int) (monthDayNano, error) {
		micros := math.RoundToEven(kernel.At[float64](f.Args[len(units)], i) * 1e6)
		if !(math.Abs(micros) < math.MaxInt64) {
			return monthDayNano{}, calendar.IntervalRangeError()
		}
		sum := casts.IntervalSum{Nanos: i128.Mul64(int64(micros), 1000)}
		for k, unit := range units {
			sum.Add(int64(kernel.At[int32](f.Args[k], i)), unit)
		}
		return sum.Value()
	}), nil
}

// justified carries hours into days, days into months, or both. The parts involved get
// the sign of their total.
func justified(iv monthDayNano, carryHours, carryDays bool) (monthDayNano, error) {
	if calendar.IntervalSign(iv) != 0 {
		return iv, nil
	}
	months, days, nanos := int64(iv.Months), int64(iv.Days), iv.Nanoseconds
	if carryDays {
		days += months * 30
	}
	if carryHours {
		whole, rest := moment{days: days, nanos: nanos}.localNanos().DivMod64(calendar.NanosPerDay)
		days, nanos = int64(whole.Lo), rest
	}
	if carryDays {
		months, days = days/30, days%30
	}
	sum := casts.IntervalSum{Months: i128.From64(months), Days: i128.From64(days), Nanos: i128.From64(nanos)}
	return sum.Value()
}

// unitOf returns the unit of time with a name.
func unitOf(name string) (casts.Unit, error) {
	unit, ok := casts.Units[strings.ToLower(name)]
	if !ok {
		return unit, sqlstate.New(sqlstate.InvalidParameter, "unit %q is not recognized", name).
			WithHint("Use a unit from microsecond to millennium, such as 'day'.")
	}
	return unit, nil
}

// truncateInterval drops the parts that are smaller than a unit.
func truncateInterval(iv monthDayNano, unit casts.Unit) monthDayNano {
	switch {
	case calendar.IntervalSign(iv) != 0:
	case unit.Months != 0:
		return monthDayNano{Months: iv.Months - iv.Months%int32(unit.Months)}
	case unit.Days != 0:
		iv.Nanoseconds = 0
	default:
		iv.Nanoseconds -= iv.Nanoseconds % unit.Nanos
	}
	return iv
}

func makeIntervalTrunc(*kernel.CallSite) (kernel.Func, error) {
	units := lastUsed[casts.Unit]{compile: truncUnit}
	return perRow(func(f *kernel.Frame, i int) (monthDayNano, error) {
		unit, err := units.of(f.Args[0].BytesAt(i))
		if unit.Days > 1 {
			err = unsupportedField(unit.Name, catalog.Interval)
		}
		if err != nil {
			return monthDayNano{}, err
		}
		return truncateInterval(kernel.At[monthDayNano](f.Args[1], i), unit), nil
	}), nil
}

// makeIntervalFields takes the value, the smallest field or "minute to second", and the
// digits of the seconds.
func makeIntervalFields(site *kernel.CallSite) (kernel.Func, error) {
	const fromMinutes = "minute to "
	units := lastUsed[casts.Unit]{compile: func(s string) (casts.Unit, error) { return unitOf(strings.TrimPrefix(s, fromMinutes)) }}
	return perRow(func(f *kernel.Frame, i int) (iv monthDayNano, err error) {
		unit, err := units.of(f.Args[1].BytesAt(i))
		if err != nil {
			return iv, err
		}
		if site.Args[0].ID() != arrow.STRING {
			iv = kernel.At[monthDayNano](f.Args[0], i)
		} else if iv, err = casts.ParseInterval(f.Args[0].BytesAt(i), unit, strings.HasPrefix(units.text, fromMinutes)); err != nil {
			return iv, err
		}
		if unit.Name != "second" || calendar.IntervalSign(iv) != 0 {
			return truncateInterval(iv, unit), nil
		}
		step := i128.Pow10Int64[9-min(max(scalar.IntArg(f.Args[2], i), 0), 9)]
		nanos, ok := i128.Mul64(iv.Nanoseconds/step+iv.Nanoseconds%step*2/step, step).Int64()
		if !ok {
			return iv, calendar.IntervalRangeError()
		}
		iv.Nanoseconds = nanos
		return iv, nil
	}), nil
}
