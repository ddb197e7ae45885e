package casts

import (
	"fmt"
	"testing"
)

// A leading space turns the fast paths off and changes no value.
func FuzzFastPaths(f *testing.F) {
	for _, s := range []string{"0", "-0", "-0.0", "-", "1.", ".5", "1.2.3", "32768", "-32768", "0.1", "9007199254740993", "123456789012.12345",
		"999999999999999999", "99999999.995", "2024-02-29", "2023-02-29", "0000-01-01", "0001-01-01", "2024-1x-01"} {
		f.Add(s)
	}
	show := func(v any, err error) string {
		if err != nil {
			return "error"
		}
		return fmt.Sprint(v)
	}
	all := func(p []byte) [6]string {
		return [...]string{
			show(ParseInteger[int16](p)), show(ParseInteger[int64](p)), show(ParseDouble(p)),
			show(ParseDecimal(p, 10, 2)), show(ParseDecimal(p, 38, 24)), show(ParseDate(p)),
		}
	}
	f.Fuzz(func(t *testing.T, s string) {
		if fast, general := all([]byte(s)), all([]byte(" "+s)); fast != general {
			t.Fatalf("%q: %v, but %v on the general path", s, fast, general)
		}
	})
}
