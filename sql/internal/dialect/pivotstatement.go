package dialect

import (
	"slices"

	"skein/internal/base/sqllex"
)

// PivotStatementHint shows the forms of the statements PIVOT and UNPIVOT.
const PivotStatementHint = "Write PIVOT t ON k USING sum(x) GROUP BY g, or UNPIVOT t ON a, b INTO NAME k VALUE x."

// PivotVerbs has the usual spelling of each word that begins such a statement.
var PivotVerbs = map[string]string{"pivot": "pivot", "pivot_wider": "pivot", "unpivot": "unpivot", "pivot_longer": "unpivot"}

// pivotStatement rewrites
//
//	PIVOT t ON k IN (v) USING a GROUP BY g    SELECT * FROM (SELECT DEFAULT AS statement FROM t, (SELECT k IN (SELECT v)) "ON", (SELECT a) "USING" GROUP BY g)
//	UNPIVOT t ON a INTO NAME k VALUE v        SELECT * FROM (SELECT DEFAULT AS statement FROM t, (SELECT a) "ON", (SELECT k) "NAME", (SELECT v) "USING")
//
// The parser gives the subquery the tree of the clause with the same name.
func pivotStatement(x *text) {
	for i, t := range x.keywords() {
		verb := PivotVerbs[t.word]
		if verb == "" || !x.beginsQuery(i) || t.clause == "insert" && (x.word(i-1) == "into" || x.word(i-1) == "as") {
			continue
		}
		at := x.endOfPivotSource(i + 1)
		if at < 0 {
			continue
		}
		x.edits = append(x.edits, Edit{From: t.Start, To: t.End(), Text: "SELECT * FROM (SELECT DEFAULT AS statement FROM ", Hint: PivotStatementHint})
		if verb == "pivot" {
			at = x.pivotParts(at)
		} else {
			at = x.unpivotParts(at)
		}
		x.insertBefore(at, ")")
		if slices.Contains([]string{"where", "group", "having", "window", "into"}, x.word(at)) {
			x.edits = append(x.edits, Edit{From: x.at(at).Start, To: x.at(at).End(), Text: "]", Hint: PivotStatementHint}) // a syntax error
		}
	}
}

// endOfPivotSource returns the index of the ON, USING or GROUP BY that follows the FROM entry at an index.
// It returns -1 if there is none, and the word before the index is thus a name.
func (x *text) endOfPivotSource(i int) int {
	if t := x.at(i); !isAlias(t) && t.Kind != sqllex.String && t.word != "(" {
		return -1
	}
	for conditions := 0; ; i = x.skip(i) { // the number of join conditions that are still expected
		i = x.endOfValues(i)
		switch word := x.word(i); {
		case x.word(i-1) == ".":
		case x.are(i, "group", "by"):
			return i
		case x.endsList(i), word == ",", word == "references", word == "primary", word == "unique", x.are(i, "on", "null"):
			return -1
		case word == "join":
			conditions++
		case word == "cross", word == "natural":
			conditions--
		case word == "on", word == "using":
			if conditions--; conditions < 0 {
				return i
			}
		}
	}
}

// pivotParts rewrites what follows the source of PIVOT, and returns the index after it.
func (x *text) pivotParts(at int) int {
	if x.word(at) == "on" {
		first := at
		at = x.pivotPart(at, "ON", "using")
		for i := first; i < at; i = x.skip(i) {
			if x.are(i-1, "in", "(") && x.word(i-2) != "not" && (x.skip(i) == at || x.word(x.skip(i)) == ",") {
				x.pivotValues(i)
			}
		}
	}
	if x.word(at) == "using" {
		at = x.pivotPart(at, "USING", "")
	}
	if x.are(at, "group", "by") {
		at = x.endOfList(at + 2)
	}
	return at
}

// unpivotParts is pivotParts for UNPIVOT.
func (x *text) unpivotParts(at int) int {
	if x.word(at) != "on" {
		return at
	}
	first := at
	at = x.pivotPart(at, "ON", "")
	x.pivotEntries(first+1, at)
	if value := at + 3; x.are(at, "into", "name") && (x.word(value) == "value" || x.word(value) == "values") {
		x.replaceAll(at, at+1, ", (SELECT ")
		x.replace(x.at(at+2), asName(x.at(at+2)))
		x.replace(x.at(value), `) "NAME", (SELECT `)
		at = x.endOfList(value + 1)
		for _, t := range x.tokens[value+1 : min(at, len(x.tokens))] {
			if t.Kind == sqllex.String || t.word == "value" || t.word == "values" {
				x.replace(t, asName(t))
			}
		}
		x.insertBefore(at, `) "USING"`)
	}
	return at
}

// pivotPart turns the list after a keyword into a subquery, and returns the index after the list.
func (x *text) pivotPart(keyword int, alias, next string) int {
	end := keyword + 1
	for !x.endsList(end) && (x.word(end) != next || x.word(end-1) == ".") {
		end = x.skip(end)
	}
	if end == keyword+1 { // The grammar refuses the keyword.
		return end
	}
	t := x.at(keyword)
	x.edits = append(x.edits, Edit{From: t.Start, To: t.End(), Text: ", (SELECT ALL ", Hint: PivotStatementHint})
	x.insertBefore(end, `) "`+alias+`"`)
	return end
}
