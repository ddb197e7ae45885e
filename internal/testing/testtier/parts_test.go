package testtier

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestEachItemIsInExactlyOnePart(t *testing.T) {
	items := strings.Split("abcdefg", "")
	for total := 1; total <= len(items)+1; total++ {
		var all []string
		for n := 1; n <= total; n++ {
			t.Setenv(PartsVariable, fmt.Sprintf("%d/%d", n, total))
			all = append(all, SelectParts(t, items)...)
		}
		if slices.Sort(all); !slices.Equal(all, items) {
			t.Errorf("%d parts have %v", total, all)
		}
	}
	for text, want := range map[string]string{"": "abcdefg", "1,3/3": "acdfg", "8/8": ""} {
		t.Setenv(PartsVariable, text)
		if got := strings.Join(SelectParts(t, items), ""); got != want {
			t.Errorf("%q selects %q, want %q", text, got, want)
		}
	}
}

func FuzzParseParts(f *testing.F) {
	for _, bad := range []string{"1", "0/3", "4/3", "/3", "1,/3", "1/0", "1/-1", "a/b", "1/2/3"} {
		if _, err := ParseParts(bad); err == nil {
			f.Errorf("%q is accepted", bad)
		}
		f.Add(bad)
	}
	f.Fuzz(func(t *testing.T, text string) {
		parts, err := ParseParts(text)
		if err == nil && parts.total < 100 && len(parts.Select(make([]string, 100))) == 0 {
			t.Errorf("%q selects nothing", text)
		}
	})
}
