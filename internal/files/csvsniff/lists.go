package csvsniff

import (
	"slices"
	"strings"
	"unicode"

	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
)

// A list has one value in each row, as title lines do. If its last rows have remarks beside them, the first such row
// looks like a header below titles. This file distinguishes the two cases.

// Start is the first row of a table in a sheet.
type Start struct {
	Line   int64
	Header bool
	Bold   bool // the row is bold, and the next one is not
}

// ListAbove returns a line with one value above a table that may be a row of it, or 0. text has
// the rows of a sheet as CSV. continues says that the table is evidently the end of a list whose
// header is the first row.
func ListAbove(text []byte, given Given, start Start) (line int64, continues bool) {
	r := &reading{dialect: textrows.Dialect{Delimiter: ",", Quote: '"'}, header: start.Header}
	s := &sniffer{Given: given, sample: text, whole: true}
	r.parse(s)
	r.start = slices.IndexFunc(r.rows, func(o row) bool { return o.line >= start.Line })
	if r.start <= 0 {
		return 0, false
	}
	r.table = newTable(r.rows)
	t := &titles{reading: r, sniffer: s, bold: start.Bold}
	line = t.firstListed()
	first, own := &r.rows[0], &r.rows[r.start]
	return line, line > 0 && t.evidence() == 0 && first.filled == 1 && s.namesColumn(first.value()) && !r.rows[1].afterBlank &&
		own.families[first.used-1] != textcol.Missing && !t.namedByHeader(first.used-1)
}

// titles judges the rows above the table of a reading.
type titles struct {
	*reading
	sniffer *sniffer
	bold    bool
}

// longList is the number of similar rows that count as data, however evident the header below them is.
const longList = 3

// firstListed returns the line of a row with one value that may be data, or 0.
func (t *titles) firstListed() int64 {
	signs := t.evidence()
	if signs > 0 && t.isTitleBlock() {
		return 0
	}
	evidence, single := signs > 0, t.table.columns == 1
	apart, alike, run := t.rows[t.start].afterBlank, 0, 0
	for i := range t.rows[:t.start] {
		o := &t.rows[i]
		if o.filled != 1 || o.isCaption() {
			run = 0
			continue
		}
		field, follows := o.used-1, i > 0 && t.rows[i-1].filled == 1 && t.rows[i-1].used == o.used && !t.rows[i-1].isCaption()
		if run++; !follows || !writtenAlike(&t.rows[i-1], o) {
			run = 1
		}
		like := t.likeValues(o)
		// If there is evidence for the header, a row counts only if the header could be the list's next value.
		if own := t.rows[t.start].fields; like && i > 0 && (!evidence || single || field < len(own) && words(own[field]) == words(o.value())) {
			alike++
		}
		switch typed := o.families[field] > textcol.Text; {
		case run >= longList && i >= longList, run > 1 && typed:
			return o.line
		case follows && !o.afterBlank && t.sniffer.namesColumn(t.rows[i-1].value()) && (like || words(o.value()) <= 3):
			return o.line
		case !t.hasValues(field):
		case !t.header: // Without a header, a row is a title only if it cannot belong to the table.
			if like && (!apart || i > 0 || typed) {
				return o.line
			}
		case t.bold, signs > 1, t.namedByHeader(field) && (!single || t.table.family(t.start, field) > textcol.Text):
		case !evidence && !apart && !o.isHeadline(), alike > 0 && (!apart || !evidence || single), alike > 1:
			return o.line
		}
	}
	return 0
}

// isTitleBlock reports whether the rows above the table are a few phrases that stand apart from it, and none names a list.
func (t *titles) isTitleBlock() bool {
	const mostTitles = 6
	if !t.rows[t.start].afterBlank || t.start > mostTitles || t.table.columns == 1 {
		return false
	}
	return !slices.ContainsFunc(t.rows[:t.start], func(o row) bool {
		if o.filled != 1 || hasDetailWord(o.value()) {
			return false
		}
		return words(o.value()) == 1 || t.sniffer.namesColumn(o.value())
	})
}

// evidence counts the signs, other than its place, that the first row of the table is its header.
func (t *titles) evidence() int {
	own := &t.rows[t.start]
	if !t.header {
		return 0
	}
	signs, _ := t.table.votes(t.start)
	signs += countFunc(own.fields, func(name string) bool { return t.sniffer.namesColumn(strings.TrimSpace(name)) })
	if t.bold || slices.Max(own.families) > textcol.Text { // A number counts as a name only under special rules.
		signs++
	}
	return signs
}

// namedByHeader reports whether the header's field is evidently no value of its column.
func (t *titles) namedByHeader(field int) bool {
	own := &t.rows[t.start]
	if !t.header || field >= len(own.fields) {
		return false
	}
	name := strings.TrimSpace(own.fields[field])
	return t.sniffer.namesColumn(name) || own.families[field] == textcol.Text && t.table.family(t.start, field) > textcol.Text ||
		startsWith(name, unicode.IsLower) && t.table.allBelow(t.start, field, func(v string) bool { return startsWith(v, unicode.IsUpper) })
}

func (s *sniffer) namesColumn(name string) bool { return IsCommonName(name) || s.isColumn(name) }

// hasValues reports whether a field is a column of the table.
func (t *titles) hasValues(field int) bool {
	return t.table.anyBelow(t.start-1, field, func(string) bool { return true })
}

// likeValues reports whether the only value of a row is written like one in its column.
func (t *titles) likeValues(o *row) bool {
	field, own := o.used-1, o.value()
	for value, family := range t.table.below(t.start-1, field) {
		switch {
		case family != o.families[field]:
		case family != textcol.Text:
			return true
		case hasDigit(value) == hasDigit(own) && words(own) <= words(value)+1 && !hasDetailWord(own):
			return true
		}
	}
	return false
}

// writtenAlike reports whether the only values of two rows are of one kind, or short texts of the same length.
func writtenAlike(a, b *row) bool {
	x, y := a.value(), b.value()
	if family := a.families[a.used-1]; family != textcol.Text || b.families[b.used-1] != textcol.Text {
		return family == b.families[b.used-1]
	}
	return words(x) == words(y) && words(x) <= 3 && hasDigit(x) == hasDigit(y) && !hasDetailWord(x) && !hasDetailWord(y)
}

// value returns the last value of a row that has one.
func (r *row) value() string { return strings.TrimSpace(r.fields[r.used-1]) }

// isCaption reports whether the only value of a row is a comment, or has a label as in "Unit: kg".
func (r *row) isCaption() bool {
	text := r.value()
	return text == "#" || strings.HasPrefix(text, "# ") || strings.HasPrefix(text, "##") || strings.HasSuffix(text, ":") || strings.Contains(text, ": ")
}

// isHeadline reports whether the only value of a row is unlike the name of a column.
func (r *row) isHeadline() bool {
	text := r.value()
	return words(text) > 2 || hasDigit(text) || r.isComment() || words(text) > 1 && hasDetailWord(text)
}

func words(text string) int { return len(strings.Fields(text)) }

func hasDetailWord(text string) bool {
	return slices.ContainsFunc(strings.Fields(strings.ToLower(text)), func(word string) bool { return detailWords[word] })
}
