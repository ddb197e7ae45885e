package client

import (
	"strings"

	"skein/internal/base/sqllex"
)

// NextStatement returns the first statement of a script without its semicolon,
// "" where it is only space and comments, what follows the semicolon, and
// whether there was one.
func NextStatement(script string) (statement, rest string, ended bool) {
	lexer := sqllex.New(script)
	var splitter sqllex.Splitter
	for empty := true; ; empty = false {
		if t := lexer.Next(); splitter.Ends(t) {
			if !empty {
				statement = strings.TrimSpace(script[:t.Start])
			}
			return statement, script[t.End():], t.Kind != sqllex.EOF
		}
	}
}

// SkipBlank returns what follows the space and comments that a script begins
// with.
func SkipBlank(script string) string {
	lexer := sqllex.New(script)
	return script[lexer.Next().Start:]
}
