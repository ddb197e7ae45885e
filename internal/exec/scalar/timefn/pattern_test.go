package timefn

import (
	"math/rand/v2"
	"testing"
	"unicode/utf8"

	"skein/internal/exec/calendar"
	"skein/internal/exec/scalar/casts"
	"skein/sqlstate"
)

func formatted(t *testing.T, nodes []patternNode, micros int64) (text []byte) {
	p := dateParts{eras: true}
	p.days, p.nanos = calendar.SplitDay(micros, calendar.MicrosPerDay)
	p.nanos *= 1000
	p.year, p.month, p.day = calendar.Civil(p.days)
	for _, n := range nodes {
		var err error
		if text, err = n.append(text, &p); err != nil {
			t.Fatal(err)
		}
	}
	return text
}

func TestPatternsRoundTrip(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		want := random.Int64N(1e17) - 5e16
		for _, pattern := range []string{"YYYYMMDDHH24MISSUS", "IYYY-IW-ID SSSS.US", "IYYY IDDD SSSS FF6", "J SSSS US", "Day DDth RM Y,YYY BC HH:MI:SS.US a.m."} {
			nodes, _ := compilePattern(pattern)
			r := patternReader{text: formatted(t, nodes, want)}
			if days, micros, err := r.parse(nodes); err != nil || days*calendar.MicrosPerDay+micros != want {
				t.Fatalf("%q by %q: day %d, time %d, %v", r.text, pattern, days, micros, err)
			}
		}
		for _, format := range []string{"%c.%f", "%G %V %u %T %n", "%Y %U %w %T %f", "%Y %W %a %T %f", "%Y %-j %-I %p %M %S %f"} {
			nodes, _ := compileStrftime(format)
			text := formatted(t, nodes, want)
			r := strictReader{Scanner: casts.Scanner{Rest: text}, zone: casts.FixedZone(0)}
			matches := r.read(nodes)
			if got, exists := r.timestamp(); !matches || !exists || got != want {
				t.Fatalf("%q by %q is %d, want %d", text, format, got, want)
			}
		}
	}
}

func FuzzPatterns(f *testing.F) {
	f.Add(`FXY,YYY "é" Mon DDth HH AM FF3 OF`, "2,024 é Mar 5th 10 PM 123 -05:30", int64(0))
	f.Add("CC IY IW ID TZH TZ", "21 24 10 2 -3 PST", int64(-1e18))
	f.Add("%c.%f %z %-j %B", "2024-03-05 10:00:00.5 +02 65 March", int64(1e18))
	f.Fuzz(func(t *testing.T, pattern, text string, micros int64) {
		nodes, _ := compilePattern(pattern)
		printed := formatted(t, nodes, micros)
		r := patternReader{text: []byte(text)}
		if _, _, err := r.parse(nodes); err != nil && sqlstate.CodeOf(err) == sqlstate.InternalError {
			t.Error(err)
		}
		nodes, _ = compileStrftime(pattern)
		if printed = append(printed, formatted(t, nodes, micros)...); utf8.ValidString(pattern) && !utf8.Valid(printed) {
			t.Errorf("%q prints %q", pattern, printed)
		}
		strict := strictReader{Scanner: casts.Scanner{Rest: r.text}, zone: casts.FixedZone(0)}
		strict.read(nodes)
		strict.timestamp()
	})
}
