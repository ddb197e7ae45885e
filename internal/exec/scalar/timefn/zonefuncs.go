package timefn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/sqlstate"
)

func init() { scalar.Register(zoneFunctions()...) }

// Time zones are always arguments. The binder turns expressions that depend on the session's zone into calls of these
// functions, so that plans are self-contained.

// returnsStamp is the rule of a timestamp of one argument's resolution, with a
// time zone or without.
func returnsStamp(i int, zone bool) scalar.ResultRule {
	name := "timestamp"
	if zone {
		name = "timestamptz"
	}
	return scalar.ResultRule{Name: name, Of: func(args []arrow.DataType) (arrow.DataType, error) {
		out := &arrow.TimestampType{Unit: arrow.Microsecond}
		if t, ok := args[i].(*arrow.TimestampType); ok {
			out.Unit = t.Unit
		}
		if zone {
			out.TimeZone = "UTC"
		}
		return out, nil
	}}
}

// zoneFunctions convert between UTC and the clocks of time zones.
func zoneFunctions() []*scalar.Function {
	at := func(i int, k scalar.Kind, result bool, zone scalar.Kind) scalar.Overload {
		return scalar.Overload{Params: []scalar.Kind{zone, k}, Result: returnsStamp(i, result), Make: makeAtZone(k == scalar.TimestampTZ)}
	}
	shift := func(sign int64) []scalar.Overload {
		return []scalar.Overload{
			{Params: []scalar.Kind{scalar.TimestampTZ, scalar.Interval}, Result: scalar.ReturnsArg(0), Make: stampInterval(sign)},
			{Params: []scalar.Kind{scalar.TimestampTZ, scalar.Interval, scalar.Text}, Result: scalar.ReturnsArg(0), Make: makeZonedShift(sign)}}
	}
	nanos := &arrow.TimestampType{Unit: arrow.Nanosecond, TimeZone: "UTC"}
	return []*scalar.Function{
		{Name: "timezone", Properties: scalar.ConvertsZone,
			Doc: "AT TIME ZONE: converts an instant to local time, or local time to an instant. Gives a time or a timetz the zone's present offset.", Overloads: []scalar.Overload{
				at(1, scalar.TimestampTZ, false, scalar.Text), at(1, scalar.Timestamp, true, scalar.Text),
				at(1, scalar.TimestampTZ, false, scalar.Interval), at(1, scalar.Timestamp, true, scalar.Interval)}},
		{Name: "date_add", Properties: scalar.ShiftsTime,
			Doc: "Adds an interval, counting months and days in the given time zone, or in the session's.", Overloads: shift(1)},
		{Name: "date_subtract", Properties: scalar.ShiftsTime,
			Doc: "Subtracts an interval, counting months and days in the given time zone, or in the session's.", Overloads: shift(-1)},
		{Name: "timestamptz_text", Properties: scalar.PrintsTime,
			Doc: "Formats an instant as local time in the given time zone.", Overloads: []scalar.Overload{
				{Params: []scalar.Kind{scalar.TimestampTZ, scalar.Text}, Result: scalar.Returns(catalog.Text), Make: makeZonedText}}},
		{Name: "text_timestamptz", Doc: "Parses a timestamp in the given time zone, unless the text has an offset.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.TimestampTZ), Make: makeZonedParse}}},
		{Name: "text_timestamptz_ns", Doc: "text_timestamptz with nanoseconds.", Overloads: []scalar.Overload{
			{Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(nanos), Make: makeZonedParse}}},
	}
}

// zoneArg gives the zone of each row: one for all rows when it is a constant. An
// unknown zone is an error of the rows that reach it.
type zoneArg struct {
	index  int
	fixed  *casts.Zone
	byName map[string]*casts.Zone // of the zones that rows have named
}

// maxZones bounds what a kernel remembers; there are some 600 zones.
const maxZones = 1024

// newZoneArg returns the reader of an argument. The zone is UTC if the call lacks it.
func newZoneArg(site *kernel.CallSite, index int) *zoneArg {
	a := &zoneArg{index: index}
	if index >= len(site.Args) {
		utc := casts.FixedZone(0)
		a.fixed = &utc
		return a
	}
	c := site.Consts[index]
	if c != nil && !c.IsNull(0) && scalar.KindOf(site.Args[index]) == scalar.Text {
		a.fixed, _ = casts.NewZone(string(c.BytesAt(0)))
	}
	return a
}

func (a *zoneArg) at(f *kernel.Frame, i int) (*casts.Zone, error) {
	if a.fixed != nil {
		return a.fixed, nil
	}
	v := f.Args[a.index]
	var name string
	if v.Type.ID() == arrow.INTERVAL_MONTH_DAY_NANO {
		iv := kernel.At[monthDayNano](v, i)
		seconds := iv.Nanoseconds / 1_000_000_000
		if iv.Months != 0 || iv.Days != 0 || seconds <= -casts.MaxZoneOffset || seconds >= casts.MaxZoneOffset {
			return nil, sqlstate.New(sqlstate.InvalidParameter, "interval time zone %q must be less than 16 hours, without months or days",
				casts.AppendInterval(nil, iv))
		}
		name = casts.ZoneOfOffset(seconds)
	} else {
		name = string(v.BytesAt(i))
	}
	if z := a.byName[name]; z != nil {
		return z, nil
	}
	z, err := casts.NewZone(name)
	if err != nil {
		return nil, err
	}
	if a.byName == nil || len(a.byName) >= maxZones {
		a.byName = make(map[string]*casts.Zone)
	}
	a.byName[name] = z
	return z, nil
}

// makeAtZone implements timezone(zone, t). It converts an instant to local time, or a local time to an instant.
func makeAtZone(instant bool) func(*kernel.CallSite) (kernel.Func, error) {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		per, zones := calendar.UnitsPerSecond(site.Args[1]), newZoneArg(site, 0)
		return func(f *kernel.Frame) error {
			t, out := columnar.Values[int64](f.Args[1]), kernel.FixedOut[int64](f)
			mask := kernel.RowMask(f.Args[1])
			return f.Each(func(i int) error {
				z, err := zones.at(f, i)
				if err != nil {
					return err
				}
				if instant {
					out[i], err = z.Local(t[i&mask], per)
				} else {
					out[i], err = z.Utc(t[i&mask], per)
				}
				return err
			})
		}, nil
	}
}

