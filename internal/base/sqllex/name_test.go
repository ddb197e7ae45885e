package sqllex

import (
	"slices"
	"strings"
	"testing"
)

func FuzzSplitName(f *testing.F) {
	for text, want := range map[string][]string{
		`App . "A.""b"`: {"app", `A."b`}, `s`: {"s"}, ``: nil, `a.`: nil, `a b`: nil, `"a`: nil, `""`: nil,
	} {
		if got := SplitName(text); !slices.Equal(got, want) {
			f.Errorf("%s: %q, want %q", text, got, want)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var quoted []string
		for _, part := range SplitName(text) {
			quoted = append(quoted, `"`+strings.ReplaceAll(part, `"`, `""`)+`"`)
		}
		if again := SplitName(strings.Join(quoted, ".")); !slices.Equal(again, SplitName(text)) {
			t.Fatalf("%q became %q", text, again)
		}
	})
}
