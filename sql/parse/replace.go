package parse

import (
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

// explainWords are the tokens that may precede the statement that EXPLAIN shows.
var explainWords = strings.Fields("explain ( ) , analyze analyse verbose costs timing summary format text json on off true false 0 1")

// persistenceWords are the tokens that may stand between CREATE and TABLE.
var persistenceWords = strings.Fields("local global temp temporary unlogged")

// hideOrReplace hides the OR REPLACE of a CREATE TABLE that starts here, because the
// grammar lacks it. It reports whether the statement has these words.
func (s *scanner) hideOrReplace() bool {
	ahead := s.lexer
	var last sqllex.Token
	next := func(want string, skipped ...string) bool {
		for last = ahead.Next(); slices.Contains(skipped, strings.ToLower(last.Text)); {
			last = ahead.Next()
		}
		return strings.EqualFold(last.Text, want)
	}
	if !next("create", explainWords...) || !next("or") {
		return false
	}
	from := last.Start
	if !next("replace") {
		return false
	}
	to := last.End()
	if !next("table", persistenceWords...) {
		return false
	}
	s.edits = append(s.edits, edit{from: from, to: to, text: " "})
	return true
}
