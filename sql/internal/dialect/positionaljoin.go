package dialect

// PositionalMarker is the name of the table that stands for the word POSITIONAL.
const PositionalMarker = "POSITIONAL"

// positionalJoin rewrites
//
//	a POSITIONAL JOIN b    a CROSS JOIN "POSITIONAL" CROSS JOIN b
//
// If the join has a condition, the word is an alias of a. The parser replaces the marker by the kind of the join.
func positionalJoin(x *text) {
	for i := range x.keywords() {
		if x.are(i, "positional", "join") && x.followsEntry(i) && !x.hasCondition(i+1) {
			x.replaceNewer(i, i, `CROSS JOIN "`+PositionalMarker+`" CROSS`)
		}
	}
}

// maxJoinTokens bounds the search of hasCondition, so that many joins take linear time.
const maxJoinTokens = 1000

// hasCondition reports whether ON or USING belongs to a JOIN, also after nested joins as in a JOIN b JOIN c ON p ON q.
func (x *text) hasCondition(join int) bool {
	waiting := 1  // the joins that still lack their conditions
	bare := false // the next JOIN takes none
	for i, steps := join+1, 0; steps < maxJoinTokens && !x.endsEntry(i); i, steps = x.skip(i), steps+1 {
		switch word := x.word(i); {
		case x.word(i-1) == ".":
		case word == "cross", word == "natural":
			bare = true
		case word == "join" && bare:
			bare = false
		case word == "join":
			waiting++
		case word == "on", word == "using" && x.word(i+1) == "(":
			if waiting--; waiting == 0 {
				return true
			}
		}
	}
	return false
}

// endsEntry reports whether a token follows an entry of FROM. The other ends of a list may stand in one, as in WITH ORDINALITY.
func (x *text) endsEntry(i int) bool {
	isRowsFrom := x.are(i-1, "rows", "from")
	return x.word(i) == "," || x.endsScope(i) || x.begunClause(i) != "" && !isRowsFrom || x.are(i, "on", "conflict")
}
