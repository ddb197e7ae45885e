package timefn

import (
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
)

type maker = func(*kernel.CallSite) (kernel.Func, error)

// form returns an overload with a fixed result type.
func form(result arrow.DataType, make maker, params ...scalar.Kind) scalar.Overload {
	return scalar.Overload{Params: params, Result: scalar.Returns(result), Make: make}
}

// perRow returns a kernel that computes one fixed-width value for each row.
func perRow[R any](fn func(f *kernel.Frame, i int) (R, error)) kernel.Func {
	return func(f *kernel.Frame) error {
		out := kernel.FixedOut[R](f)
		return f.Each(func(i int) (err error) {
			out[i], err = fn(f, i)
			return err
		})
	}
}

// lastUsed caches what a text argument compiles to. The argument is usually constant.
type lastUsed[T any] struct {
	compile func(string) (T, error)
	text    string
	value   T
	valid   bool
}

func (c *lastUsed[T]) of(text []byte) (_ T, err error) {
	if !c.valid || c.text != string(text) {
		c.text = string(text)
		c.value, err = c.compile(c.text)
		c.valid = err == nil
	}
	return c.value, err
}

// moment is a date, time or timestamp in local time.
type moment struct {
	days, nanos int64
	offset      int64       // seconds ahead of UTC
	zone        *casts.Zone // nil if the type has no zone
	infinity    int64       // the sign of an infinite value, whose other fields are empty
}

// localNanos counts from 1970-01-01 on the local clock.
func (m moment) localNanos() i128.Int {
	return i128.Mul64(m.days, calendar.NanosPerDay).Add(i128.From64(m.nanos))
}

// epochNanos counts from 1970-01-01 in UTC.
func (m moment) epochNanos() i128.Int { return m.localNanos().Sub(i128.From64(m.offset * 1e9)) }

// abbreviation returns the short name of the zone at this moment.
func (m moment) abbreviation() string {
	if m.zone == nil {
		return ""
	}
	name, _ := time.Unix(m.days*calendar.SecondsPerDay+m.nanos/1e9-m.offset, 0).In(m.zone.Location).Zone()
	return casts.ZoneLabel(name)
}

// momentArg reads an argument as a moment.
type momentArg struct {
	index int
	kind  scalar.Kind
	per   int64
	zones *zoneArg
}

// newMomentArg returns the reader of one argument. A TIMESTAMPTZ is read in the zone
// that the argument at zoneIndex names, or in UTC if the call has no such argument.
func newMomentArg(site *kernel.CallSite, index, zoneIndex int) *momentArg {
	dt := site.Args[index]
	return &momentArg{index, scalar.KindOf(dt), calendar.UnitsPerSecond(dt), newZoneArg(site, zoneIndex)}
}

func (a *momentArg) at(f *kernel.Frame, i int) (m moment, err error) {
	if a.kind == scalar.Date {
		d := kernel.At[int32](f.Args[a.index], i)
		if calendar.IsInfiniteDate(d) {
			return moment{infinity: int64(d>>31 | 1)}, nil
		}
		return moment{days: int64(d)}, nil
	}
	t := kernel.At[int64](f.Args[a.index], i)
	if a.kind == scalar.Time {
		return moment{nanos: t * 1000}, nil
	}
	if calendar.IsInfinite(t, a.per) {
		return moment{infinity: t>>63 | 1}, nil
	}
	m.days, m.nanos = calendar.SplitDay(t, a.per*calendar.SecondsPerDay)
	m.nanos *= 1e9 / a.per
	if a.kind == scalar.TimestampTZ {
		m.zone, err = a.zones.at(f, i)
		if err != nil {
			return m, err
		}
		m.offset = m.zone.Ahead(m.days*calendar.SecondsPerDay + m.nanos/1e9)
		carry, nanos := calendar.SplitDay(m.nanos+m.offset*1e9, calendar.NanosPerDay)
		m.days, m.nanos = m.days+carry, nanos
	}
	return m, nil
}

// floorDiv returns a/b rounded down, and the remainder. b must be positive.
func floorDiv(a i128.Int, b int64) (i128.Int, int64) {
	q, r := a.DivMod64(uint64(b))
	if r < 0 {
		return q.Sub(i128.From64(1)), r + b
	}
	return q, r
}

func toBigInt(a i128.Int) (int64, error) {
	n, ok := a.Int64()
	if !ok {
		return 0, kernel.IntRangeError[int64]()
	}
	return n, nil
}
