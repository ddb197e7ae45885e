package dialect

import "slices"

// testClauses are the clauses in which NOT NULL cannot end the definition of a column.
var testClauses = []string{"select", "where", "having", "order"}

// notNull rewrites a test in the clauses of a query:
//
//	x NOT NULL    x IS NOT NULL
func notNull(x *text) {
	inQuery := make([]bool, len(x.tokens))
	for i, t := range x.tokens {
		inQuery[i] = slices.Contains(testClauses, t.clause) || t.clause == "" && x.opens(t.scope) && inQuery[t.scope]
		if inQuery[i] && x.are(i, "not", "null") && x.word(i-1) != "is" && x.endsOperand(i-1) {
			x.insert(t.Start, "IS ")
		}
	}
}
