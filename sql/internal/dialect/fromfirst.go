package dialect

import "slices"

// fromFirst rewrites
//
//	FROM t             SELECT * FROM t
//	FROM t SELECT a    SELECT DEFAULT FROM t, (SELECT a)
//
// The parser moves the select list to its place in the tree.
func fromFirst(x *text) {
	for i, t := range x.keywords() {
		if t.word != "from" || !x.beginsQuery(i) {
			continue
		}
		list := x.endOfList(i + 1)
		if x.word(list) != "select" {
			x.insert(t.Start, "SELECT * ")
			continue
		}
		x.insert(t.Start, "SELECT DEFAULT ")
		x.insert(x.at(list).Start, ", (")
		x.insertBefore(x.endOfList(list+1), ")")
	}
}

// endOfList returns the index of the token that ends the list around an index.
func (x *text) endOfList(i int) int {
	for !x.endsList(i) {
		i = x.skip(i)
	}
	return i
}

// startsQuery reports whether a token is a reserved word with which a query begins, or VALUES with a row.
func (x *text) startsQuery(i int) bool {
	return slices.Contains([]string{"select", "from", "with", "table"}, x.word(i)) || x.are(i, "values", "(")
}

// beginsQuery reports whether the word at an index stands where a query may begin.
func (x *text) beginsQuery(i int) bool {
	t, previous := x.at(i), x.at(i-1)
	switch {
	case t.clause != "":
		return t.clause == "insert" || t.clause == setOperation
	case t.scope == i-1:
		return !x.are(i-2, "trim", "(")
	case x.word(i-2) == ".":
		return false
	}
	explains := x.word(t.scope+1) == "explain" && !x.opens(t.scope)
	switch previous.word {
	case "as":
		return true
	case "for":
		return x.word(t.scope+1) == "declare" && !x.opens(t.scope)
	case "atomic":
		return x.word(i-2) == "begin"
	case "explain", "analyze", "analyse", "verbose":
		return explains
	case ")": // of a WITH query, or of the options of EXPLAIN
		before := x.word(previous.scope - 1)
		return before == "as" || before == "materialized" || before == "explain" && explains
	}
	return false
}
