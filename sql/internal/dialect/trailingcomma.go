package dialect

import "skein/internal/base/sqllex"

// trailingComma rewrites
//
//	SELECT a, FROM    SELECT a FROM
//	(a, b,)           (a, b)
//
// Outside brackets it applies to the clauses of queries and of statements that change rows.
func trailingComma(x *text) {
	for i, t := range x.tokens {
		if t.word != "," || t.scope == i-1 || x.word(i-1) == "," || x.begunClause(i-1) != "" {
			continue
		}
		closes := x.opens(t.scope) && x.at(t.scope).closer == i+1
		qualifies := t.clause == "group" && x.word(i+1) == "qualify" && x.at(i+2).Kind == sqllex.Word && x.beginsCondition(i+2)
		if closes || qualifies || t.clause != "" && x.endsList(i+1) {
			x.replace(t, " ")
		}
	}
}
