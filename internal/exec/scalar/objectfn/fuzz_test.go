package objectfn

import (
	"fmt"
	"testing"

	"skein/sqlstate"
)

// FuzzNamesAndSizes checks that each text has a result or a user's error.
func FuzzNamesAndSizes(f *testing.F) {
	for _, text := range []string{"1.5 GB", "-.5e3kb", "09.", "1e999 PB", `"a""b".c[]`, "timestamp(3) with time zone[2][]", "int", "[]"} {
		f.Add(text)
	}
	types := newFinder(Directory{Class: Type, Required: true, KeepsOIDs: true, Objects: []Object{{23, [][]string{{"int4"}}, "integer"}}})
	f.Fuzz(func(t *testing.T, text string) {
		if value, err := types.find(text); (value == "") == (err == nil) {
			t.Errorf("type %q is %q, with error %v", text, value, err)
		}
		size, err := parseSize(text)
		if code := sqlstate.CodeOf(err); err != nil && code != sqlstate.InvalidParameter && code != sqlstate.NumericOutOfRange {
			t.Fatal(err)
		}
		if again, err := parseSize(fmt.Sprint(size, " bytes")); again != size || err != nil {
			t.Errorf("%d bytes are read as %d, with error %v", size, again, err)
		}
	})
}
