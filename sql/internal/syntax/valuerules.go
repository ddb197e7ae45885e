package syntax

import (
	"strings"

	"skein/internal/base/compat"
)

// Rules are what stored SQL records in a comment before its text. A text without the comment has the zero value.
type Rules struct {
	// Some operations on text, times, arrays and rows have two meanings. Skein's value rules give the results that Flight
	// clients have always had, and PostgreSQL's give those of PostgreSQL. A statement has the rules of its session.
	PostgresValues bool
	Dialect
}

const (
	commentOpen  = "/* skein: "
	commentClose = " */ "
	postgresWord = "value_rules=postgresql"
)

func (r Rules) comment() string {
	words := r.Words()
	if r.PostgresValues {
		words = append(words, postgresWord)
	}
	if words == nil {
		return ""
	}
	return commentOpen + strings.Join(words, " ") + commentClose
}

// WithRules returns SQL in the form in which it is stored under some rules.
func WithRules(text string, rules Rules) string {
	text, _ = CutRules(text)
	return rules.comment() + text
}

// CutRules reverses WithRules.
func CutRules(stored string) (text string, rules Rules) {
	words, found := strings.CutPrefix(stored, commentOpen)
	if !found {
		return stored, Rules{}
	}
	words, _, _ = strings.Cut(words, commentClose)
	for word := range strings.FieldsSeq(words) {
		rules.PostgresValues, rules.Dialect = rules.PostgresValues || word == postgresWord, rules.With(word)
	}
	if text, found = strings.CutPrefix(stored, rules.comment()); !found {
		return stored, Rules{}
	}
	return text, rules
}

// RulesOf returns the rules of a stored query, of a stored expression, or of the SELECT of one.
func RulesOf(stored string) Rules {
	_, rules := CutRules(strings.TrimPrefix(stored, "SELECT "))
	return rules
}

// FollowsPostgreSQL reports whether the text has PostgreSQL's value rules. Call it only where the answer changes the
// meaning, because each call makes a definition store its rules.
func (r *Reporter) FollowsPostgreSQL() bool {
	r.Notes.NeedsRules = true
	return r.PostgresValues
}

// Stored returns the stored form of SQL that has been bound with r. See also CheckStorable.
func Stored(r *Reporter, text string) string {
	return WithRules(text, Rules{r.PostgresValues && r.Notes.NeedsRules, r.Notes.Dialect})
}

// CheckStorable refuses a definition that needs a dialect, as long as release 0.4 may read it. That release would ignore the comment.
func CheckStorable(r *Reporter, needed Dialect) error {
	if needed == (Dialect{}) {
		return nil
	}
	return RequireGate(r, compat.AnalystSettings, -1, "a definition that depends on skein."+needed.Words()[0])
}
