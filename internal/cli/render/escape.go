package render

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escape spells out the characters that would control a terminal or reorder its text, as
// in \r, \x1B and \u202E. Line feeds and tabs stay.
func Escape(s string) string {
	if !strings.ContainsFunc(s, isControl) && utf8.ValidString(s) {
		return s
	}
	var b strings.Builder
	for _, c := range s {
		switch {
		case !isControl(c):
			b.WriteRune(c)
		case c == '\r':
			b.WriteString(`\r`)
		case c < utf8.RuneSelf:
			fmt.Fprintf(&b, `\x%02X`, c)
		default:
			fmt.Fprintf(&b, `\u%04X`, c)
		}
	}
	return b.String()
}

// EscapeName is Escape for text that must stay on one line.
func EscapeName(s string) string { return lineEscaper.Replace(Escape(s)) }

var lineEscaper = strings.NewReplacer("\n", `\n`, "\t", `\t`)

func isControl(c rune) bool {
	if c <= unicode.MaxLatin1 {
		return unicode.IsControl(c) && c != '\n' && c != '\t'
	}
	return unicode.In(c, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}
