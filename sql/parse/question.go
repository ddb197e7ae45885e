package parse

import (
	"slices"
	"strconv"
	"strings"

	"skein/internal/sqllex"
	"skein/sqlstate"
)

// A lone `?` is a placeholder wherever the grammar accepts one. Elsewhere it is the jsonb
// operator.

// maxReparsedBytes bounds the text that is parsed again to find `?` operators.
const maxReparsedBytes = 4 * MaxTextBytes

// beforeString reports whether a string constant is next. No placeholder can precede one,
// so the usual `doc ? 'key'` needs no second parse.
func (s *scanner) beforeString() bool {
	ahead := s.lexer
	return ahead.Next().Kind == sqllex.String
}

// toOperator turns the placeholder at which the grammar failed into the operator, and
// renumbers the others. It reports false if there is none, or no operands surround it.
func (s *scanner) toOperator(at int) bool {
	i, found := slices.BinarySearch(s.placeholders, at)
	if !found {
		return false
	}
	ahead := sqllex.New(s.text[at+1:])
	if t := ahead.Next(); t.Kind == sqllex.EOF || t.Kind == sqllex.Punctuation && t.Text != "(" {
		return false
	}
	if strings.HasSuffix(strings.ToLower(strings.TrimSpace(s.text[:at])), " interval") {
		return false // INTERVAL ? DAY would parse as an operator between two columns
	}
	s.placeholders = slices.Delete(s.placeholders, i, i+1)
	s.edits = slices.DeleteFunc(s.edits, func(e edit) bool { return e.from == at && e.to == at+1 })
	for k, e := range s.edits {
		if n, found := slices.BinarySearch(s.placeholders, e.from); found && e.to == e.from+1 {
			s.edits[k].text = "$" + strconv.Itoa(n+1)
		}
	}
	return true
}

// checkPlaceholders fails if the placeholders are too many, or mixed with $n parameters.
func (s *scanner) checkPlaceholders() error {
	if s.numbered && len(s.placeholders) > 0 {
		return sqlstate.New(sqlstate.SyntaxError, "the statement mixes ? placeholders and $n parameters").
			At(characters(s.text, s.placeholders[0])).
			WithHint("Use one of the two.")
	}
	if len(s.placeholders) > MaxParams {
		return sqlstate.New(sqlstate.ProgramLimitExceeded,
			"the statement has %d parameters, the limit is %d", len(s.placeholders), MaxParams)
	}
	return nil
}
