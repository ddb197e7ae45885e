package dialect

import (
	"fmt"
	"strings"
)

// bareValues rewrites VALUES in the place of a table. Its columns have DuckDB's names.
//
//	FROM VALUES (1, 2), (3, 4)    FROM (VALUES (1, 2), (3, 4)) valueslist(col0, col1)
//	FROM VALUES (1, 2) v(a)       FROM (VALUES (1, 2)) v(a, col1)
func bareValues(x *text) {
	unnamed := map[int]int{} // by scope
	for i := range x.tables() {
		end := x.endOfValues(i)
		if end == i {
			continue
		}
		x.insert(x.at(i).Start, "(")
		x.insert(x.at(end-1).End(), ")")
		width, next := x.entries(i+1), x.endOfAlias(end)
		last := x.at(next - 1)
		switch scope := x.at(i).scope; {
		case next == end, x.beginsSemiJoin(end):
			alias := " valueslist"
			unnamed[scope]++
			if unnamed[scope] > 1 {
				alias += fmt.Sprint("_", unnamed[scope])
			}
			x.insert(x.at(end-1).End(), alias+"("+valueNames(0, width)+")")
		case last.word != ")":
			x.insert(last.End(), "("+valueNames(0, width)+")")
		case x.entries(last.scope) < width:
			x.insert(last.Start, ", "+valueNames(x.entries(last.scope), width))
		}
	}
}

// endOfValues returns the index that follows VALUES and its rows. For any other token it returns i.
func (x *text) endOfValues(i int) int {
	if !x.are(i, "values", "(") || x.at(i+1).closer == 0 {
		return i
	}
	end := x.skip(i + 1)
	for x.are(end, ",", "(") && x.at(end+1).closer > 0 && !x.startsQuery(end+2) {
		end = x.skip(end + 1)
	}
	return end
}

// entries counts the entries of the list that opens at an index.
func (x *text) entries(open int) int {
	n := 1
	for i := open + 1; i < x.at(open).closer; i = x.skip(i) {
		if x.word(i) == "," {
			n++
		}
	}
	return n
}

func valueNames(from, to int) string {
	var names []string
	for i := from; i < to; i++ {
		names = append(names, fmt.Sprint("col", i))
	}
	return strings.Join(names, ", ")
}
