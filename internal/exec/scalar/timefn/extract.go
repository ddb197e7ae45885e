package timefn

import (
	"cmp"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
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
	fieldYearWeek
	fieldZone
	fieldZoneHour
	fieldZoneMinute
)

// datetimeFields names the fields. casts.Units has more spellings.
var datetimeFields = map[string]datetimeField{
	"microsecond": fieldMicrosecond, "millisecond": fieldMillisecond, "second": fieldSecond, "minute": fieldMinute,
	"hour": fieldHour, "day": fieldDay, "week": fieldWeek, "month": fieldMonth, "quarter": fieldQuarter, "year": fieldYear,
	"decade": fieldDecade, "century": fieldCentury, "millennium": fieldMillennium,
	"dow": fieldDow, "isodow": fieldIsoDow, "doy": fieldDoy, "isoyear": fieldIsoYear, "epoch": fieldEpoch, "julian": fieldJulian,
	"timezone": fieldZone, "timezone_hour": fieldZoneHour, "timezone_minute": fieldZoneMinute,
	"dayofweek": fieldDow, "weekday": fieldDow, "dayofmonth": fieldDay, "dayofyear": fieldDoy, "weekofyear": fieldWeek, "yearweek": fieldYearWeek,
}

func fieldOf(name string) (datetimeField, error) {
	lower := strings.ToLower(name)
	f, ok := datetimeFields[cmp.Or(casts.Units[lower].Name, lower)]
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

var temporalKinds = []scalar.Kind{scalar.Timestamp, scalar.TimestampTZ, scalar.Date, scalar.Time, scalar.Interval}

func extractFunctions() []*scalar.Function {
	forms := func(result arrow.DataType, make maker) (all []scalar.Overload) {
		for _, k := range temporalKinds {
			all = append(all, form(result, make, scalar.Text, k))
		}
		return append(all, form(result, make, scalar.Text, scalar.TimestampTZ, scalar.Text), form(result, make, scalar.Text, scalar.TimeTZ))
	}
	return []*scalar.Function{
		{Name: "extract", MayBeNull: true, Properties: scalar.ExtractsField | scalar.PrunesFiles,
			Doc:       "An integer field: microseconds, minute, hour, day, week, month, quarter, year, decade, century, millennium, dow, isodow, doy, isoyear, julian, timezone, timezone_hour, timezone_minute.",
			Overloads: forms(catalog.BigInt, makeExtract(false))},
		{Name: "extract_fraction", MayBeNull: true, Properties: scalar.ExtractsField, Doc: "A field that may have a fraction: second, milliseconds, epoch.",
			Overloads: forms(extractDecimal, makeExtract(true))},
		{Name: "date_part", Aliases: []string{"datepart"}, MayBeNull: true, Properties: scalar.ExtractsField | scalar.PrunesFiles,
			Doc: "Any field of extract, as double precision.", Overloads: forms(catalog.Double, makeDatePart)},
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
	case scalar.Time, scalar.TimeTZ:
		x = clockField(field, 1_000_000)
	case scalar.Date:
		x = dayField(field)
	default:
		if x = clockField(field, calendar.UnitsPerSecond(dt)); x == nil {
			x = dayField(field)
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
		return func(_, rest int64, _ monthDayNano) int64 {
			return calendar.FloorDiv(max(rest, -rest), per) / 60 % 60 * (rest>>63 | 1)
		}
	case fieldHour:
		return func(_, rest int64, _ monthDayNano) int64 {
			return calendar.FloorDiv(max(rest, -rest), per) / 3600 * (rest>>63 | 1)
		}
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
	case fieldYearWeek:
		return func(days, _ int64, _ monthDayNano) int64 {
			y, w := calendar.ISOWeek(days)
			return y*100 + int64(w)
		}
	case fieldJulian:
		return func(days, _ int64, _ monthDayNano) int64 { return days + calendar.JulianEpoch }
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
	case scalar.TimeTZ:
		return func(i int) (int64, int64, monthDayNano) { return 0, timeTZAt(v, i).Micros, monthDayNano{} }
	}
	in, perDay := columnar.Values[int64](v), calendar.UnitsPerSecond(v.Type)*calendar.SecondsPerDay
	return func(i int) (int64, int64, monthDayNano) {
		days, rest := calendar.SplitDay(in[i&mask], perDay)
		return days, rest, monthDayNano{}
	}
}

// epochMicros returns the microseconds since 1970, or the length of an interval. A year
// of an interval has 365.25 days, and a month has 30.
func epochMicros(days, rest int64, iv monthDayNano, per int64) i128.Int {
	quarterDays := int64(iv.Months/12)*1461 + (days+int64(iv.Months%12)*30+int64(iv.Days))*4
	return i128.Mul64(quarterDays, calendar.MicrosPerDay/4).Add(i128.From64(casts.RescaleUnits(rest, per, 1e6) + iv.Nanoseconds/1000))
}

func secondsOf(micros i128.Int) float64 {
	if n, ok := micros.Int64(); ok && n > -1<<53 && n < 1<<53 {
		return float64(n) / 1e6
	}
	seconds, rest := micros.DivMod64(1e6)
	return seconds.Float64() + float64(rest)/1e6
}

// dateAsTimestamp gives a date the fields of its midnight.
func dateAsTimestamp(dt arrow.DataType) arrow.DataType {
	if dt.ID() == arrow.DATE32 {
		return catalog.Timestamp
	}
	return dt
}

// resolvedField is a field with its extractor. The epoch and the zone fields have none.
type resolvedField struct {
	field datetimeField
	x     extractor
}

// extractKernel computes the field of each row, taken as a value of type dt. convert gets
// it scaled by 10^6 if it is fractional, together with the time of day. output provides the slice for the results.
func extractKernel[R any](site *kernel.CallSite, dt arrow.DataType, output func(*kernel.Frame) []R,
	convert func(field datetimeField, x i128.Int, rest int64) (R, error)) kernel.Func {
	isTimeTZ := dt == coltype.TimeTZ
	hasOffset := isTimeTZ || scalar.KindOf(dt) == scalar.TimestampTZ
	fields := lastUsed[resolvedField]{compile: func(name string) (r resolvedField, err error) {
		r.field, err = fieldOf(name)
		if err == nil && r.field != fieldEpoch && (r.field < fieldZone || !hasOffset) {
			r.x, err = fieldExtractor(name, r.field, dt)
		}
		return r, err
	}}
	zoned, constant := newMomentArg(site, 1, 2), site.Consts[0] != nil
	return func(f *kernel.Frame) error {
		out, read, infinite := output(f), sourceReader(f.Args[1]), HasInfinity(f.Args[1])
		return f.Each(func(i int) (err error) {
			r := fields.value
			if !constant || !fields.valid {
				if r, err = fields.of(f.Args[0].BytesAt(i)); err != nil {
					return err
				}
			}
			if infinite && infinityAt(f.Args[1], i) != 0 {
				setInfiniteField(f, out, i, r.field, infinityAt(f.Args[1], i))
				return nil
			}
			days, rest, iv := read(i)
			offset := int64(0)
			if isTimeTZ {
				offset = timeTZAt(f.Args[1], i).Offset
			} else if len(f.Args) == 3 && r.field != fieldEpoch {
				m, err := zoned.at(f, i)
				if err != nil {
					return err
				}
				days, rest, offset = m.days, m.nanos/(1e9/zoned.per), m.offset
			}
			var x i128.Int
			switch r.field {
			case fieldEpoch:
				x = epochMicros(days, rest-offset*zoned.per, iv, zoned.per)
			case fieldZone:
				x = i128.From64(offset)
			case fieldZoneHour:
				x = i128.From64(offset / 3600)
			case fieldZoneMinute:
				x = i128.From64(offset / 60 % 60)
			default:
				x = i128.From64(r.x(days, rest, iv))
			}
			out[i], err = convert(r.field, x, rest)
			return err
		})
	}
}

func makeExtract(fraction bool) maker {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		if coltype.IsNumeric(site.Result) {
			return denseExtract(site, fraction, numericExtract(site)), nil
		}
		convert := func(field datetimeField, x i128.Int, _ int64) (int64, error) {
			n, ok := x.Int64()
			switch {
			case field.fractional() != fraction:
				return 0, sqlstate.New(sqlstate.FeatureNotSupported, "this unit is not supported by %s", site.Name).WithHint("Use date_part.")
			case !ok:
				return 0, sqlstate.New(sqlstate.NumericOutOfRange, "the epoch is out of range for type %s", catalog.TypeName(extractDecimal)).
					WithHint("Use extract_epoch(x) or date_part('epoch', x).")
			}
			return n, nil
		}
		return denseExtract(site, fraction, extractKernel(site, site.Args[1], kernel.FixedOut[int64], convert)), nil
	}
}

// numericExtract computes any field with PostgreSQL's scale, for a call to which the binder has given the type numeric.
func numericExtract(site *kernel.CallSite) kernel.Func {
	var values []numeric.Value
	output := func(f *kernel.Frame) []numeric.Value {
		values = kernel.Sized(values, f.N)
		return values
	}
	dt := site.Args[1]
	compute := extractKernel(site, dt, output, func(field datetimeField, x i128.Int, rest int64) (numeric.Value, error) {
		switch isDate := dt.ID() == arrow.DATE32; {
		case field == fieldJulian && !isDate:
			micros := casts.RescaleUnits(rest, calendar.UnitsPerSecond(dt), 1e6)
			fraction, err := numeric.FromInt64(micros, 0).Div(numeric.FromInt64(calendar.MicrosPerDay, 0))
			return numeric.FromInt128(x, 0).Plus(fraction), err
		case !field.fractional():
			return numeric.FromInt128(x, 0), nil
		case isDate:
			return numeric.FromInt128(x, 6).Round(0, numeric.Truncate), nil
		case field == fieldMillisecond:
			return numeric.FromInt128(x, 6).Round(3, numeric.Truncate), nil
		}
		return numeric.FromInt128(x, 6), nil
	})
	return func(f *kernel.Frame) error {
		if err := compute(f); err != nil {
			return err
		}
		return f.Numerics(func(i int) (numeric.Value, error) { return values[i], nil })
	}
}

func makeDatePart(site *kernel.CallSite) (kernel.Func, error) {
	perDay := float64(calendar.UnitsPerSecond(site.Args[1]) * calendar.SecondsPerDay)
	convert := func(field datetimeField, x i128.Int, rest int64) (float64, error) {
		n, _ := x.Int64()
		switch {
		case field.fractional():
			return secondsOf(x), nil
		case field == fieldJulian:
			return float64(n) + float64(rest)/perDay, nil
		}
		return float64(n), nil
	}
	return denseDatePart(site, extractKernel(site, dateAsTimestamp(site.Args[1]), kernel.FixedOut[float64], convert)), nil
}
