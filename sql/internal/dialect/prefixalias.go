package dialect

import (
	"slices"

	"skein/internal/base/sqllex"
)

// prefixAlias rewrites
//
//	SELECT a: x + 1    SELECT x + 1 AS a
//	FROM a: t          FROM t AS a
func prefixAlias(x *text) {
	move := func(name, end int) {
		if end > name+2 {
			x.replaceAll(name, name+1, " ")
			x.insertBefore(end, "AS "+x.at(name).Text)
		}
	}
	for i, t := range x.tokens {
		begins := slices.Contains([]string{"select", "distinct", "all", "returning", ","}, x.word(i-1)) || x.word(i-1) == ")" && !x.endsOperand(i-1)
		if begins && (t.clause == "select" || t.clause == "returning") && x.isPrefixAlias(i) {
			end := i + 2
			for !x.endsList(end) && x.word(end) != "," {
				end = x.skip(end)
			}
			move(i, end)
		}
	}
	for i := range x.tables() {
		if x.isPrefixAlias(i) {
			move(i, x.endOfTable(i+2))
		}
	}
}

// isPrefixAlias reports whether a token is a name before a single colon.
func (x *text) isPrefixAlias(i int) bool {
	return isAlias(x.at(i)) && x.word(i+1) == ":" && x.word(i+2) != ":" && x.word(i+2) != "="
}

// endOfTable returns the index that follows the name, the call, the string or the brackets at an index.
func (x *text) endOfTable(i int) int {
	if x.at(i).Kind == sqllex.String {
		return i + 1
	}
	if isAlias(x.at(i)) {
		for i++; x.word(i) == "." && isName(x.at(i+1)); {
			i += 2
		}
	}
	if x.word(i) == "(" {
		return x.skip(i)
	}
	return i
}
