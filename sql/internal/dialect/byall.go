package dialect

import "slices"

// byAll rewrites
//
//	GROUP BY ALL    GROUP BY DEFAULT
//	ORDER BY ALL    ORDER BY DEFAULT
//
// The binder recognizes them by the word that the client wrote.
func byAll(x *text) {
	for i, t := range x.keywords() {
		if !x.are(i-1, "by", "all") {
			continue
		}
		// In GROUP BY ALL a, b the word is PostgreSQL's opposite of DISTINCT.
		next := x.word(i + 1)
		alone := slices.Contains(endsSelect, next) || next == "having" || next == "window" ||
			next == "qualify" && x.beginsCondition(i+2)
		if x.word(i-2) == "order" || x.word(i-2) == "group" && alone {
			x.replace(t, "DEFAULT")
		}
	}
}
