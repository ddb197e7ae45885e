package sortkey

import (
	"slices"
	"strings"
	"testing"

	"skein/sqlstate"
)

var canonical = map[string]string{
	"Tenant,ts":               "tenant, ts",
	` "a, ""b""" desc ,c ASC`: `"a, ""b""" DESC, c`,
	"desc DESC NULLS FIRST, nulls nulls last": "desc DESC, nulls",
}

func TestParse(t *testing.T) {
	for text, want := range canonical {
		if parts, err := Parse(text); err != nil || Format(parts) != want {
			t.Errorf("%s gives %s, %v", text, Format(parts), err)
		}
	}
	for _, text := range []string{
		"", "a,", ",a", "a b", "(a, b)", "lower(a)", "t.a", "1", "'a'", `"a`, `""`, "a asc desc", "a nulls first", "a desc nulls last", "a; b",
		strings.Repeat("a, ", maxColumns) + "a",
	} {
		if parts, err := Parse(text); sqlstate.CodeOf(err) != sqlstate.InvalidParameter {
			t.Errorf("%s gives %v, %v", text, parts, err)
		}
	}
}

func FuzzFormatReversesParse(f *testing.F) {
	for text := range canonical {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parts, err := Parse(text)
		if err != nil {
			return
		}
		if again, err := Parse(Format(parts)); err != nil || !slices.Equal(again, parts) {
			t.Errorf("%q gives %v, and then %v, %v", text, parts, again, err)
		}
	})
}
