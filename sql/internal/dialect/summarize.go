package dialect

import (
	"slices"

	"skein/internal/base/sqllex"
)

// summarize rewrites SUMMARIZE, and DESCRIBE as a subquery:
//
//	SUMMARIZE t        SELECT DEFAULT FROM t
//	SUMMARIZE query    SELECT DEFAULT FROM (query)
//
// The binder recognizes them by the word that the client wrote.
func summarize(x *text) {
	for i, t := range x.keywords() {
		if t.word != "summarize" && t.word != "describe" || !x.beginsQuery(i) || t.clause != "" && x.word(i-1) != ")" && !x.are(i-3, "insert", "into") {
			continue
		}
		end, first := i+1, i+1
		for !x.endsScope(end) {
			end = x.skip(end)
		}
		for x.word(first) == "(" {
			first++
		}
		// A name and one more word in brackets may also define a column.
		before := x.word(t.scope - 1)
		isQuery := !x.opens(t.scope) || slices.Contains([]string{"from", "join", "as", "copy", "materialized"}, before) || x.at(t.scope).clause == "from" && before == "," ||
			PivotVerbs[before] != "" || before == "summarize"
		switch next, table := x.at(i+1), x.endOfTable(i+1); {
		case !isQuery:
		case next.word == "table" && x.at(i+2).Kind == sqllex.String && i+3 == end:
			x.replace(t, "SELECT DEFAULT FROM ")
			x.replace(next, " ")
		case x.word(table) == "as" && (x.endOfAlias(table) == end || x.are(table, "as", "of", "system", "time")):
			x.replace(t, "SELECT DEFAULT FROM ")
		case x.startsQuery(first), PivotVerbs[next.word] != "" && x.endOfPivotSource(i+2) > 0:
			x.replace(t, "SELECT DEFAULT FROM (")
			x.insertBefore(end, ")")
		case (isAlias(next) || next.Kind == sqllex.String) && table == end:
			x.replace(t, "SELECT DEFAULT FROM ")
		}
	}
}
