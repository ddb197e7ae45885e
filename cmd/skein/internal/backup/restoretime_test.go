package backup

import (
	"strings"
	"testing"
	"time"

	"skein/cmd/skein/internal/archive"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 7, 1, 10, 0, 0, 0, time.UTC)
	at := now.UnixMicro()
	for text, want := range map[string]int64{
		"latest":                              archive.Latest,
		archive.FormatMoment(at + 1):          at + 1,
		"2026-07-01 10:00:00.123456+00":       at + 123456,
		" '2026-07-01 15:30:00+05:30'\n":      at,
		"2026-07-01T10:00:00Z":                at,
		"2026-07-01t10:00:00z":                at,
		"2026-07-01T05:00:00.000001000-05:00": at + 1,
		"2026-07-01 10:00 UTC":                at,
		"2026-07-01 12:00 Europe/Paris":       at,
		"Wed Jul  1 10:00:00 UTC 2026":        at,
		"1970-01-01T00:00:00Z":                1,
		"-10m":                                at - 600e6,
		"-00:00:01.5":                         at - 1.5e6,
		"-1h -30m":                            at - 5400e6,
		"1h30m ago":                           at - 5400e6,
		"2 days ago":                          at - 2*86400e6,
	} {
		if got, err := ParseMoment(text, now); err != nil || got != want {
			t.Errorf("%q: got %d, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"2026-07-01 10:00", "2026-07-01", "2026-07-01T10:00:00.5"} {
		if got, err := ParseMoment(text, now); err == nil || !strings.Contains(err.Error(), "has no time zone") {
			t.Errorf("%q: got %d, %v", text, got, err)
		}
	}
	for _, text := range []string{"-1h30m", "-1 day 2 hours"} {
		if got, err := ParseMoment(text, now); err == nil || !strings.Contains(err.Error(), "ambiguous") {
			t.Errorf("%q: got %d, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "10m", "10:00", "0", "now", "yesterday", "infinity", "1782900000", "2026-13-01 10:00Z", "2026-07-01 10:00 Nowhere"} {
		if got, err := ParseMoment(text, now); err == nil || !strings.Contains(err.Error(), "neither a timestamp") {
			t.Errorf("%q: got %d, %v", text, got, err)
		}
	}
}
