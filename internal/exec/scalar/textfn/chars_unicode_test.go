package textfn

import (
	"testing"
	"unicode"
)

// The figures are those of Unicode 15, with which releases up to 0.6 were built.
func TestWordsAreThoseOfUnicode15(t *testing.T) {
	var count, sum int64
	for r := range rune(unicode.MaxRune + 1) {
		if isInWord(r) {
			count, sum = count+1, sum+int64(r)
		}
	}
	if count != 138445 || sum != 14877017460 {
		t.Errorf("with Unicode %s, words have %d characters, with the sum %d", unicode.Version, count, sum)
	}
}
