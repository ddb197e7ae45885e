package duckfn

import (
	"unicode/utf8"

	"skein/catalog"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

// maxGlobBytes bounds a pattern. A match takes up to that many steps for each character of the text.
const maxGlobBytes = 1000

func init() {
	register("glob", "Whether a text matches a pattern with *, ? and [...].", scalar.Overload{
		Params: []scalar.Kind{scalar.Text, scalar.Text}, Result: scalar.Returns(catalog.Boolean), Make: scalar.Plain(globRows),
	})
}

func globRows(f *kernel.Frame) error {
	out := kernel.FixedOut[bool](f)
	return f.Each(func(i int) error {
		pattern := f.Args[1].BytesAt(i)
		if len(pattern) > maxGlobBytes {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "the pattern of GLOB has %d bytes, the limit is %d", len(pattern), maxGlobBytes).
				WithHint("Use a regular expression with ~.")
		}
		out[i] = matchGlob(f.Args[0].BytesAt(i), pattern)
		return nil
	})
}

// matchGlob reports whether a pattern matches the whole text. After a mismatch, the last star takes one more character.
func matchGlob(text, pattern []byte) bool {
	t, p := 0, 0
	starText, starPattern := 0, -1 // the positions after the last star
	for t < len(text) {
		if p < len(pattern) && pattern[p] == '*' {
			p++
			starText, starPattern = t, p
			continue
		}
		c, size := utf8.DecodeRune(text[t:])
		if length := matchElement(c, pattern[p:]); length > 0 {
			t, p = t+size, p+length
			continue
		}
		if starPattern < 0 {
			return false
		}
		_, size = utf8.DecodeRune(text[starText:])
		starText += size
		t, p = starText, starPattern
	}
	for p < len(pattern) && pattern[p] == '*' {
		p++
	}
	return p == len(pattern)
}

// matchElement returns the bytes of the first element of a pattern if it matches c, and otherwise 0.
func matchElement(c rune, pattern []byte) int {
	escape := 0
	switch {
	case len(pattern) == 0:
		return 0
	case pattern[0] == '?':
		return 1
	case pattern[0] == '[':
		return matchClass(c, pattern)
	case pattern[0] == '\\':
		escape = 1
	}
	if literal, size := utf8.DecodeRune(pattern[escape:]); size > 0 && literal == c {
		return escape + size
	}
	return 0
}

// matchClass is matchElement for [abc], [a-c] or [!abc]. A leading ] is a member, and an unclosed class matches nothing.
func matchClass(c rune, pattern []byte) int {
	first := 1
	negated := len(pattern) > 1 && pattern[1] == '!'
	if negated {
		first++
	}
	found := false
	for p := first; p < len(pattern); {
		if pattern[p] == ']' && p > first {
			if found == negated {
				return 0
			}
			return p + 1
		}
		low, size := utf8.DecodeRune(pattern[p:])
		high := low
		if p += size; p+1 < len(pattern) && pattern[p] == '-' && pattern[p+1] != ']' {
			high, size = utf8.DecodeRune(pattern[p+1:])
			p += 1 + size
		}
		found = found || low <= c && c <= high
	}
	return 0
}
