package dialect

import (
	"slices"
	"strings"
)

// beforeTable are the tokens that an entry of FROM may follow.
var beforeTable = strings.Fields("from join lateral only , (")

// semiJoin rewrites SEMI and ANTI where the word can be no alias:
//
//	t a SEMI JOIN u    t a CROSS JOIN "SEMI" JOIN u
//
// The parser replaces the marker by the kind of the join.
func semiJoin(x *text) {
	aliases := map[int]bool{} // the indexes of the aliases that follow a table
	for i, t := range x.tokens {
		if slices.Contains(beforeTable, t.word) || t.word == "using" && (x.word(i+1) != "(" || x.startsQuery(i+2)) {
			aliases[x.endOfTable(i+1)] = true
		}
	}
	for i, t := range x.keywords() {
		if x.beginsSemiJoin(i) && !aliases[i] && x.endsOperand(i-1) && x.word(i-1) != "ordinality" {
			x.replace(t, semiMarker(t))
		}
	}
}

func semiMarker(t token) string { return `CROSS JOIN "` + strings.ToUpper(t.word) + `"` }

func (x *text) beginsSemiJoin(i int) bool {
	return x.are(i, "semi", "join") || x.are(i, "anti", "join")
}
