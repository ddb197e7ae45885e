package timefn

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
)

// This file has the functions that are named after the field that they return.

var datetimeKinds = []scalar.Kind{scalar.Date, scalar.Timestamp, scalar.TimestampTZ}

func init() {
	for _, part := range []struct {
		names      string // the function and its aliases
		properties scalar.Properties
	}{
		{"millennium", scalar.Increasing},
		{"century", scalar.Increasing},
		{"decade", scalar.Increasing},
		{"year", scalar.Increasing | scalar.PrunesFiles},
		{"isoyear", scalar.Increasing},
		{"quarter", scalar.RepeatingField},
		{"month", scalar.RepeatingField},
		{"week weekofyear", scalar.RepeatingField},
		{"yearweek", scalar.Increasing},
		{"day dayofmonth", scalar.RepeatingField},
		{"dayofweek weekday", scalar.RepeatingField},
		{"isodow", scalar.RepeatingField},
		{"dayofyear", scalar.RepeatingField},
		{"hour", scalar.RepeatingField},
		{"minute", 0},
		{"second", 0},
		{"millisecond", 0},
		{"microsecond", 0},
	} {
		all := strings.Fields(part.names)
		field := datetimeFields[all[0]]
		f := unary(all[0], "The "+all[0]+" field as a whole number.", catalog.BigInt, makePart(field), datetimeKinds...)
		f.Aliases = all[1:]
		f.Properties = part.properties
		if clockField(field, 1) != nil {
			f.Overloads = append(f.Overloads, form(catalog.BigInt, makePart(field), scalar.Time), form(catalog.BigInt, makePart(field), scalar.TimeTZ))
		}
		if intervalField(field) != nil {
			f.Overloads = append(f.Overloads, form(catalog.BigInt, makePart(field), scalar.Interval))
		}
		scalar.Register(f)
	}
	millis := unary("epoch_ms", "Milliseconds since 1970, or the timestamp of so many.", catalog.BigInt, makeEpochUnits(1e6), temporalKinds...)
	millis.Overloads = append(millis.Overloads, form(catalog.Timestamp, fromEpoch(1000), scalar.Int8))
	scalar.Register(millis.With(scalar.Increasing),
		unary("epoch_us", "Microseconds since 1970.", catalog.BigInt, makeEpochUnits(1e3), temporalKinds...).With(scalar.Increasing),
		unary("epoch_ns", "Nanoseconds since 1970.", catalog.BigInt, makeEpochUnits(1), temporalKinds...).With(scalar.Increasing),
		unary("epoch", "Seconds since 1970, or the length of an interval in seconds.", catalog.Double, makeEpochSeconds, temporalKinds...).With(scalar.Increasing),
		unary("extract_epoch", "extract(epoch FROM x) in a type that holds every finite result.", catalog.Decimal(38, 6),
			makeEpoch(func(micros i128.Int) i128.Int { return micros }), temporalKinds...).With(scalar.Increasing),
		ofTheDay(unary("dayname", "The English name of the weekday.", catalog.Text, makeName(fieldDow, calendar.DayNames, 0), datetimeKinds...)),
		ofTheDay(unary("monthname", "The English name of the month.", catalog.Text, makeName(fieldMonth, calendar.MonthNames, 1), datetimeKinds...)),
		ofTheDay(unary("last_day", "The last day of the month.", catalog.Date, scalar.Plain(perSource(func(days, _ int64, _ monthDayNano) (int32, error) {
			y, m, d := calendar.Civil(days)
			return calendar.ToDate(days + int64(calendar.DaysInMonth(y, m)-d))
		})), datetimeKinds...)).With(scalar.Increasing))
}

// unary declares a function of one argument that is NULL for an infinite value.
func unary(name, doc string, result arrow.DataType, make maker, kinds ...scalar.Kind) *scalar.Function {
	f := &scalar.Function{Name: name, Doc: doc, MayBeNull: true}
	for _, k := range kinds {
		f.Overloads = append(f.Overloads, form(result, make, k))
	}
	return f
}

// ofTheDay lets the evaluator compute a function once for each day.
func ofTheDay(f *scalar.Function) *scalar.Function {
	for i := range f.Overloads {
		if o := &f.Overloads[i]; o.Params[0] != scalar.Date {
			o.Keys = func(site *kernel.CallSite) kernel.KeyFunc { return periodKeys(site, 0, 1, calendar.SecondsPerDay) }
		}
		f.Overloads[i].Costly = true
	}
	return f
}

// perSource returns a kernel over the parts that sourceReader gives of the only argument.
func perSource[R any](fn func(days, rest int64, iv monthDayNano) (R, error)) kernel.Func {
	return NullIfInfinite(func(f *kernel.Frame) error {
		out, read := kernel.FixedOut[R](f), sourceReader(f.Args[0])
		return f.Each(func(i int) (err error) {
			out[i], err = fn(read(i))
			return err
		})
	})
}

func makePart(field datetimeField) maker {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		x, err := fieldExtractor(site.Name, field, dateAsTimestamp(site.Args[0]))
		if field.fractional() {
			return perSource(func(days, rest int64, iv monthDayNano) (int64, error) { return x(days, rest, iv) / 1e6, nil }), err
		}
		general := perSource(func(days, rest int64, iv monthDayNano) (int64, error) { return x(days, rest, iv), nil })
		return denseField[int64](site, 0, field, general), err
	}
}

func makeName(field datetimeField, names []string, first int64) maker {
	x := dayField(field)
	return scalar.Plain(NullIfInfinite(func(f *kernel.Frame) error {
		read := sourceReader(f.Args[0])
		return f.Text(func(dst []byte, i int) ([]byte, error) { return append(dst, names[x(read(i))-first]...), nil })
	}))
}

func makeEpoch[R any](convert func(micros i128.Int) R) maker {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		per := calendar.UnitsPerSecond(site.Args[0])
		general := perSource(func(days, rest int64, iv monthDayNano) (R, error) {
			return convert(epochMicros(days, rest, iv, per)), nil
		})
		if scalar.KindOf(site.Args[0]) != scalar.Interval {
			return general, nil
		}
		return kernel.Speculate(0, func(a []monthDayNano, out []R) bool {
			for i, iv := range a {
				if iv.Months != 0 {
					return false
				}
				out[i] = convert(i128.Mul64(int64(iv.Days), calendar.MicrosPerDay).Add(i128.From64(iv.Nanoseconds / 1000)))
			}
			return true
		}, general), nil
	}
}

func makeEpochSeconds(site *kernel.CallSite) (kernel.Func, error) {
	general, err := makeEpoch(secondsOf)(site)
	return denseSeconds(site, 0, general), err
}

// makeEpochUnits counts units of so many nanoseconds. Every month of an interval has
// 30 days. As in DuckDB, a timestamp is rounded to the nearest millisecond, or down to
// the microsecond.
func makeEpochUnits(nanos uint64) maker {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		timestamp := site.Args[0].ID() == arrow.TIMESTAMP
		unit := 1e9 / calendar.UnitsPerSecond(site.Args[0])
		return perSource(func(days, rest int64, iv monthDayNano) (int64, error) {
			m := moment{days: days + int64(iv.Months)*30 + int64(iv.Days), nanos: rest*unit + iv.Nanoseconds}
			n, left := m.localNanos().DivMod64(nanos)
			if timestamp && nanos == 1e6 {
				n = n.Add(i128.From64(left / 5e5))
			} else if timestamp && left < 0 {
				n = n.Sub(i128.From64(1))
			}
			return toBigInt(n)
		}), nil
	}
}
