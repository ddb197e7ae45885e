package storage

import (
	"bytes"
	"strings"
	"testing"
)

func TestCutPoints(t *testing.T) {
	heavy := strings.Repeat("m", 30)
	for sample, want := range map[string]string{
		"abcdefghi":               "dg",
		heavy:                     "",
		"a" + heavy + "z":         "",
		heavy + "uvwxyz":          "u",
		"abcdef" + heavy:          "m",
		"abcde" + heavy + "vwxyz": "mv",
	} {
		if got := bytes.Join(cutPoints(bytes.Split([]byte(sample), nil), 3), nil); string(got) != want {
			t.Errorf("%s is cut at %q, want %q", sample, got, want)
		}
	}
}
