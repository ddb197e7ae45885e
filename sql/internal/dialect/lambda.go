package dialect

import (
	"strings"

	"skein/internal/base/sqllex"
)

// The functions that stand for a lambda and for a list comprehension.
const (
	Lambda        = "lambda"
	Comprehension = "list_comprehension"
)

// maxLambdaParameters is the number that list_reduce takes.
const maxLambdaParameters = 3

// lambda rewrites
//
//	f(l, lambda x, i: e)    f(l, lambda('x', 'i', e))
func lambda(x *text) {
	for i, t := range x.tokens {
		if t.word != "lambda" || t.clause != "" || x.word(t.scope) != "(" {
			continue
		}
		last := i + 1
		for last < i+2*maxLambdaParameters-1 && x.word(last+1) == "," {
			last += 2
		}
		if !isAlias(x.at(i+1)) || !x.isPrefixAlias(last) {
			continue
		}
		opening := Lambda + "("
		for at := i + 1; at <= last; at += 2 {
			opening += nameAsString(x.at(at)) + ", "
		}
		end := last + 2
		for !x.endsScope(end) && x.word(end) != "," {
			end = x.skip(end)
		}
		x.replaceAll(i, last+1, opening)
		x.edits[len(x.edits)-1].Newest = last == i+2*maxLambdaParameters-1
		x.insertBefore(end, ")")
	}
}

// comprehension rewrites
//
//	[e FOR x IN l IF c]    list_comprehension(e, 'x', l, c)
func comprehension(x *text) {
	seen := map[int]bool{} // whether each bracket is a comprehension, once that is known
	for i, t := range x.keywords() {
		open := x.at(t.scope)
		switch {
		case open.word != "[" || x.word(open.closer) != "]":
		case t.word == "," && !seen[t.scope]:
			seen[t.scope] = false // A list of several elements is no comprehension.
		case t.word == ",":
			x.replace(t, "]") // a syntax error
		case t.word == "if" && seen[t.scope] && x.endsOperand(i-1):
			x.replace(t, ",")
		case t.word == "for" && isAlias(x.at(i+1)) && x.word(i+2) == "in":
			if _, decided := seen[t.scope]; !decided {
				seen[t.scope] = true
				x.replace(open, Comprehension+"(")
				x.replaceAll(i, i+2, ", "+nameAsString(x.at(i+1))+",")
				x.replace(x.at(open.closer), ")")
			}
		}
	}
}

func nameAsString(t token) string {
	return sqllex.QuoteString(strings.Join(sqllex.SplitName(t.Text), ""))
}
