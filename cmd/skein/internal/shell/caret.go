package shell

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	prettytext "github.com/jedib0t/go-pretty/v6/text"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// position returns the 1-based character position of an error in its statement, or 0 if the error has none.
func position(err error) int {
	var e *sqlstate.Error
	if errors.As(err, &e) {
		return e.Position
	}
	return 0
}

// strayCharacter names the first invisible character or typographic quote outside the
// strings, quoted names and comments of a statement. Text pasted from a page often has one.
func strayCharacter(statement string) string {
	lexer := sqllex.New(statement)
	for t := lexer.Next(); t.Kind != sqllex.EOF; t = lexer.Next() {
		at := strings.IndexFunc(t.Text, func(c rune) bool {
			return unicode.In(c, unicode.Zs, unicode.Cf, unicode.Cc, unicode.Quotation_Mark)
		})
		if at >= 0 && t.Kind != sqllex.String && t.Kind != sqllex.QuotedName {
			c, _ := utf8.DecodeRuneInString(t.Text[at:])
			return fmt.Sprintf("Character %d is %U, which SQL takes for neither a space nor a quote.",
				utf8.RuneCountInString(statement[:t.Start+at])+1, c)
		}
	}
	return ""
}

// caretWidth bounds how much of a long line is shown around the caret.
const caretWidth = 72

// caret returns the line of a statement that contains a character position, with a caret below that character. It
// returns "" if the position is out of range.
func caret(statement string, position int) string {
	chars := []rune(statement)
	if position < 1 || position > len(chars)+1 {
		return ""
	}
	at := position - 1
	begin, number := 0, 1
	for i, c := range chars[:at] {
		if c == '\n' || c == '\r' && (i+1 == len(chars) || chars[i+1] != '\n') {
			begin, number = i+1, number+1
		}
	}
	end := at
	for end < len(chars) && chars[end] != '\n' && chars[end] != '\r' {
		end++
	}
	before, after := plain(chars[begin:at]), plain(chars[at:end])
	dots := ""
	if len(before) > caretWidth/2 {
		before, dots = before[len(before)-caretWidth/2:], "..."
	}
	tail := ""
	if len(after) > caretWidth/2 {
		after, tail = after[:caretWidth/2], "..."
	}
	lead := fmt.Sprintf("LINE %d: %s%s", number, dots, string(before))
	return lead + string(after) + tail + "\n" +
		strings.Repeat(" ", prettytext.StringWidthWithoutEscSequences(lead)) + "^"
}

// plain replaces tabs and other control characters, so that the caret lines up.
func plain(chars []rune) []rune {
	out := make([]rune, len(chars))
	for i, c := range chars {
		if c < ' ' {
			c = ' '
		}
		out[i] = c
	}
	return out
}
