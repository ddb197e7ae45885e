package expiry

import (
	"cmp"
	"math"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/i128"
	"skein/internal/exec/calendar"
	"skein/internal/exec/scalar/casts"
)

const microsPerSecond = 1_000_000

// cutoff returns the value of a column of type dt below which rows have expired.
//
// The cutoff instant is now() - ttl in the TTL's time zone, or the earlier instant if that is ambiguous. A value
// without a time zone has expired once every instant that it may denote is earlier. The TTL of a date therefore counts
// from the end of the day.
func cutoff(ttl *catalog.TTL, dt arrow.DataType, now time.Time) (int64, error) {
	zone, err := casts.NewZone(cmp.Or(ttl.Zone, "UTC"))
	if err != nil {
		return 0, err
	}
	if ttl.Months != 0 || ttl.Days != 0 {
		at, err := zone.Local(now.UnixMicro(), microsPerSecond)
		if err == nil {
			at, err = calendar.AddInterval(at, arrow.MonthDayNanoInterval{Months: ttl.Months, Days: ttl.Days}, -1, microsPerSecond)
		}
		if err != nil {
			return 0, err
		}
		now = time.UnixMicro(earliestInstant(zone, at))
	}
	instant := now.Add(-time.Duration(ttl.Nanos)).In(zone.Location)
	micros := instant.UnixMicro()
	timestamp, isTimestamp := dt.(*arrow.TimestampType)
	if !isTimestamp || timestamp.TimeZone == "" {
		micros = wallClock(instant)
		last, next := instant.ZoneBounds()
		if !next.IsZero() { // The clocks may be about to be set back.
			micros = min(micros, wallClock(next))
		}
		// The times that the clocks have just skipped stand for the instants after the change.
		if unchanged := instant.UnixMicro() + zone.Ahead(last.Unix()-1)*microsPerSecond; !last.IsZero() && unchanged < wallClock(last) {
			micros = min(micros, unchanged)
		}
	}
	if !isTimestamp {
		return calendar.FloorDiv(micros, calendar.SecondsPerDay*microsPerSecond), nil
	}
	perSecond := calendar.UnitsPerSecond(dt)
	if perSecond <= microsPerSecond {
		return calendar.FloorDiv(micros, microsPerSecond/perSecond), nil
	}
	if nanos, ok := i128.Mul64(micros, perSecond/microsPerSecond).Int64(); ok {
		return nanos, nil
	}
	return math.MinInt64, nil // The type cannot hold so early a time.
}

// earliestInstant converts a local time of a zone to an instant, in microseconds. For a local time that is repeated or
// skipped, it returns the earlier of the two interpretations.
func earliestInstant(zone *casts.Zone, wall int64) int64 {
	seconds := calendar.FloorDiv(wall, microsPerSecond)
	before, after := zone.Ahead(seconds-calendar.SecondsPerDay), zone.Ahead(seconds+calendar.SecondsPerDay)
	ahead := zone.AheadAt(seconds)
	if (zone.Ahead(seconds-before) == before) == (zone.Ahead(seconds-after) == after) {
		ahead = max(ahead, before, after)
	}
	return wall - ahead*microsPerSecond
}

// wallClock returns the local time of t, in microseconds.
func wallClock(t time.Time) int64 {
	_, ahead := t.Zone()
	return t.UnixMicro() + int64(ahead)*microsPerSecond
}
