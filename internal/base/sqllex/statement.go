package sqllex

import "strings"

// Splitter finds the ends of statements among tokens. The semicolons in the BEGIN ATOMIC body of a
// function end none. The zero value is at the start of a statement.
type Splitter struct {
	decided, function bool
	last              string
	open              int // BEGIN ATOMIC and the CASEs in it
}

// InFunction reports whether the statement so far is a CREATE FUNCTION or a CREATE PROCEDURE.
func (s *Splitter) InFunction() bool { return s.function }

// Ends takes the next token, and reports whether it ends a statement.
func (s *Splitter) Ends(t Token) bool {
	if t.Kind == EOF || t.Text == ";" && s.open == 0 {
		*s = Splitter{}
		return true
	}
	if s.decided && !s.function {
		return false
	}
	word := strings.ToLower(t.Text)
	switch {
	case !s.decided:
		s.function = s.last != "" && (word == "function" || word == "procedure")
		s.decided = word != "create" && word != "or" && word != "replace"
	case s.last == "." || s.last == "as": // a name
	case s.open == 0 && word == "atomic" && s.last == "begin", s.open > 0 && word == "case":
		s.open++
	case s.open > 0 && word == "end":
		s.open--
	}
	s.last = word
	return false
}
