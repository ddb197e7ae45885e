package tabledef

import (
	"strings"
	"testing"
)

func FuzzHasPostgresCast(f *testing.F) {
	for sql, want := range map[string]bool{
		"CHECK ((unit = (total / (qty)::numeric)))": true,
		`CHECK ((("Qty")::numeric > total))`:        true,
		"CHECK ((round(total, 2) > (0)::numeric))":  true,
		"CHECK ((unit = (total / qty::numeric)))":   false,
		"CHECK ((abs(total)::text <> ''))":          false,
		"CHECK (((a / b)::text <> '= (a)::text'))":  false,
		"CHECK ((a > (1.5)::numeric))":              false,
		"CHECK ((a > (-1)::numeric))":               false,
		"CHECK ((a < (3000000000)::numeric))":       false,
	} {
		if got := hasPostgresCast(sql); got != want {
			f.Errorf("%s: %v, want %v", sql, got, want)
		}
		f.Add(sql)
	}
	f.Fuzz(func(t *testing.T, sql string) {
		if hasPostgresCast(sql) && !strings.Contains(sql, ")::") {
			t.Errorf("%q has no cast", sql)
		}
	})
}
