package casts

import (
	"errors"
	"testing"
	"time"

	"skein/internal/base/timetz"
	"skein/sqlstate"
)

// The expected values are those of PostgreSQL 17 in New York, on the day on which the clocks go forward at 02:00.
var timeTZTexts = map[string]string{
	"01:30":                          "01:30:00-05",
	"03:30":                          "03:30:00-04",
	"2024-01-01 12:00":               "12:00:00-05",
	"2024-07-01 12:00 Europe/Berlin": "12:00:00+02",
	"2012-01-01 12:00 MSK":           "12:00:00+04",
	"12:00 MSK":                      "12:00:00+03",
	"12:00 CET":                      "12:00:00+01",
	"12:00 UTC+3":                    "12:00:00-03",
	"12:00 Etc/GMT+3":                "12:00:00-03",
	"040506.789+0730":                "04:05:06.789+07:30",
	"4:05 PM PST":                    "16:05:00-08",
	"24:00-15:59:59":                 "24:00:00-15:59:59",
	"allballs":                       "00:00:00+00",
	"12:00 Europe/Berlin":            "22007",
	"2024-01-01":                     "22007",
	"24:00:01":                       "22008",
	"12:00+16":                       "22009",
	"12:00 Europe/Nowhere":           "22023",
}

func parseInNewYork(t *testing.T, text string) (timetz.Value, error) {
	zone, err := NewZone("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	lateEvening := time.Date(2024, time.March, 10, 23, 0, 0, 0, zone.Location)
	return ParseTimeTZ([]byte(text), zone, lateEvening.Unix())
}

func TestParseTimeTZ(t *testing.T) {
	for text, want := range timeTZTexts {
		v, err := parseInNewYork(t, text)
		got := string(v.AppendText(nil))
		if refusal, ok := errors.AsType[*sqlstate.Error](err); ok {
			got = string(refusal.Code)
		}
		if got != want {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}

func FuzzParseTimeTZ(f *testing.F) {
	for text := range timeTZTexts {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		v, err := parseInNewYork(t, text)
		if err != nil {
			return
		}
		if !v.IsValid() || timetz.Decode(v.Append(nil)) != v {
			t.Fatalf("%q gives %+v, which cannot be stored", text, v)
		}
		if again, err := parseInNewYork(t, string(v.AppendText(nil))); err != nil || again != v {
			t.Fatalf("%q gives %+v, whose text gives %+v and %v", text, v, again, err)
		}
	})
}
