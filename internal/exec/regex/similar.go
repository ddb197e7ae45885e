package regex

import (
	"strings"
	"unicode/utf8"

	"skein/sqlstate"
)

// FromSimilar translates a SIMILAR TO pattern to a regular expression. escape is one
// character, or empty for none. The part between two escaped double quotes becomes the
// only capturing group.
func FromSimilar(pattern, escape string) (string, error) {
	mark, n := utf8.DecodeRuneInString(escape)
	if n != len(escape) {
		return "", sqlstate.New(sqlstate.InvalidEscape, "invalid escape string %q", escape).
			WithHint("Escape string must be empty or one character.")
	}
	if n == 0 {
		mark = -1
	}
	separators := []string{"){1,1}?(", "){1,1}(?:"}
	var out strings.Builder
	out.WriteString("^(?:")
	escaped, bracketEnd := false, 0
	for i, c := range pattern {
		token := string(c)
		switch {
		case escaped && c == '"' && i >= bracketEnd:
			if len(separators) == 0 {
				return "", sqlstate.New(sqlstate.Code("2200C"), "a SIMILAR pattern may have at most two escaped double quotes")
			}
			token, separators = separators[0], separators[1:]
		case !escaped && c == mark:
			escaped = true
			continue
		case escaped, c == '\\':
			token = `\` + token
		case i < bracketEnd:
		case c == '[':
			bracketEnd = i + bracketLength(pattern[i:], mark)
		case c == '%':
			token = ".*"
		case c == '_':
			token = "."
		case c == '(':
			token = "(?:"
		case c == '.', c == '^', c == '$':
			token = `\` + token
		}
		out.WriteString(token)
		escaped = false
	}
	return out.String() + ")$", nil
}
