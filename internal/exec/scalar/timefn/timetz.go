package timefn

import (
	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/base/i128"
	"skein/internal/base/timetz"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
)

// The internal functions of timetz. A zone's offset depends on the date, which a time lacks, so two of them take the present instant.
const (
	// CastTimeTZ has the arguments value, zone and present instant. It casts a text, a time or a timestamptz.
	CastTimeTZ = "timetz_cast_in_zone"
	// TimeTZAtZone has the same arguments, and implements AT TIME ZONE.
	TimeTZAtZone = "timetz_at_time_zone"
	// RoundTimeTZ rounds the seconds to a number of places.
	RoundTimeTZ = "timetz_round_seconds"
)

func init() {
	internal := func(name, doc string, forms ...scalar.Overload) *scalar.Function {
		return &scalar.Function{Name: name, Doc: doc, Internal: true, Gate: compat.TimesWithZone, Overloads: forms}
	}
	scalar.Register(
		internal(CastTimeTZ, "Casts to timetz in a time zone.",
			form(coltype.TimeTZ, makeCastTimeTZ, scalar.Text, scalar.Text, scalar.TimestampTZ),
			form(coltype.TimeTZ, makeCastTimeTZ, scalar.Time, scalar.Text, scalar.TimestampTZ),
			form(coltype.TimeTZ, makeCastTimeTZ, scalar.TimestampTZ, scalar.Text, scalar.TimestampTZ)),
		internal(TimeTZAtZone, "Converts a timetz to the offset that a time zone has at an instant.",
			form(coltype.TimeTZ, makeTimeTZAtZone, scalar.TimeTZ, scalar.Text, scalar.TimestampTZ),
			form(coltype.TimeTZ, makeTimeTZAtZone, scalar.TimeTZ, scalar.Interval, scalar.TimestampTZ)),
		internal(RoundTimeTZ, "Rounds the seconds to a number of places.",
			form(coltype.TimeTZ, scalar.Plain(casts.TimeTZKernel(roundTimeTZ)), scalar.TimeTZ, scalar.Int4)))

	onDate := scalar.Plain(perRow(timeTZOnDate))
	scalar.Extend(scalar.TimeFamily,
		&scalar.Function{Name: "+", Gate: compat.TimesWithZone, Overloads: []scalar.Overload{
			form(coltype.TimeTZ, shiftTimeTZ(1), scalar.TimeTZ, scalar.Interval),
			form(coltype.TimeTZ, commuted(shiftTimeTZ(1)), scalar.Interval, scalar.TimeTZ),
			form(catalog.TimestampTZ, onDate, scalar.Date, scalar.TimeTZ),
			form(catalog.TimestampTZ, commuted(onDate), scalar.TimeTZ, scalar.Date)}},
		&scalar.Function{Name: "-", Gate: compat.TimesWithZone, Overloads: []scalar.Overload{
			form(coltype.TimeTZ, shiftTimeTZ(-1), scalar.TimeTZ, scalar.Interval)}})
}

func timeTZAt(v *columnar.Vector, row int) timetz.Value { return timetz.Decode(v.BytesAt(row)) }

// presentSeconds returns the last argument of CastTimeTZ or TimeTZAtZone as a Unix time.
func presentSeconds(f *kernel.Frame, row int) int64 {
	instant := f.Args[2]
	return calendar.FloorDiv(kernel.At[int64](instant, row), calendar.UnitsPerSecond(instant.Type))
}

func makeCastTimeTZ(site *kernel.CallSite) (kernel.Func, error) {
	convert, zones := casts.ToTimeTZ(site.Args[0]), newZoneArg(site, 1)
	return casts.TimeTZKernel(func(f *kernel.Frame, i int) (timetz.Value, error) {
		z, err := zones.at(f, i)
		if err != nil {
			return timetz.Value{}, err
		}
		return convert(f.Args[0], i, z, presentSeconds(f, i))
	}), nil
}

func makeTimeTZAtZone(site *kernel.CallSite) (kernel.Func, error) {
	zones := newZoneArg(site, 1)
	return casts.TimeTZKernel(func(f *kernel.Frame, i int) (timetz.Value, error) {
		z, err := zones.at(f, i)
		if err != nil {
			return timetz.Value{}, err
		}
		offset := z.Ahead(presentSeconds(f, i))
		local := timeTZAt(f.Args[0], i).UTC() + offset*1_000_000
		return timetz.Value{Micros: calendar.FloorMod(local, calendar.MicrosPerDay), Offset: offset}, nil
	}), nil
}

// roundTimeTZ rounds halves up, so the result may be 24:00.
func roundTimeTZ(f *kernel.Frame, i int) (timetz.Value, error) {
	places := min(max(scalar.IntArg(f.Args[1], i), 0), 6)
	step := i128.Pow10Int64[6-places]
	v := timeTZAt(f.Args[0], i)
	v.Micros = (v.Micros + step/2) / step * step
	return v, nil
}

// shiftTimeTZ adds or subtracts an interval, and keeps the offset.
func shiftTimeTZ(sign int64) maker {
	return scalar.Plain(casts.TimeTZKernel(func(f *kernel.Frame, i int) (v timetz.Value, err error) {
		v = timeTZAt(f.Args[0], i)
		v.Micros, err = shiftTimeOfDay(v.Micros, kernel.At[monthDayNano](f.Args[1], i), sign)
		return v, err
	}))
}

func timeTZOnDate(f *kernel.Frame, i int) (int64, error) {
	return calendar.OnDate(kernel.At[int32](f.Args[0], i), timeTZAt(f.Args[1], i).UTC(), 1e6)
}
