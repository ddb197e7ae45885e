package dialect

import "skein/internal/base/sqllex"

// The names that stand for the short forms of MERGE.
const (
	MergeUsing      = "USING COLUMNS"
	MergeByName     = "BY NAME"
	MergeByPosition = "BY POSITION"
)

// shortMerge rewrites
//
//	USING (a, b) WHEN                      ON "USING COLUMNS"(a, b) WHEN
//	THEN UPDATE [SET * | BY POSITION]      THEN UPDATE SET "BY POSITION" = DEFAULT
//	THEN INSERT [* | BY POSITION]          THEN INSERT ("BY POSITION") VALUES (DEFAULT)
//
// and likewise BY NAME.
func shortMerge(x *text) {
	sources := map[int]bool{} // by scope: whether the USING of a MERGE has been seen
	merges := map[int]bool{}
	for i, t := range x.keywords() {
		switch {
		case x.are(i, "merge", "into"):
			merges[t.scope] = true
		case !merges[t.scope]:
		case t.word == "using" && !sources[t.scope]:
			sources[t.scope] = true
		case x.are(i, "using", "(") && x.word(x.skip(i+1)) == "when":
			x.replace(t, "ON "+sqllex.QuoteName(MergeUsing))
		case x.are(i-1, "then", "update"), x.are(i-1, "then", "insert"):
			x.shortAction(i)
		}
	}
}

// shortAction rewrites the UPDATE or INSERT at an index, if it lists no values.
func (x *text) shortAction(verb int) {
	last, order := verb, MergeByPosition
	switch {
	case x.are(verb+1, "by", "name"):
		last, order = verb+2, MergeByName
	case x.are(verb+1, "by", "position"):
		last = verb + 2
	}
	if x.are(last+1, "set", "*") {
		last += 2
	} else if x.word(last+1) == "*" {
		last++
	}
	if next := x.word(last + 1); next != "when" && next != "returning" && !x.endsScope(last+1) {
		return
	}
	if x.word(verb) == "update" {
		x.replaceAll(verb, last, "UPDATE SET "+sqllex.QuoteName(order)+" = DEFAULT")
	} else {
		x.replaceAll(verb, last, "INSERT ("+sqllex.QuoteName(order)+") VALUES (DEFAULT)")
	}
}
