package dialect

import (
	"slices"

	"skein/internal/base/sqllex"
)

// chainedCall rewrites a call that follows another, a string or brackets. The binder reads x.f().
//
//	f(x).g(y).h()    h(g(f(x), y))
func chainedCall(x *text) {
	isLink := func(dot int) bool {
		return x.word(dot) == "." && isName(x.at(dot+1)) && x.word(dot+2) == "(" && (x.word(dot-1) == ")" || x.at(dot-1).Kind == sqllex.String)
	}
	starts := map[int]int{} // of each chain, by the index of a link's closing bracket
	var links []Edit
	for dot := range x.tokens {
		if !isLink(dot) {
			continue
		}
		start, known := starts[dot-1]
		if !known {
			if start = x.startOfCall(dot - 1); x.word(dot-1) != ")" {
				start = dot - 1
			} else if start < 0 {
				start = max(x.at(dot-1).scope, 0)
			}
		}
		starts[x.at(dot+2).closer] = start
		links = append(links, Edit{From: x.at(start).Start, To: x.at(start).Start, Text: x.at(dot+1).Text + "("})
		if x.word(dot+3) == ")" {
			x.replaceAll(dot, dot+2, " ")
		} else {
			x.replaceAll(dot, dot+2, ",")
		}
	}
	slices.Reverse(links) // The last call is the outermost.
	x.edits = append(x.edits, links...)
}
