package casts

import (
	"testing"

	"skein/internal/exec/calendar"
	"skein/sqlstate"
)

// Any text is refused with a SQLSTATE, or gives a value that survives printing.
func FuzzDatetimeInput(f *testing.F) {
	for _, text := range []string{
		"2024-03-05T10:11:12.5-05:30", "Tue Mar 5 2:30 pm 24 PST", "J2460375.5", "2024.065 BC", "143005",
		"-1-2 +3 -4:05:06.7", "@ 1.5 mons, 2h ago", "P1Y2M3DT4.5S", "P0001-02-03T040506",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		accepted := func(err error) bool {
			if err != nil && sqlstate.CodeOf(err) == sqlstate.InternalError {
				t.Fatalf("%q: %v", text, err)
			}
			return err == nil
		}
		if iv, err := parseInterval(text); accepted(err) {
			if again, err := parseInterval(AppendInterval(nil, iv)); again != iv || err != nil {
				t.Errorf("interval %q is %v, then %v, %v", text, iv, again, err)
			}
		}
		if day, err := ParseDate(text); accepted(err) && int64(day) < calendar.DaysOf(calendar.MaxYear, 1, 1) {
			if again, err := ParseDate(AppendEra(AppendDate(nil, int64(day)))); again != day || err != nil {
				t.Errorf("date %q is %v, then %v, %v", text, day, again, err)
			}
		}
		if micros, err := parseTime(text); accepted(err) && (micros < 0 || micros > calendar.MicrosPerDay) {
			t.Errorf("time %q is %d microseconds", text, micros)
		}
		_, err := ParseTimestamp(text, 1e9, true)
		accepted(err)
	})
}
