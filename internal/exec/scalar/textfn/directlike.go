package textfn

import "unicode/utf8"

// This file matches a LIKE pattern without compiling it, which pays if each row has its own.

// directBytes bounds the text and the pattern, because a match may take time in proportion to their product.
const directBytes = 64

// suitsDirectLike reports whether both are short, and the pattern cannot end in the middle of an escape.
func suitsDirectLike(text, pattern []byte) bool {
	return len(text) <= directBytes && len(pattern) <= directBytes && (len(pattern) == 0 || pattern[len(pattern)-1] != '\\')
}

// directLike matches UTF-8 text, with the backslash as the escape character. After a mismatch, the last % takes one more character.
func directLike(text, pattern []byte) bool {
	next := func(t int) int {
		for t++; t < len(text) && !utf8.RuneStart(text[t]); {
			t++
		}
		return t
	}
	t, p, retryText, retryPattern := 0, 0, 0, -1
	for t < len(text) {
		if p < len(pattern) {
			switch pattern[p] {
			case '%':
				if p++; p == len(pattern) {
					return true
				}
				retryText, retryPattern = t, p
				continue
			case '_':
				t, p = next(t), p+1
				continue
			case '\\':
				p++
			}
			if pattern[p] == text[t] {
				t, p = t+1, p+1
				continue
			}
		}
		if retryPattern < 0 {
			return false
		}
		retryText = next(retryText)
		t, p = retryText, retryPattern
	}
	for p < len(pattern) && pattern[p] == '%' {
		p++
	}
	return p == len(pattern)
}
