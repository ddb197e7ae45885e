package kernel

import (
	"strings"
	"testing"
	"unicode"
)

func TestCaseOfEveryCharacterInEveryPlace(t *testing.T) {
	for r := range rune(0x500) {
		for at := range 10 {
			text := "aZ@[`{zA09"[:at] + string(r) + "Az_09 aZ"
			lower, upper := AppendLower(make([]byte, 0, 32), []byte(text + "MORE MORE")[:len(text)]), AppendUpper(nil, []byte(text))
			if string(lower) != strings.Map(ToLower, text) || string(upper) != strings.Map(ToUpper, text) {
				t.Fatalf("%q becomes %q and %q", text, lower, upper)
			}
		}
	}
}

// A newer Unicode fails this test until laterCases has its new pairs. Releases up to 0.6 were built with Unicode 15.
func TestCasesAreThoseOfUnicode15(t *testing.T) {
	var lowered, raised, sum int
	for r := range rune(unicode.MaxRune + 1) {
		if lower := ToLower(r); lower != r {
			lowered, sum = lowered+1, sum+int(lower)
		}
		if upper := ToUpper(r); upper != r {
			raised, sum = raised+1, sum+int(upper)
		}
	}
	if lowered != 1433 || raised != 1450 || sum != 67171021 {
		t.Errorf("with Unicode %s, %d letters have a lower case and %d an upper case, with the sum %d", unicode.Version, lowered, raised, sum)
	}
	if got := string(AppendUpper(nil, []byte("ƛɤé"))); got != "ƛɤÉ" {
		t.Errorf("got %s", got)
	}
}
