package dialect

import (
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

var (
	// beforeOwnName are the unreserved keywords that a name may follow in a query.
	beforeOwnName = strings.Fields("update recursive over")
	// afterAlias are the unreserved keywords that may follow an alias.
	afterAlias = strings.Fields("qualify semi anti asof positional pivot unpivot set")
)

// glob rewrites
//
//	s [NOT] GLOB pattern    s [NOT] LIKE pattern
//
// The parser finds the operator by this edit and restores it in the tree, so no later rewrite may move it.
func glob(x *text) {
	inCondition := map[int]bool{} // by scope: whether its FROM has reached an ON
	for i, t := range x.keywords() {
		switch t.word {
		case "on", "join", ",":
			inCondition[t.scope] = t.word == "on"
		case "glob":
			first, operator := i, "LIKE"
			if x.word(i-1) == "not" {
				first, operator = i-1, "NOT LIKE"
			}
			inExpression := t.clause != "" || x.opens(t.scope) || inCondition[t.scope]
			followsValue := x.endsOperand(first-1) && !slices.Contains(beforeOwnName, x.word(first-1))
			isTableAlias := t.clause == "from" && !inCondition[t.scope] && x.word(i+1) == "("
			if inExpression && followsValue && !isTableAlias && x.beginsPattern(i+1) {
				x.replaceNewer(first, i, operator)
			}
		}
	}
}

// beginsPattern reports whether a token may be the first one of a text value.
func (x *text) beginsPattern(i int) bool {
	switch t := x.at(i); {
	case t.Kind == sqllex.String, t.Kind == sqllex.Parameter:
		return true
	case slices.Contains([]string{"(", "case", "cast", "null"}, t.word):
		return true
	case t.word == "left", t.word == "right":
		return x.word(i+1) == "("
	default:
		return isAlias(t) && !slices.Contains(afterAlias, t.word)
	}
}
