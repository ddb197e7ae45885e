package dialect

import "skein/internal/base/sqllex"

// PivotHint shows the forms of PIVOT and UNPIVOT.
const PivotHint = "Write FROM t PIVOT (sum(x) FOR k IN ('a', 'b')), or FROM t UNPIVOT (x FOR k IN (a, b))."

// pivot rewrites
//
//	t PIVOT (a FOR k IN (v) l IN (w) GROUP BY g)    t CROSS JOIN (SELECT DEFAULT, a WHERE k IN (SELECT v) AND l IN (SELECT w) GROUP BY g)
//	t UNPIVOT INCLUDE NULLS (a FOR k IN (v))        t CROSS JOIN (SELECT DEFAULT AS nulls, a WHERE k IN (SELECT v))
//
// The parser makes t the FROM of the subquery.
func pivot(x *text) {
	for i, t := range x.keywords() {
		if t.word != "pivot" && t.word != "unpivot" {
			continue
		}
		open, opening := i+1, "CROSS JOIN (SELECT DEFAULT"
		if t.word == "unpivot" && x.are(open, "include", "nulls") {
			open, opening = open+2, opening+" AS nulls"
		} else if t.word == "unpivot" && x.are(open, "exclude", "nulls") {
			open += 2
		}
		if x.word(open) != "(" {
			continue
		}
		at := open + 1
		for !x.endsScope(at) && (x.word(at) != "for" || x.isLabel(at) || x.word(at-1) == "collation") {
			at = x.skip(at)
		}
		if x.word(at) != "for" || x.at(at).clause != "" {
			continue
		}
		x.edits = append(x.edits, Edit{From: t.Start, To: x.at(open).End(), Text: opening + ",", Hint: PivotHint})
		if x.word(at-1) == "," {
			x.replace(x.at(at-1), " ")
		}
		x.replace(x.at(at), "WHERE")
		for ; !x.endsScope(at) && !x.are(at, "group", "by"); at = x.skip(at) {
			if x.are(at-1, "in", "(") {
				x.pivotValues(at)
				if next := x.skip(at); x.at(at).closer > 0 && !x.endsList(next) {
					x.insertBefore(next, "AND")
				}
			}
		}
	}
}

// pivotValues rewrites the list that opens at an index. A query in its place becomes its only entry.
func (x *text) pivotValues(open int) {
	list := x.at(open)
	if x.startsQuery(open+1) && list.closer > 0 {
		x.insert(list.End(), "SELECT ALL (")
		x.insertBefore(list.closer, ")")
		return
	}
	x.insert(list.End(), "SELECT ALL ")
	x.pivotEntries(open+1, list.closer)
}

// pivotEntries rewrites the entries between two indexes. COLUMNS(* ...) stands for that star.
func (x *text) pivotEntries(from, to int) {
	for i := from; i < to; i = x.skip(i) {
		t, list := x.at(i), x.at(i+1)
		alone := (i == from || x.word(i-1) == ",") && (list.closer+1 == to || x.word(list.closer+1) == ",")
		if t.Kind == sqllex.String && x.word(i-1) == "as" {
			x.replace(t, asName(t))
		} else if x.are(i, "columns", "(", "*") && list.closer > 0 && alone {
			x.replaceAll(i, i+1, " ")
			x.replace(x.at(list.closer), " ")
		}
	}
}
