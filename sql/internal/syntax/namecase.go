package syntax

import (
	"math"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// MatchColumn returns the spelling under which name occurs in columns. An unquoted
// name without an exact match finds the one spelling that differs only in case.
// Several such spellings are an error. If nothing matches, the result is name.
//
// location is the start of the name or of its qualifier, or -1 if unknown.
func (r *Reporter) MatchColumn(name string, location int32, columns []string) (string, error) {
	if slices.Contains(columns, name) {
		return name, nil
	}
	found := name
	for _, c := range columns {
		switch {
		case c == found || !strings.EqualFold(c, name):
		case r.quoted(name, location) && !r.PreservesNames():
			return name, nil
		case found != name:
			return "", r.ErrorAt(sqlstate.AmbiguousColumn, location, "the column name %q matches both %q and %q", name, found, c).
				WithHint("Write the exact name in double quotes.")
		default:
			found = c
		}
	}
	return found, nil
}

// Written returns the last part of the dotted name at location as the statement spells it.
// It returns "" if that part is quoted, or the location is unknown.
func (r *Reporter) Written(location int32, parts int) string {
	if location < 0 {
		return ""
	}
	lexer := sqllex.New(r.stmt.Source(location, math.MaxInt32))
	for range 2 * (parts - 1) {
		lexer.Next()
	}
	if t := lexer.Next(); t.Kind == sqllex.Word {
		return t.Text
	}
	return ""
}

// quoted reports whether name stands in double quotes in the dotted name at location.
// Without a location it searches the whole statement.
func (r *Reporter) quoted(name string, location int32) bool {
	text := r.stmt.Source(location, math.MaxInt32)
	inQuotes := sqllex.QuoteName(name)
	if location < 0 {
		return strings.Contains(text, inQuotes)
	}
	for lexer := sqllex.New(text); lexer.Next().Text != inQuotes; {
		if lexer.Next().Text != "." {
			return false
		}
	}
	return true
}
