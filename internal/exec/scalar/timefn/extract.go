package timefn

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() { scalar.Register(extractFunctions()...) }

// datetimeField is a part of a date, time or interval.
type datetimeField uint8

const (
	fieldMicrosecond datetimeField = iota
	fieldMillisecond
	fieldSecond
	fieldMinute
	fieldHour
	fieldDay
	fieldWeek
	fieldMonth
	fieldQuarter
	fieldYear
	fieldDecade
	fieldCentury
	fieldMillennium
	fieldDow
	fieldIsoDow
	fieldDoy
	fieldIsoYear
	fieldEpoch
	fieldJulian
)

// datetimeFields names them; it is never written to.
var datetimeFields = map[string]datetimeField{
	"microsecond": fieldMicrosecond, "microseconds": fieldMicrosecond, "us": fieldMicrosecond,
	"millisecond": fieldMillisecond, "milliseconds": fieldMillisecond, "ms": fieldMillisecond,
	"second": fieldSecond, "seconds": fieldSecond, "sec": fieldSecond,
	"minute": fieldMinute, "minutes": fieldMinute, "min": fieldMinute,
	"hour": fieldHour, "hours": fieldHour, "day": fieldDay, "days": fieldDay,
	"week": fieldWeek, "weeks": fieldWeek, "month": fieldMonth, "months": fieldMonth, "mon": fieldMonth,
	"quarter": fieldQuarter, "year": fieldYear, "years": fieldYear,
	"decade": fieldDecade, "decades": fieldDecade, "century": fieldCentury, "centuries": fieldCentury,
	"millennium": fieldMillennium, "millennia": fieldMillennium,
	"dow": fieldDow, "isodow": fieldIsoDow, "doy": fieldDoy, "isoyear": fieldIsoYear,
	"epoch": fieldEpoch, "julian": fieldJulian,
}

func fieldOf(name string) (datetimeField, error) {
	f, ok := datetimeFields[strings.ToLower(name)]
	if !ok {
		return 0, sqlstate.New(sqlstate.InvalidParameter, "unit %q is not recognized", name)
	}
	return f, nil
}

// fractional fields can have digits after the decimal point.
func (f datetimeField) fractional() bool {
	return f == fieldSecond || f == fieldMillisecond || f == fieldEpoch
}

// extractDecimal is the result of the fields with a fraction: six places, as
// PostgreSQL prints them.
var extractDecimal = catalog.Decimal(18, 6)

// ExtractFunction names the registry function for EXTRACT(field FROM ...): the
// whole fields are BIGINT, second, millisecond and epoch are DECIMAL(18,6).
func ExtractFunction(field string) (string, error) {
	f, err := fieldOf(field)
	if err != nil {
		return "", err
	}
	if f.fractional() {
		return "extract_fraction", nil
	}
	return "extract", nil
}

func extractFunctions() []*scalar.Function {
	forms := func(result arrow.DataType, wide bool) []scalar.Overload {
		var os []scalar.Overload
		for _, k := range []scalar.Kind{scalar.Timestamp, scalar.TimestampTZ, scalar.Date, scalar.Time, scalar.Interval} {
			os = append(os, scalar.Overload{Params: []scalar.Kind{scalar.Text, k}, Result: scalar.Returns(result), Make: makeExtract(wide)})
		}
		return os
	}
	parts := forms(catalog.Double, true)
	for i := range parts {
		parts[i].Make = makeDatePart
	}
	return []*scalar.Function{
		{Name: "extract", Doc: "An integer field: microseconds, minute, hour, day, week, month, quarter, year, decade, century, millennium, dow, isodow, doy, isoyear, julian.",
			Overloads: forms(catalog.BigInt, false)},
		{Name: "extract_fraction", Doc: "A field that may have a fraction: second, milliseconds, epoch.",
			Overloads: forms(extractDecimal, true)},
		{Name: "date_part", Doc: "Any field of extract, as double precision.", Overloads: parts},
	}
}

// extractor computes one field scaled by 10^6 when it is fractional.
type extractor func(days, rest int64, iv monthDayNano) int64

// unsupportedField refuses a field that a type does not have.
func unsupportedField(name string, dt arrow.DataType) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "unit %q is not supported for type %s", name, catalog.TypeName(dt))
}

func fieldExtractor(name string, field datetimeField, dt arrow.DataType) (extractor, error) {
	var x extractor
	switch scalar.KindOf(dt) {
	case scalar.Interval:
		x = intervalField(field)
	case scalar.Time:
		x = clockField(field, 1_000_000)
	case scalar.Date:
		x = dayField(field)
	default:
		per := calendar.UnitsPerSecond(dt)
		if x = clockField(field, per); x == nil || field == fieldEpoch {
			x = dayField(field)
		}
		if field == fieldEpoch {
			x = func(days, rest int64, _ monthDayNano) int64 {
				return days*calendar.MicrosPerDay + casts.RescaleUnits(rest, per, 1_000_000)
			}
		}
	}
	if x == nil {
		return nil, unsupportedField(name, dt)
	}
	return x, nil
}

