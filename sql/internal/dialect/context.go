package dialect

import (
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

// setOperation is the clause between UNION, EXCEPT or INTERSECT and the next query.
const setOperation = "union"

// markClauses sets the clause of each token.
func (x *text) markClauses() {
	for i := 1; i < len(x.tokens); i++ {
		switch t, previous := &x.tokens[i], &x.tokens[i-1]; {
		case t.scope == i-1:
		case t.scope != previous.scope: // after a closing bracket
			t.clause = x.at(previous.scope).clause
		default:
			t.clause = x.begunClause(i - 1)
			if t.clause == "" {
				t.clause = previous.clause
			}
		}
	}
}

// begunClause returns the clause that a token begins, or "".
func (x *text) begunClause(i int) string {
	t := x.at(i)
	if t.Kind != sqllex.Word || x.isLabel(i) {
		return ""
	}
	begins := false
	switch t.word {
	case "union", "except", "intersect":
		return setOperation
	case "select", "where", "having", "window", "limit", "offset", "fetch", "returning":
		begins = true
	case "from":
		begins = !x.are(i-2, "is", "distinct") && !x.are(i-2, "not", "distinct")
	case "group", "order":
		begins = x.word(i+1) == "by"
	case "insert":
		begins = t.clause == "" && (x.word(i+1) == "into" || x.word(i+1) == "or" && x.word(i+3) == "into")
	case "values":
		begins = (t.clause == "" || t.clause == "insert" || t.clause == setOperation) && x.word(i-1) != "into"
	case "set":
		begins = t.clause == "" && x.word(i+2) == "=" || x.word(i-1) == "update"
	}
	if !begins {
		return ""
	}
	return t.word
}

// isLabel reports whether a word is at a position where any keyword counts as a name.
func (x *text) isLabel(i int) bool {
	return x.word(i-1) == "." || x.word(i-1) == "as" && x.at(i).clause != "" && x.word(i-2) != "as" && x.word(i-2) != "."
}

// endsScope reports whether a token is a closing bracket, or ends the statement.
func (x *text) endsScope(i int) bool {
	switch x.word(i) {
	case "", ";", ")", "]", "}":
		return true
	}
	return false
}

// endsList reports whether a token ends a select list, or another list that is a clause.
func (x *text) endsList(i int) bool {
	if x.endsScope(i) || x.begunClause(i) != "" {
		return true
	}
	if x.isLabel(i) {
		return false
	}
	switch next := x.word(i + 1); x.word(i) {
	case "into":
		return true
	case "for":
		return next != "("
	case "on":
		return next == "conflict"
	case "with":
		return next == "data" || next == "no"
	case "qualify":
		return x.beginsCondition(i+1) && (x.endsOperand(i-1) || x.isStar(i-1))
	}
	return false
}

// skip returns the index that follows a token, or the brackets that it opens.
func (x *text) skip(i int) int { return max(i, x.at(i).closer) + 1 }

// valueWords are the reserved words that end an operand.
var valueWords = strings.Fields(`current_catalog current_date current_role current_schema current_time current_timestamp
	current_user end false isnull localtime localtimestamp notnull null session_user true user`)

// endsOperand reports whether a token may be the last one of a value.
func (x *text) endsOperand(i int) bool {
	t := x.at(i)
	switch {
	case t.Kind == sqllex.EOF, t.Kind == sqllex.Operator:
		return false
	case t.word == ")":
		return !x.are(t.scope-2, "distinct", "on") && x.word(t.scope-1) != "operator"
	case t.Kind == sqllex.Punctuation:
		return t.word == "]" || t.word == "}"
	case t.Kind != sqllex.Word, x.isLabel(i):
		return true
	}
	switch previous := x.word(i - 1); t.word { // These keywords can be names too.
	case "by":
		return previous != "group" && previous != "order" && previous != "partition"
	case "zone":
		return !x.are(i-2, "at", "time")
	case "first", "next":
		return previous != "fetch"
	case "rows", "range", "groups":
		return x.word(t.scope-1) != "over" && x.at(t.scope).clause != "window" || previous == "by" || previous == ","
	case "between", "escape", "value", "passing", "return":
		if previous == "rows" || previous == "range" || previous == "groups" {
			return false
		}
		if previous == "not" {
			return !x.endsOperand(i - 2)
		}
		return !x.endsOperand(i - 1)
	}
	return isAlias(t) || slices.Contains(valueWords, t.word)
}

// isStar reports whether a token is a * that stands for columns.
func (x *text) isStar(i int) bool {
	t := x.at(i)
	if t.word != "*" || t.clause != "select" && t.clause != "returning" {
		return false
	}
	switch previous := x.at(i - 1); previous.word {
	case ",", ".":
		return true
	case "select", "returning", "distinct", "all", ")":
		return !x.endsOperand(i - 1)
	}
	return false
}

// maxNameBytes is the length of the longest name of a column or a field.
const maxNameBytes = 255

// asName returns the quoted name that a word or a plain string stands for. It returns the text of
// any other token.
func asName(t token) string {
	name := t.Text
	switch {
	case t.Kind == sqllex.Word:
		name = strings.Join(sqllex.SplitName(name), "")
	case strings.HasPrefix(name, "'") && strings.Count(name, "'")%2 == 0:
		name = strings.ReplaceAll(name[1:len(name)-1], "''", "'")
	default:
		return t.Text
	}
	if name == "" || len(name) > maxNameBytes {
		return t.Text
	}
	return sqllex.QuoteName(name)
}
