package dialect

import "strings"

// steppedSlice rewrites a slice with a step. An omitted bound, or the end -, is the edge of the list in the step's direction.
//
//	l[i:j:s]    list_slice(l, i, j, s)
func steppedSlice(x *text) {
	for open, t := range x.tokens {
		if t.word != "[" || x.word(t.closer) != "]" || !x.endsOperand(open-1) {
			continue
		}
		colons := x.sliceColons(open)
		if len(colons) != 2 {
			continue
		}
		step := "1"
		if colons[1]+1 < t.closer {
			step = x.source(colons[1]+1, t.closer)
		} else {
			x.insert(x.at(t.closer).Start, step)
		}
		edge := func(forward, backward string) string {
			return ", CASE WHEN (" + step + ") < 0 THEN " + backward + " ELSE " + forward + " END "
		}
		x.insert(x.at(x.startOfSubject(open-1, nil)).Start, "list_slice(")
		if colons[0] == open+1 {
			x.replace(t, edge("1", "-1"))
		} else {
			x.replace(t, ",")
		}
		if x.are(colons[0], ":", "-", ":") {
			x.replaceAll(colons[0], colons[0]+1, edge("-1", "1"))
		} else {
			x.replace(x.at(colons[0]), ",")
		}
		x.replace(x.at(colons[1]), ",")
		x.replace(x.at(t.closer), ")")
	}
}

// sliceColons returns the colons in some brackets that are not part of a cast.
func (x *text) sliceColons(open int) (colons []int) {
	for i := open + 1; i < x.at(open).closer; i = x.skip(i) {
		if x.are(i, ":", ":") {
			i++
		} else if x.word(i) == ":" {
			colons = append(colons, i)
		}
	}
	return colons
}

// source returns the tokens from one index up to another, without comments.
func (x *text) source(from, to int) string {
	var text strings.Builder
	for i := from; i < to; i++ {
		if i > from && x.at(i).Start > x.at(i-1).End() {
			text.WriteByte(' ')
		}
		text.WriteString(x.at(i).Text)
	}
	return text.String()
}
