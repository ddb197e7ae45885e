package dialect

import (
	"slices"
	"strings"
)

// BareKeyword is a word that PostgreSQL's grammar may read as an alias without AS, but that DuckDB reads as a keyword.
type BareKeyword struct {
	Word   string // in lower case
	Offset int
	// Edit makes the grammar read the keyword.
	Edit Edit
	// AfterAsOf says that the word follows a bare ASOF.
	AfterAsOf bool
}

// BareKeywords finds SEMI, ANTI and QUALIFY for these rewrites:
//
//	a SEMI JOIN b                                a CROSS JOIN "SEMI" JOIN b
//	SELECT f() OVER w AS x FROM t QUALIFY (x)    ... QUALIFY ((x))
//
// placeholders has the sorted offsets of the question marks that are no operators.
func BareKeywords(sql string, placeholders []int) (found []BareKeyword) {
	x := tokenize(sql)
	x.markPlaceholders(placeholders)
	named, windows := map[string]bool{}, false // so far in the statement
	for i, t := range x.keywords() {
		switch {
		case t.word == ";":
			clear(named)
			windows = false
		case t.word == "over":
			windows = true
		case t.clause == "select" && isName(t):
			named[asName(t)] = true
		case x.beginsSemiJoin(i) && x.followsEntry(i):
			found = append(found, BareKeyword{
				Word: t.word, Offset: t.Start, Edit: Edit{From: t.Start, To: t.End(), Text: semiMarker(t)},
				AfterAsOf: x.word(i-1) == "asof" && x.word(i-2) != "." && x.followsEntry(i-1),
			})
		case x.are(i, "qualify", "(") && x.word(i+3) == ")" && t.clause == "from" && windows && named[asName(x.at(i+2))] && x.followsEntry(i):
			column := x.at(i + 2)
			found = append(found, BareKeyword{
				Word: t.word, Offset: t.Start, Edit: Edit{From: column.Start, To: column.End(), Text: "(" + column.Text + ")"},
			})
		}
	}
	return found
}

// beforeEntryName are the reserved tokens after which a word is a name.
var beforeEntryName = strings.Fields(`( [ , : select distinct all returning as from join only lateral using on and or not like ilike to collate`)

// followsEntry reports whether the token before a word may be the last one of a FROM entry.
func (x *text) followsEntry(i int) bool {
	switch previous := x.at(i - 1); {
	case isOperator(previous), x.are(i-3, "at", "time", "zone"):
		return false
	case previous.word == "escape": // a table, or the keyword of LIKE
		return x.word(i-2) == "." || slices.Contains(beforeEntryName, x.word(i-2))
	default:
		return isName(previous) && x.word(i-2) == "." || !slices.Contains(beforeEntryName, previous.word)
	}
}
