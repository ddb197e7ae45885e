package dialect

import (
	"iter"

	"skein/internal/base/sqllex"
)

// filePath rewrites a string that stands in the place of a table:
//
//	FROM 'a.csv'    FROM read_files('a.csv')
func filePath(x *text) {
	for i := range x.tables() {
		if x.isPrefixAlias(i) {
			i += 2
		}
		if t := x.at(i); t.Kind == sqllex.String {
			x.replace(t, "read_files("+t.Text+")")
		}
	}
}

// tables yields the index of each token that stands in the place of a table.
func (x *text) tables() iter.Seq[int] {
	return func(yield func(int) bool) {
		inTables := map[int]bool{} // by scope: whether its FROM or USING lists tables, and not function arguments
		for i, t := range x.tokens {
			previous := x.word(i - 1)
			if inTables[t.scope] && !x.isLabel(i-1) && (x.begunClause(i-1) == "from" || previous == "join" || previous == "using" || previous == "," && t.clause == "from") && !yield(i) {
				return
			}
			switch {
			case x.isLabel(i):
			case x.begunClause(i) == "from":
				inTables[t.scope] = t.clause == "select" || t.clause == "set"
			case x.begunClause(i) != "":
				inTables[t.scope] = false
			case t.word == "into" && previous == "merge", t.word == "using" && t.clause == "from":
				inTables[t.scope] = true
			}
		}
	}
}
