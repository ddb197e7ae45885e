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
		followsValue := x.word(dot-1) == ")" || x.word(dot-1) == "]" || x.at(dot-1).Kind == sqllex.String
		return x.word(dot) == "." && isName(x.at(dot+1)) && x.word(dot+2) == "(" && followsValue
	}
	starts := map[int]int{} // of each chain, by the index of a link's closing bracket
	var links []Edit
	for dot := range x.tokens {
		if !isLink(dot) {
			continue
		}
		start := x.startOfSubject(dot-1, starts)
		starts[x.at(dot+2).closer] = start
		links = append(links, Edit{From: x.at(start).Start, To: x.at(start).Start, Text: x.at(dot+1).Text + "(", Newer: x.word(dot-1) == "]"})
		if x.word(dot+3) == ")" {
			x.replaceAll(dot, dot+2, " ")
		} else {
			x.replaceAll(dot, dot+2, ",")
		}
	}
	slices.Reverse(links) // The last call is the outermost.
	x.edits = append(x.edits, links...)
}

// startOfSubject returns the first token of the value that ends at an index. starts has those of the earlier links.
func (x *text) startOfSubject(end int, starts map[int]int) int {
	for x.word(end) == "]" {
		open := max(x.at(end).scope, 0)
		if x.word(open-1) == "array" {
			return open - 1
		} else if !x.endsOperand(open - 1) { // a list
			return open
		}
		end = open - 1
	}
	if start, known := starts[end]; known {
		return start
	}
	if x.word(end) == ")" {
		if start := x.startOfCall(end); start >= 0 {
			return start
		}
		return max(x.at(end).scope, 0)
	}
	for isName(x.at(end)) && x.word(end-1) == "." && isName(x.at(end-2)) {
		end -= 2
	}
	return end
}
