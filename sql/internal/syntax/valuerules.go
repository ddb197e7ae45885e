package syntax

import "strings"

// Some operations on text, times, arrays and rows have two meanings. Skein's value rules give the results that Flight
// clients have always had, and PostgreSQL's give those of PostgreSQL. A statement has the rules of its session.
// Stored SQL has Skein's, unless it begins with this comment.
const postgresComment = "/* skein: value_rules=postgresql */ "

// WithValueRules returns SQL in the form in which it is stored under Skein's or PostgreSQL's value rules.
func WithValueRules(text string, postgres bool) string {
	if text, _ = CutValueRules(text); postgres {
		return postgresComment + text
	}
	return text
}

// CutValueRules reverses WithValueRules.
func CutValueRules(stored string) (text string, postgres bool) {
	return strings.CutPrefix(stored, postgresComment)
}

// storedUnderPostgres reports whether a stored query, or the SELECT of a stored expression, has PostgreSQL's value rules.
func storedUnderPostgres(query string) bool {
	_, postgres := CutValueRules(strings.TrimPrefix(query, "SELECT "))
	return postgres
}

// FollowsPostgreSQL reports whether the text has PostgreSQL's value rules. Call it only where the answer changes the
// meaning, because each call makes a definition store its rules.
func (r *Reporter) FollowsPostgreSQL() bool {
	r.Notes.NeedsRules = true
	return r.PostgresValues
}

// Stored returns the stored form of SQL that has been bound with this Reporter.
func (r *Reporter) Stored(text string) string {
	return WithValueRules(text, r.PostgresValues && r.Notes.NeedsRules)
}
