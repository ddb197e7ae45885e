package timefn

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/calendar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func init() {
	const stamp = "year month mday hour min sec"
	scalar.Register(
		&scalar.Function{Name: "make_date", Doc: "The date of a year, month and day.",
			Overloads: []scalar.Overload{fieldsForm(catalog.Date, scalar.Plain(perRow(dateOf)), "year month day", 3)}},
		&scalar.Function{Name: "make_time", Doc: "The time of an hour, minute and second.", Overloads: []scalar.Overload{
			fieldsForm(catalog.Time, scalar.Plain(perRow(func(f *kernel.Frame, i int) (int64, error) { return clockOf(f, 0, i) })), "hour min sec", 2, scalar.Double)}},
		&scalar.Function{Name: "make_timestamp", Properties: scalar.Increasing,
			Doc: "The timestamp of a year, month, day, hour, minute and second, or of microseconds since 1970.",
			Overloads: []scalar.Overload{
				fieldsForm(catalog.Timestamp, scalar.Plain(perRow(timestampOf)), stamp, 5, scalar.Double),
				form(catalog.Timestamp, fromEpoch(1), scalar.Int8),
			}},
		&scalar.Function{Name: "make_timestamptz", Doc: "make_timestamp in the given time zone, or in the session's.", Overloads: []scalar.Overload{
			fieldsForm(catalog.TimestampTZ, makeZonedTimestamp, stamp, 5, scalar.Double),
			fieldsForm(catalog.TimestampTZ, makeZonedTimestamp, stamp+" timezone", 5, scalar.Double, scalar.Text),
		}},
		&scalar.Function{Name: "clock_timestamp", Volatility: scalar.Volatile, NeverNull: true, Doc: "The current time of the node that evaluates the call.",
			Overloads: []scalar.Overload{form(catalog.TimestampTZ, scalar.Plain(perRow(func(*kernel.Frame, int) (int64, error) {
				return time.Now().UnixMicro(), nil
			})))}})
}

// fieldsForm returns an overload with named parameters that begins with some integers.
// These accept BIGINT too, because that is the type of extracted fields.
func fieldsForm(result arrow.DataType, make maker, names string, integers int, rest ...scalar.Kind) scalar.Overload {
	params := append(slices.Repeat([]scalar.Kind{scalar.Int4}, integers), rest...)
	o := form(result, make, params...)
	o.Names = strings.Fields(names)
	o.Match = func(args []arrow.DataType) (types []arrow.DataType) {
		for i, a := range args {
			from, to := scalar.KindOf(a), params[i]
			if _, ok := scalar.ImplicitCost(from, to); !ok && from != to && from != scalar.Unknown && !(from == scalar.Int8 && i < integers) {
				return nil
			}
			types = append(types, scalar.TypeOfKind(to))
		}
		return types
	}
	return o
}

// fromEpoch makes the kernel that converts units of so many microseconds to a timestamp.
func fromEpoch(micros int64) maker {
	return scalar.Plain(kernel.PerRow(func(n int64) (int64, error) { return calendar.JoinDay(n, 0, micros) }))
}

// dateOf reads a year, month and day from the first arguments. The year -1 is 1 BC.
func dateOf(f *kernel.Frame, i int) (int32, error) {
	year, m, d := scalar.IntArg(f.Args[0], i), scalar.IntArg(f.Args[1], i), scalar.IntArg(f.Args[2], i)
	y := int64(year)
	if y < 0 {
		y++
	}
	if year == 0 || !calendar.ValidDate(y, int64(m), int64(d)) {
		return 0, sqlstate.New(sqlstate.DatetimeOverflow, "date field value out of range: %d-%02d-%02d", year, m, d)
	}
	return int32(calendar.DaysOf(y, m, d)), nil
}

// clockOf reads an hour, minute and second from the arguments that begin at first.
func clockOf(f *kernel.Frame, first, i int) (int64, error) {
	hour, minute, second := scalar.IntArg(f.Args[first], i), scalar.IntArg(f.Args[first+1], i), kernel.At[float64](f.Args[first+2], i)
	micros := math.RoundToEven(second * 1e6)
	if hour < 0 || hour > 24 || minute < 0 || minute > 59 || !(micros >= 0 && micros <= 60e6) || hour == 24 && (minute > 0 || micros > 0) {
		return 0, sqlstate.New(sqlstate.DatetimeOverflow, "time field value out of range: %d:%02d:%02g", hour, minute, second)
	}
	return int64(hour*60+minute)*60e6 + int64(micros), nil
}

func timestampOf(f *kernel.Frame, i int) (int64, error) {
	day, err := dateOf(f, i)
	if err != nil {
		return 0, err
	}
	clock, err := clockOf(f, 3, i)
	if err != nil {
		return 0, err
	}
	return calendar.JoinDay(int64(day), clock, calendar.MicrosPerDay)
}

func makeZonedTimestamp(site *kernel.CallSite) (kernel.Func, error) {
	const zoneIndex = 6
	zones := newZoneArg(site, zoneIndex)
	return perRow(func(f *kernel.Frame, i int) (int64, error) {
		t, err := timestampOf(f, i)
		if err != nil || len(f.Args) == zoneIndex {
			return t, err
		}
		// A bare offset counts east here, as it does in the text of a timestamp.
		if s := (casts.Scanner{Rest: f.Args[zoneIndex].BytesAt(i)}); s.Peek(0) == '+' || s.Peek(0) == '-' {
			if seconds, ok := s.Offset(); ok && s.Done() {
				z := casts.FixedZone(seconds)
				return z.Utc(t, 1e6)
			}
		}
		z, err := zones.at(f, i)
		if err != nil {
			return 0, err
		}
		return z.Utc(t, 1e6)
	}), nil
}
