package queryhistory

import (
	"slices"
	"strings"
	"unicode/utf8"

	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/redact"
	"skein/internal/base/errtext"
)

// The placeholders for texts that are not stored.
const (
	hiddenStatement = "a statement that may hold a secret"
	hiddenError     = "the message may hold a secret"
)

// kindsWithKnownNames are the statement kinds in which the binder has resolved every name. In a failed statement of
// another kind, a secret may look like a name.
var kindsWithKnownNames = []string{"query", "insert", "update", "delete", "merge", "with", "ingest"}

// hideFailure removes the possible secrets that only a failed statement can contain, in its text or its error.
func hideFailure(s *coordinator.EndedStatement) {
	s.Error = errtext.BeforeCode(s.Error) // The detail can quote a whole row.
	if at := strings.IndexAny(s.Error, `"'`); at >= 0 && mayQuoteValue(s) {
		s.Error = s.Error[:at] + "..." // It quotes a stored value or a parameter.
	}
	if !redact.MayHoldSecret(s.Text) && !redact.MayHoldSecret(s.Prepared) && !redact.MayHoldSecret(s.Error) {
		return
	}
	s.Error = hiddenError
	if !slices.Contains(kindsWithKnownNames, s.Kind) {
		s.Text, s.Prepared = hiddenStatement, ""
	} else {
		s.Text = shapeOf(nil, s.Text).format(maxText)
	}
}

// hideSetting removes a SET whose value may be a secret. That value may be a bare word, which looks like a name.
func hideSetting(s *coordinator.EndedStatement) {
	if s.Kind == "set" && redact.MayHoldSecret(s.Text) {
		s.Text = hiddenStatement
	}
}

// classesWithOwnNames are the SQLSTATE classes whose messages quote only constraints, tables and limits that exist.
var classesWithOwnNames = []string{"23", "40", "53", "55", "57"}

// mayQuoteValue reports whether a statement's error may quote a stored value or a parameter. A
// parameter can also pass for a name, as in nextval($1).
func mayQuoteValue(s *coordinator.EndedStatement) bool {
	class := string(s.Code[:min(2, len(s.Code))])
	return class == "22" || !slices.Contains(classesWithOwnNames, class) && (strings.ContainsAny(s.Text, "$?") || hasArguments(s.Text))
}

// withoutSecrets returns a statement without its constants and comments, if it may hold a secret
// or the values of parameters.
func withoutSecrets(text string) string {
	if redact.MayHoldSecret(text) || hasArguments(text) {
		return shapeOf(nil, text).format(maxText)
	}
	return text
}

// clipWithoutSecrets cuts a long text. It is searched first, because the word that reveals a secret
// may be in the part that is cut off. A short text is searched when it is written.
func clipWithoutSecrets(text string) string {
	if len(text) <= maxText {
		return text
	}
	return Clip(withoutSecrets(text), maxText)
}

// Clip cuts a text to at most limit bytes, between characters, and marks the cut.
func Clip(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit] + "..."
}
