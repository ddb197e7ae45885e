package redact

import (
	"cmp"
	"fmt"
	"strings"

	"skein/internal/base/sqllex"
)

const (
	// maxWholeText is the length of the longest statement that is searched for secrets.
	maxWholeText = 1 << 20
	// abridgedBytes bounds what Abridged keeps of a longer one.
	abridgedBytes = 900
)

// IsLong reports whether Abridged changes a text.
func IsLong(text string) bool { return len(text) > maxWholeText }

// Abridged returns the text under which a statement is listed, logged and recorded. Of a long one it keeps the first
// tokens, and adds the length. A word in the omitted part may show that a string is a secret, so all strings are masked.
// The result does not keep the long text in memory.
func Abridged(text string) string {
	if !IsLong(text) {
		return text
	}
	var out strings.Builder
	lexer, end := sqllex.New(text), 0
	rowEnd := 0 // A cut after a row gives statements with different numbers of rows the same fingerprint.
	for t, depth := lexer.Next(), 0; t.Kind != sqllex.EOF; t = lexer.Next() {
		shown := t.Text
		if t.Kind == sqllex.String {
			shown = "'" + mask + "'"
		}
		if out.Len()+len(shown) > abridgedBytes {
			return fmt.Sprintf("%s ... /* %d bytes */", out.String()[:cmp.Or(rowEnd, out.Len())], len(text))
		}
		if t.Start > end && out.Len() > 0 {
			out.WriteByte(' ')
		}
		out.WriteString(shown)
		end = t.End()
		switch t.Text {
		case "(":
			depth++
		case ")":
			if depth--; depth == 0 {
				rowEnd = out.Len()
			}
		}
	}
	return fmt.Sprintf("%s /* %d bytes */", out.String(), len(text))
}
