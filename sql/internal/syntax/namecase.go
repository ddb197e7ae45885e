package syntax

import (
	"math"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/sqlstate"
)

// MatchColumn returns the spelling under which name occurs in columns. An unquoted
// name without an exact match finds the one spelling that differs only in case.
// Several such spellings are an error. If nothing matches, the result is name.
//
// location is the start of the name or of its qualifier, or -1 if unknown.
func (r *Reporter) MatchColumn(name string, location int32, columns []string) (string, error) {
	if r.Semantics.Has(semantics.PreserveNames) {
		return matchInAnyCase(r, name, location, columns)
	}
	if slices.Contains(columns, name) {
		return name, nil
	}
	found := name
	for _, c := range columns {
		switch {
		case c == found || !strings.EqualFold(c, name):
		case r.quoted(name, location):
			return name, nil
		case found != name:
			return "", matchesBoth(r, name, location, found, c)
		default:
			found = c
		}
	}
	return found, nil
}

// matchInAnyCase is MatchColumn under PreserveNames. Quotes make no difference. Among several spellings, the one that the
// statement has written is chosen.
func matchInAnyCase(r *Reporter, name string, location int32, columns []string) (string, error) {
	var found []string
	for _, c := range columns {
		if strings.EqualFold(c, name) && !slices.Contains(found, c) {
			found = append(found, c)
		}
	}
	switch len(found) {
	case 0:
		return name, nil
	case 1:
		if found[0] != name && r.quoted(name, location) {
			r.Notes.Needed |= semantics.PreserveNames
		}
		return found[0], nil
	}
	r.Notes.Needed |= semantics.PreserveNames
	written := r.stmt.Spellings(name, location)
	if written == nil { // It comes from a string or from another column.
		written = []string{name}
	}
	if len(written) > 1 || !slices.Contains(found, written[0]) {
		return "", matchesBoth(r, written[0], location, found[0], found[1])
	}
	return written[0], nil
}

func matchesBoth(r *Reporter, name string, location int32, one, other string) error {
	return r.ErrorAt(sqlstate.AmbiguousColumn, location, "the column name %q matches both %q and %q", name, one, other).
		WithHint("Write the exact name in double quotes.")
}

// SameName reports whether two columns count as having one name.
func SameName(r *Reporter, a, b string) bool {
	return a == b || r.Semantics.Has(semantics.PreserveNames) && strings.EqualFold(a, b) && r.Follows(semantics.PreserveNames)
}

// NewName returns the name of a new column that a statement writes like a reference, at a location.
func NewName(r *Reporter, name string, location int32) string {
	if r.Semantics.Has(semantics.PreserveNames) {
		if written := r.stmt.SpellingAt(name, location); written != "" && written != name && r.Follows(semantics.PreserveNames) {
			return written
		}
	}
	return name
}

// Written returns the last part of the dotted name at location as the statement spells it.
// It returns "" if that part is quoted, or the location is unknown.
func Written(r *Reporter, location int32, parts int) string {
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
