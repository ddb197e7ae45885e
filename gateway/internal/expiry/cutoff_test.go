package expiry

import (
	"math"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/exec/scalar/casts"
)

func utc(t *testing.T, text string) time.Time {
	t.Helper()
	at, err := time.Parse(time.DateTime, text)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func TestCutoff(t *testing.T) {
	const hour, berlin = int64(time.Hour), "Europe/Berlin"
	for _, c := range []struct {
		name      string
		ttl       catalog.TTL
		dt        arrow.DataType
		now, want string
	}{
		{"hours", catalog.TTL{Nanos: hour, Zone: berlin}, catalog.TimestampTZ, "2026-01-10 12:00:00", "2026-01-10 11:00:00"},
		{"a zone ahead", catalog.TTL{Nanos: hour, Zone: berlin}, catalog.Timestamp, "2026-01-10 12:00:00", "2026-01-10 12:00:00"},
		{"a zone behind", catalog.TTL{Nanos: hour, Zone: "America/New_York"}, catalog.Timestamp, "2026-01-10 12:00:00", "2026-01-10 06:00:00"},
		{"a long month", catalog.TTL{Months: 1}, catalog.Timestamp, "2026-02-01 00:00:00", "2026-01-01 00:00:00"},
		{"a short month", catalog.TTL{Months: 1}, catalog.TimestampTZ, "2026-03-31 10:00:00", "2026-02-28 10:00:00"},
		{"a day of 25 hours", catalog.TTL{Days: 1, Zone: berlin}, catalog.TimestampTZ, "2026-10-25 11:00:00", "2026-10-24 10:00:00"},
		// The clocks show 02:30 at 00:30 and at 01:30 UTC. A row of 02:10 may be 20 minutes old.
		{"a repeated hour", catalog.TTL{Nanos: hour, Zone: berlin}, catalog.Timestamp, "2026-10-25 01:30:00", "2026-10-25 02:00:00"},
		// The clocks skip from 02:00 to 03:00 at 01:00 UTC. A row of 02:30 stands for 01:30 UTC.
		{"a skipped hour", catalog.TTL{Nanos: hour, Zone: berlin}, catalog.Timestamp, "2026-03-29 02:10:00", "2026-03-29 02:10:00"},
		{"after a skipped hour", catalog.TTL{Nanos: hour, Zone: berlin}, catalog.Timestamp, "2026-03-29 03:00:00", "2026-03-29 04:00:00"},
		{"a day back into a skipped hour", catalog.TTL{Days: 1, Zone: berlin}, catalog.TimestampTZ, "2026-03-30 00:30:00", "2026-03-29 00:30:00"},
		{"a month back into a repeated hour", catalog.TTL{Months: 1, Zone: berlin}, catalog.TimestampTZ, "2026-11-25 01:30:00", "2026-10-25 00:30:00"},
		{"before a skipped midnight", catalog.TTL{Nanos: hour, Zone: "America/Sao_Paulo"}, catalog.Date, "2018-11-04 03:59:59", "2018-11-03 00:00:00"},
		{"a skipped midnight", catalog.TTL{Nanos: hour, Zone: "America/Sao_Paulo"}, catalog.Date, "2018-11-04 04:00:00", "2018-11-04 00:00:00"},
		{"a date lasts from its end", catalog.TTL{Days: 1}, catalog.Date, "2026-01-10 23:59:59", "2026-01-09 00:00:00"},
		{"a local date", catalog.TTL{Days: 1, Zone: berlin}, catalog.Date, "2026-01-10 23:59:59", "2026-01-10 00:00:00"},
		{"seconds", catalog.TTL{Nanos: 1500e6}, &arrow.TimestampType{Unit: arrow.Second}, "2026-01-10 12:00:00", "2026-01-10 11:59:58"},
		{"nanoseconds", catalog.TTL{Days: 1}, &arrow.TimestampType{Unit: arrow.Nanosecond}, "2026-01-10 12:00:00", "2026-01-09 12:00:00"},
		{"before 1970", catalog.TTL{Months: 1200}, catalog.Date, "2026-01-10 12:00:00", "1926-01-10 00:00:00"},
	} {
		got, err := cutoff(&c.ttl, c.dt, utc(t, c.now))
		if err != nil {
			t.Fatal(err)
		}
		at := arrow.Date32(got).ToTime()
		if dt, ok := c.dt.(*arrow.TimestampType); ok {
			at = arrow.Timestamp(got).ToTime(dt.Unit)
		}
		if !at.Equal(utc(t, c.want)) {
			t.Errorf("%s: %v, want %s", c.name, at, c.want)
		}
	}
	if got, err := cutoff(&catalog.TTL{Months: 6000}, &arrow.TimestampType{Unit: arrow.Nanosecond}, utc(t, "2026-01-10 12:00:00")); got != math.MinInt64 || err != nil {
		t.Errorf("before the range of nanoseconds: %d, %v", got, err)
	}
}

// TestCutoffAroundChangesOfClocks compares the cutoff with the cast to TIMESTAMPTZ. No value below it is too young, and it is the greatest such limit.
func TestCutoffAroundChangesOfClocks(t *testing.T) {
	const step, span = 10 * time.Minute, 27 * time.Hour
	for _, name := range []string{"America/New_York", "Europe/Berlin", "Australia/Lord_Howe", "America/Havana", "Pacific/Apia", "America/Sao_Paulo"} {
		zone, err := casts.NewZone(name)
		if err != nil {
			t.Fatal(err)
		}
		ttl := &catalog.TTL{Nanos: int64(time.Hour), Zone: name}
		for _, change := utc(t, "2011-01-01 12:00:00").In(zone.Location).ZoneBounds(); change.Year() == 2011; _, change = change.ZoneBounds() {
			for oldest := change.Add(-span); oldest.Before(change.Add(span)); oldest = oldest.Add(step) {
				want := wallClock(change) - 2*span.Microseconds()
				for at, _ := zone.Utc(want, microsPerSecond); at < oldest.UnixMicro(); at, _ = zone.Utc(want, microsPerSecond) {
					want += step.Microseconds()
				}
				if got, err := cutoff(ttl, catalog.Timestamp, oldest.Add(time.Hour)); got != want || err != nil {
					t.Fatalf("%s at %v: %v, %v, want %v", name, oldest, time.UnixMicro(got).UTC(), err, time.UnixMicro(want).UTC())
				}
			}
		}
	}
}