// makeZonedShift moves by months and days on the zone's clocks, then by time.
func makeZonedShift(sign int64) func(*kernel.CallSite) (kernel.Func, error) {
	return func(site *kernel.CallSite) (kernel.Func, error) {
		per, zones := calendar.UnitsPerSecond(site.Args[0]), newZoneArg(site, 2)
		return func(f *kernel.Frame) error {
			out := kernel.FixedOut[int64](f)
			return f.Each(func(i int) error {
				z, err := zones.at(f, i)
				if err == nil {
					out[i], err = z.Shift(kernel.At[int64](f.Args[0], i), kernel.At[monthDayNano](f.Args[1], i), sign, per)
				}
				return err
			})
		}, nil
	}
}

// makeZonedTrunc implements date_trunc(unit, t, zone). Days and longer units begin at local midnight. Shorter units
// keep the offset of t.
func makeZonedTrunc(site *kernel.CallSite) (kernel.Func, error) {
	per, zones := calendar.UnitsPerSecond(site.Args[1]), newZoneArg(site, 2)
	type cut struct {
		trunc func(int64) (int64, error)
		days  bool
	}
	byUnit := make(map[string]cut)
	cutOf := func(unit []byte) (cut, error) {
		if c, ok := byUnit[string(unit)]; ok {
			return c, nil
		}
		field, err := fieldOf(string(unit))
		if err != nil {
			return cut{}, err
		}
		c := cut{days: firstDayOf(field) != nil}
		c.trunc, err = truncator(string(unit), per)
		if err == nil {
			byUnit[string(unit)] = c
		}
		return c, err
	}
	return func(f *kernel.Frame) error {
		out, unit := kernel.FixedOut[int64](f), f.Args[0]
		return f.Each(func(i int) error {
			z, err := zones.at(f, i)
			if err != nil {
				return err
			}
			c, err := cutOf(unit.BytesAt(i))
			if err != nil {
				return err
			}
			out[i], err = z.Cut(kernel.At[int64](f.Args[1], i), per, c.trunc, c.days)
			return err
		})
	}, nil
}

func makeZonedText(site *kernel.CallSite) (kernel.Func, error) {
	per, zones := calendar.UnitsPerSecond(site.Args[0]), newZoneArg(site, 1)
	return func(f *kernel.Frame) error {
		return f.Text(func(dst []byte, i int) ([]byte, error) {
			z, err := zones.at(f, i)
			if err != nil {
				return dst, err
			}
			t := kernel.At[int64](f.Args[0], i)
			if calendar.IsInfinite(t, per) {
				return append(dst, coltype.InfinityText(t)...), nil
			}
			local, err := z.Local(t, per)
			if err != nil {
				return dst, err
			}
			days, rest := calendar.SplitDay(local, per*calendar.SecondsPerDay)
			dst, bc := casts.AppendDate(dst, days)
			dst = casts.AppendClock(append(dst, ' '), rest, per)
			return casts.AppendEra(casts.AppendOffset(dst, z.Ahead(calendar.FloorDiv(t, per))), bc), nil
		})
	}, nil
}

func makeZonedParse(site *kernel.CallSite) (kernel.Func, error) {
	per, zones := calendar.UnitsPerSecond(site.Result), newZoneArg(site, 1)
	return func(f *kernel.Frame) error {
		out := kernel.FixedOut[int64](f)
		return f.Each(func(i int) error {
			z, err := zones.at(f, i)
			if err == nil {
				out[i], err = casts.ParseZoned(f.Args[0].BytesAt(i), per, z)
			}
			return err
		})
	}, nil
}
