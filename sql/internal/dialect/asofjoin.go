package dialect

import (
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

// AsOfMarker is the name of the table that stands for the word ASOF.
const AsOfMarker = "ASOF"

var joinKinds = strings.Fields("inner left right full")

// AsOfJoins returns the edits that rewrite
//
//	a ASOF LEFT JOIN b    a CROSS JOIN "ASOF" LEFT JOIN b
//
// They apply to every text, because the grammar may accept the word as an alias of a. Only the syntax tree shows which
// meaning applies, so the caller must replace each marker. placeholders has the sorted offsets of the question marks
// that are not operators.
func AsOfJoins(sql string, placeholders []int) []Edit {
	x := tokenize(sql)
	x.markPlaceholders(placeholders)
	for i, t := range x.keywords() {
		if x.beginsAsOfJoin(i) {
			x.replace(t, `CROSS JOIN "`+AsOfMarker+`"`)
		}
	}
	return x.edits
}

// beginsAsOfJoin reports whether a token is the word ASOF between a FROM entry and a join.
func (x *text) beginsAsOfJoin(i int) bool {
	if x.word(i) != "asof" {
		return false
	}
	next := i + 1
	if slices.Contains(joinKinds, x.word(next)) {
		if next++; x.word(next) == "outer" {
			next++
		}
	}
	return x.word(next) == "join" && x.followsEntry(i)
}

// markPlaceholders turns the operators that end in a placeholder into parameters.
func (x *text) markPlaceholders(placeholders []int) {
	for i, t := range x.tokens {
		if _, found := slices.BinarySearch(placeholders, t.End()-1); found && isOperator(t) {
			x.tokens[i].Kind = sqllex.Parameter
		}
	}
}