// clockField covers the fields of a time of day in units per second.
func clockField(field datetimeField, per int64) extractor {
	micro := func(units int64) int64 { return casts.RescaleUnits(units, per, 1_000_000) }
	switch field {
	case fieldMicrosecond:
		return func(_, rest int64, _ monthDayNano) int64 { return micro(rest % (60 * per)) }
	case fieldMillisecond: // scaled by 10^6: 1000 per microsecond
		return func(_, rest int64, _ monthDayNano) int64 { return micro(rest%(60*per)) * 1_000 }
	case fieldSecond:
		return func(_, rest int64, _ monthDayNano) int64 { return micro(rest % (60 * per)) }
	case fieldMinute:
		return func(_, rest int64, _ monthDayNano) int64 { return rest / per / 60 % 60 }
	case fieldHour:
		return func(_, rest int64, _ monthDayNano) int64 { return rest / per / 3600 }
	case fieldEpoch:
		return func(_, rest int64, _ monthDayNano) int64 { return micro(rest) }
	}
	return nil
}

// dayField covers the fields of a calendar day.
func dayField(field datetimeField) extractor {
	of := func(fn func(y int64, m, d int) int64) extractor {
		return func(days, _ int64, _ monthDayNano) int64 { return fn(calendar.Civil(days)) }
	}
	switch field {
	case fieldDay:
		return of(func(_ int64, _, d int) int64 { return int64(d) })
	case fieldMonth:
		return of(func(_ int64, m, _ int) int64 { return int64(m) })
	case fieldQuarter:
		return of(func(_ int64, m, _ int) int64 { return int64(m-1)/3 + 1 })
	case fieldYear:
		return of(func(y int64, _, _ int) int64 { return sqlYear(y) })
	case fieldDecade:
		return of(func(y int64, _, _ int) int64 { return calendar.FloorDiv(y, 10) })
	case fieldCentury:
		return of(func(y int64, _, _ int) int64 { return sinceChrist(y, 100) })
	case fieldMillennium:
		return of(func(y int64, _, _ int) int64 { return sinceChrist(y, 1000) })
	case fieldDow:
		return func(days, _ int64, _ monthDayNano) int64 { return calendar.FloorMod(days+4, 7) }
	case fieldIsoDow:
		return func(days, _ int64, _ monthDayNano) int64 { return calendar.FloorMod(days+3, 7) + 1 }
	case fieldDoy:
		return func(days, _ int64, _ monthDayNano) int64 {
			y, _, _ := calendar.Civil(days)
			return days - calendar.DaysOf(y, 1, 1) + 1
		}
	case fieldWeek:
		return func(days, _ int64, _ monthDayNano) int64 {
			_, w := calendar.ISOWeek(days)
			return int64(w)
		}
	case fieldIsoYear:
		return func(days, _ int64, _ monthDayNano) int64 {
			y, _ := calendar.ISOWeek(days)
			return sqlYear(y)
		}
	case fieldEpoch:
		return func(days, _ int64, _ monthDayNano) int64 { return days * calendar.MicrosPerDay }
	case fieldJulian:
		return func(days, _ int64, _ monthDayNano) int64 { return days + 2_440_588 }
	}
	return nil
}

// sqlYear has no year 0: 1 BC is -1.
func sqlYear(y int64) int64 {
	if y <= 0 {
		return y - 1
	}
	return y
}

func sinceChrist(y, n int64) int64 {
	if y > 0 {
		return (y + n - 1) / n
	}
	return -((n - 1 - (y - 1)) / n)
}

func intervalField(field datetimeField) extractor {
	months := func(n, mod int64) extractor {
		return func(_, _ int64, iv monthDayNano) int64 { return int64(iv.Months) / n % mod }
	}
	micro := func(nanos int64) int64 { return nanos / 1_000 }
	const all = 1 << 40
	switch field {
	case fieldMicrosecond, fieldSecond:
		return func(_, _ int64, iv monthDayNano) int64 { return micro(iv.Nanoseconds % 60_000_000_000) }
	case fieldMillisecond:
		return func(_, _ int64, iv monthDayNano) int64 { return micro(iv.Nanoseconds%60_000_000_000) * 1_000 }
	case fieldMinute:
		return func(_, _ int64, iv monthDayNano) int64 { return iv.Nanoseconds / 60_000_000_000 % 60 }
	case fieldHour:
		return func(_, _ int64, iv monthDayNano) int64 { return iv.Nanoseconds / 3_600_000_000_000 }
	case fieldDay:
		return func(_, _ int64, iv monthDayNano) int64 { return int64(iv.Days) }
	case fieldMonth:
		return months(1, 12)
	case fieldQuarter:
		return func(_, _ int64, iv monthDayNano) int64 { return int64(iv.Months)%12/3 + 1 }
	case fieldYear:
		return months(12, all)
	case fieldDecade:
		return months(120, all)
	case fieldCentury:
		return months(1_200, all)
	case fieldMillennium:
		return months(12_000, all)
	case fieldEpoch: // a year is 365.25 days, a month 30
		return func(_, _ int64, iv monthDayNano) int64 {
			days := int64(iv.Months%12)*30 + int64(iv.Days)
			return int64(iv.Months/12)*31_557_600_000_000 + days*calendar.MicrosPerDay + micro(iv.Nanoseconds)
		}
	}
	return nil
}

