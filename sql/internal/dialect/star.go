package dialect

import (
	"strings"

	"skein/internal/base/sqllex"
)

// starModifiers rewrites
//
//	x.* EXCLUDE (a, b) REPLACE (e AS c) RENAME d AS f    x.*, (SELECT a, b), (SELECT e AS c), (SELECT d AS f)
//
// The binder recognizes the subqueries by the words that the client wrote.
func starModifiers(x *text) {
	for i := range x.tokens {
		if !x.isStar(i) {
			continue
		}
		at := i + 1
		for _, word := range []string{"exclude", "replace", "rename"} {
			if x.word(at) == word {
				at = x.starModifier(at)
			}
		}
	}
}

// starModifier rewrites the modifier at an index, and returns the index that follows it.
func (x *text) starModifier(i int) int {
	const opening = ", (SELECT ALL "
	end := i + 1
	switch {
	case x.are(end, "(", ")"):
		return i
	case x.word(end) == "(" && x.word(x.skip(end)) != "as":
		x.replaceAll(i, end, opening)
		return x.skip(end)
	case x.word(i) == "exclude":
		if !isAlias(x.at(end)) {
			return i
		}
		for end++; x.word(end) == "." && isName(x.at(end+1)); {
			end += 2
		}
	default:
		for x.word(end) != "as" && x.word(end) != "," && !x.endsList(end) && !x.isStar(end) {
			end = x.skip(end)
		}
		if x.word(end) != "as" || !isName(x.at(end+1)) {
			return i
		}
		end += 2
	}
	x.replace(x.at(i), opening)
	x.insertBefore(end, ")")
	return end
}

// qualifiedReplace rewrites
//
//	REPLACE (e AS t.a)    REPLACE (e AS "t.a")
func qualifiedReplace(x *text) {
	for i, t := range x.tokens {
		if t.word == "as" && x.are(t.scope-1, "replace", "(") && isName(x.at(i+1)) && x.word(i+2) == "." && isName(x.at(i+3)) {
			name := sqllex.SplitName(x.at(i+1).Text + "." + x.at(i+3).Text)
			x.replaceAll(i+1, i+3, sqllex.QuoteName(strings.Join(name, ".")))
		}
	}
}

// columnsOfStar rewrites
//
//	COLUMNS(* EXCLUDE a)    COLUMNS((SELECT * EXCLUDE a))
func columnsOfStar(x *text) {
	for i := range x.keywords() {
		list, star := x.at(i+1), i+2
		for isName(x.at(star)) && x.word(star+1) == "." {
			star += 2
		}
		if x.are(i, "columns", "(") && x.word(star) == "*" && star+1 < list.closer {
			x.insert(list.End(), "(SELECT ")
			x.insertBefore(list.closer, ")")
		}
	}
}
