package casts

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/timetz"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() { Register(Rule{Context: timeTZContext, Make: makeTimeTZCast}) }

func timeTZContext(from, to arrow.DataType) Context {
	if from == coltype.TimeTZ && to.ID() == arrow.TIME64 {
		return Assignment
	}
	if to != coltype.TimeTZ {
		return Never
	}
	switch scalar.KindOf(from) {
	case scalar.Time:
		return Implicit
	case scalar.Text, scalar.TimestampTZ:
		return Assignment
	}
	return Never
}

// makeTimeTZCast makes a cast in UTC. The binder calls a function for other zones.
func makeTimeTZCast(from, _ arrow.DataType) (kernel.Func, error) {
	if from == coltype.TimeTZ {
		return kernel.PerText(func(stored []byte) (int64, error) { return timetz.Decode(stored).Micros, nil }), nil
	}
	convert, utc := ToTimeTZ(from), FixedZone(0)
	return TimeTZKernel(func(f *kernel.Frame, i int) (timetz.Value, error) { return convert(f.Args[0], i, &utc, 0) }), nil
}

// TimeTZKernel returns a kernel that computes a timetz for each row.
func TimeTZKernel(compute func(f *kernel.Frame, i int) (timetz.Value, error)) kernel.Func {
	return func(f *kernel.Frame) error {
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			v, err := compute(f, i)
			return v.Append(dst), err
		})
	}
}

// TimeTZConversion converts a row of a vector to a timetz in a zone. now is the present Unix time in seconds.
type TimeTZConversion func(v *columnar.Vector, row int, z *Zone, now int64) (timetz.Value, error)

// ToTimeTZ returns the conversion of a text, a time or a timestamptz.
func ToTimeTZ(from arrow.DataType) TimeTZConversion {
	switch from.ID() {
	case arrow.STRING:
		return func(v *columnar.Vector, row int, z *Zone, now int64) (timetz.Value, error) {
			return ParseTimeTZ(v.BytesAt(row), z, now)
		}
	case arrow.TIME64:
		return func(v *columnar.Vector, row int, z *Zone, now int64) (timetz.Value, error) {
			return z.timeOnDay(z.dayAt(now), kernel.At[int64](v, row)), nil
		}
	}
	perSecond := calendar.UnitsPerSecond(from)
	return func(v *columnar.Vector, row int, z *Zone, _ int64) (timetz.Value, error) {
		return z.timeAt(kernel.At[int64](v, row), perSecond)
	}
}

// ParseTimeTZ reads a timetz. A text without a zone gets the offset that z has on the text's date, or else on the day
// of the Unix time now.
func ParseTimeTZ(text []byte, z *Zone, now int64) (timetz.Value, error) {
	p := datetimeParser{text: text, typeName: "time with time zone", timeOnly: true}
	if err := p.parse(); err != nil {
		return timetz.Value{}, err
	}
	micros := RescaleUnits(p.nanos, 1_000_000_000, 1_000_000)
	switch hasZone := p.has(partZone); {
	case hasZone && p.hasDate():
		return p.zone.timeOnDay(p.days, micros), nil
	case hasZone:
		offset, err := p.offsetWithoutDate()
		return timetz.Value{Micros: micros, Offset: offset}, err
	case p.hasDate():
		return z.timeOnDay(p.days, micros), nil
	}
	return z.timeOnDay(z.dayAt(now), micros), nil
}

// offsetWithoutDate returns the offset of the text's zone, which must be an abbreviation or have only one offset.
func (p *datetimeParser) offsetWithoutDate() (int64, error) {
	if p.zone.IsFixed() {
		return p.zone.Ahead(0), nil
	}
	name := Scanner{p.zoneName}
	if offset, _, ok := name.Abbreviation(); ok && name.Done() {
		return offset, nil
	}
	return 0, sqlstate.New(sqlstate.InvalidDatetime, "invalid input syntax for type %s: %q", p.typeName, p.text).
		WithHint("The offset of this time zone depends on the date. Write a date before the time, or an offset such as +02.")
}

// dayAt returns the local date at a Unix time, in days since 1970.
func (z *Zone) dayAt(seconds int64) int64 {
	return calendar.FloorDiv(seconds+z.Ahead(seconds), calendar.SecondsPerDay)
}

// timeOnDay gives a local time the offset that it has on a day.
func (z *Zone) timeOnDay(days, micros int64) timetz.Value {
	return timetz.Value{Micros: micros, Offset: z.AheadAt(days*calendar.SecondsPerDay + micros/1_000_000)}
}

// timeAt returns the local time and the offset at an instant.
func (z *Zone) timeAt(instant, perSecond int64) (timetz.Value, error) {
	if calendar.IsInfinite(instant, perSecond) {
		return timetz.Value{}, calendar.InfinityError("an infinite timestamp has no time of day")
	}
	offset := z.Ahead(calendar.FloorDiv(instant, perSecond))
	_, units := calendar.SplitDay(instant, perSecond*calendar.SecondsPerDay)
	local := RescaleUnits(units, perSecond, 1_000_000) + offset*1_000_000
	return timetz.Value{Micros: calendar.FloorMod(local, calendar.MicrosPerDay), Offset: offset}, nil
}