// sourceReader splits row i of a date, time, timestamp or interval argument.
func sourceReader(v *columnar.Vector) func(i int) (days, rest int64, iv monthDayNano) {
	mask := kernel.RowMask(v)
	switch scalar.KindOf(v.Type) {
	case scalar.Date:
		in := columnar.Values[int32](v)
		return func(i int) (int64, int64, monthDayNano) { return int64(in[i&mask]), 0, monthDayNano{} }
	case scalar.Interval:
		in := columnar.Values[monthDayNano](v)
		return func(i int) (int64, int64, monthDayNano) { return 0, 0, in[i&mask] }
	case scalar.Time:
		in := columnar.Values[int64](v)
		return func(i int) (int64, int64, monthDayNano) { return 0, in[i&mask], monthDayNano{} }
	}
	in, perDay := columnar.Values[int64](v), calendar.UnitsPerSecond(v.Type)*calendar.SecondsPerDay
	return func(i int) (int64, int64, monthDayNano) {
		days, rest := calendar.SplitDay(in[i&mask], perDay)
		return days, rest, monthDayNano{}
	}
}

// extractKernel resolves the field, once when it is constant, and stores each
// row's value through put.
func extractKernel(site *kernel.CallSite, allowed func(datetimeField) bool, start func(f *kernel.Frame) func(i int, x int64, field datetimeField)) (kernel.Func, error) {
	dt := site.Args[1]
	resolve := func(name string) (extractor, datetimeField, error) {
		field, err := fieldOf(name)
		if err != nil {
			return nil, 0, err
		}
		if !allowed(field) {
			return nil, 0, sqlstate.New(sqlstate.FeatureNotSupported, "unit %q is not supported by %s", name, site.Name).
				WithHint("use date_part")
		}
		x, err := fieldExtractor(name, field, dt)
		return x, field, err
	}
	var fixed extractor
	var fixedField datetimeField
	if c := site.Consts[0]; c != nil && !c.IsNull(0) {
		// A unit that does not resolve is an error of the rows that reach it.
		fixed, fixedField, _ = resolve(string(c.BytesAt(0)))
		if fixed != nil && fixedField == fieldYear && scalar.KindOf(dt) == scalar.Date && site.Result.ID() == arrow.INT64 {
			return yearOfDate, nil
		}
	}
	return func(f *kernel.Frame) error {
		put, read := start(f), sourceReader(f.Args[1])
		return f.Each(func(i int) (err error) {
			x, field := fixed, fixedField
			if x == nil {
				if x, field, err = resolve(string(f.Args[0].BytesAt(i))); err != nil {
					return err
				}
			}
			put(i, x(read(i)), field)
			return nil
		})
	}, nil
}

// yearOfDate is the loop for the commonest extraction.
func yearOfDate(f *kernel.Frame) error {
	in, out := columnar.Values[int32](f.Args[1]), kernel.FixedOut[int64](f)
	mask := kernel.RowMask(f.Args[1])
	if f.Sel != nil {
		for _, i := range f.Sel {
			y, _, _ := calendar.Civil(int64(in[int(i)&mask]))
			out[i] = sqlYear(y)
		}
		return nil
	}
	for i := range out {
		y, _, _ := calendar.Civil(int64(in[i&mask]))
		out[i] = sqlYear(y)
	}
	return nil
}

func makeExtract(fraction bool) func(*kernel.CallSite) (kernel.Func, error) {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		allowed := func(f datetimeField) bool { return f.fractional() == fraction }
		return extractKernel(site, allowed, func(f *kernel.Frame) func(int, int64, datetimeField) {
			out := kernel.FixedOut[int64](f)
			return func(i int, x int64, _ datetimeField) { out[i] = x }
		})
	}
}

func makeDatePart(site *kernel.CallSite) (kernel.Func, error) {
	return extractKernel(site, func(datetimeField) bool { return true }, func(f *kernel.Frame) func(int, int64, datetimeField) {
		out := kernel.FixedOut[float64](f)
		return func(i int, x int64, field datetimeField) {
			out[i] = float64(x)
			if field.fractional() {
				out[i] /= 1e6
			}
		}
	})
}
