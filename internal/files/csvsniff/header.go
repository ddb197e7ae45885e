package csvsniff

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"skein/internal/files/textcol"
)

// verdict is what the first row of a table is.
type verdict uint8

const (
	isData       verdict = iota
	unclear              // there is evidence for both, so the user must decide
	likelyHeader         // nothing shows that it is data
	isHeader
)

var (
	placeholder = regexp.MustCompile(`^\s*(-+|\?+|\.+)\s*$`)
	notANumber  = regexp.MustCompile(`(?i)^\s*(nan|[-+]?infinity|-inf)\s*$`)
	// noValue matches words that stand in for a value, but may also name a column.
	noValue = regexp.MustCompile(`(?i)^\s*(unknown|missing|tbd|inf|n\.[ad]\.?)\s*$`)
	year    = regexp.MustCompile(`^\s*(19|20)\d\d\s*$`)
)

// votes compares row i with the rows below. A field votes for a header if it differs from its column's type, and else
// for data.
func (t *table) votes(i int) (header, data int) {
	r := &t.rows[i]
	for field, own := range r.families {
		counts, values := t.census(i, field)
		switch text, typed := r.fields[field], t.family(i, field); {
		case own == textcol.Missing, notANumber.MatchString(text), noValue.MatchString(text):
		case neverName.MatchString(text), placeholder.MatchString(text), own != textcol.Text && (values == 0 || typed == own):
			data++
		case typed > textcol.Text:
			header++
		case own == textcol.Text && counts[textcol.Number]+counts[textcol.Datetime] > 0 && counts[textcol.Text]*2 == values:
			header++
		}
	}
	return header, data
}

// judge decides whether row i is the header.
func (t *table) judge(i int) verdict {
	header, data := t.votes(i)
	switch v, counted := t.judgeCounted(i); {
	case counted:
		return v
	case data > 0:
		return t.judgeNumbers(i, header)
	case header > 0:
		return isHeader
	}
	return t.judgeText(i)
}

// hasFamilies reports whether a row has a number or a date where one is declared, and no other value there. A year does
// not count, because it may name a column.
func (r *row) hasFamilies(declared []textcol.Family) (found bool) {
	for field := range min(len(declared), len(r.fields)) {
		switch own := r.families[field]; {
		case declared[field] == textcol.Text, own == textcol.Missing:
		case own != declared[field]:
			return false
		case !year.MatchString(r.fields[field]):
			found = true
		}
	}
	return found
}

// judgeCounted judges a row such as ,0,1,2, which pandas writes for columns without names.
func (t *table) judgeCounted(i int) (_ verdict, counted bool) {
	names, first := t.rows[i].fields, 0
	if names[0] == "" {
		first = 1
	}
	if len(names) < 2 || i+1 == len(t.rows) {
		return 0, false
	}
	text, fractions := false, false
	for field := first; field < len(names); field++ {
		if names[field] != strconv.Itoa(field-first) {
			return 0, false
		}
		text = text || t.family(i, field) > textcol.Missing && t.family(i, field) != textcol.Number
		fractions = fractions || t.allBelow(i, field, hasFraction)
	}
	switch {
	case text, first == 1 && (t.countsFrom(i, 0) || fractions):
		return likelyHeader, true
	case len(names) > 2 && (first == 1 || fractions):
		return unclear, true
	}
	return 0, false
}

func hasFraction(number string) bool { return strings.ContainsAny(number, ".,") }

// judgeNumbers judges a row with fields that look like data. It may still be a header whose
// numbers are years, as in country,2023,2024, or ascend, as in id,1,2,3.
func (t *table) judgeNumbers(i, header int) verdict {
	r := &t.rows[i]
	var numbers []int
	years, fractions := i+1 < len(t.rows), true
	for field, text := range r.fields {
		if r.families[field] == textcol.Missing || r.families[field] == textcol.Text && !neverName.MatchString(text) {
			continue
		}
		n, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil {
			return isData
		}
		numbers = append(numbers, n)
		years = years && year.MatchString(text) && (field >= len(t.rows[i+1].fields) || !year.MatchString(t.rows[i+1].fields[field]))
		fractions = fractions && t.anyBelow(i, field, hasFraction)
	}
	if len(numbers) == 0 {
		return isData
	}
	up, down, consecutive := true, true, len(numbers) > 1
	for k, n := range numbers[1:] {
		step := n - numbers[k]
		up, down, consecutive = up && step > 0, down && step < 0, consecutive && (step == 1 || step == -1)
	}
	labelled := r.families[0] != textcol.Number
	switch {
	case !(years && (len(numbers) > 1 || labelled)) && !(header > 0 && up && labelled):
		return isData
	case consecutive, len(numbers) > 2 && (up || down), fractions && (years || len(numbers) > 1), header > 1, t.naming(i) > 0:
		return likelyHeader
	}
	return unclear
}

// judgeText judges a row for which the column types give no evidence.
func (t *table) judgeText(i int) verdict {
	r := &t.rows[i]
	var alike, gap, doubt bool
	for field, text := range r.fields {
		counts, values := t.census(i, field)
		typed := t.family(i, field) > textcol.Text
		switch own := r.families[field]; {
		case own == textcol.Missing && field == 0 && text == "": // the index of pandas has no name
			doubt = doubt || typed && !r.quoted[0] && !t.countsFrom(i, 0)
		case own == textcol.Missing:
			gap = gap || typed || values*2 > len(t.rows)-i-1
		case notANumber.MatchString(text):
			gap = gap || typed
		case own != textcol.Text:
			doubt = doubt || counts[own] > 0
		case t.resembles(i, field):
			alike = true
		default:
			doubt = doubt || typed || t.recurs(i, field)
		}
	}
	if !alike && !gap && !doubt {
		return likelyHeader
	}
	switch named := t.naming(i); {
	case named > 0 && (!alike || named*2 > r.filled):
		return likelyHeader
	case named == 0 && (alike || gap):
		return isData
	}
	return unclear
}

// continues reports whether the reading is a later part of the file that first describes,
// and so starts with data.
func (r *reading) continues(first *Result) bool {
	own := &r.rows[0]
	if first.Empty || len(own.fields) != first.Shape.Width {
		return false
	}
	if !r.header && r.start == 0 {
		return true
	}
	if r.dialect.Delimiter != first.Dialect.Delimiter {
		return false
	}
	for _, name := range r.rows[r.start].fields {
		if name = looseName(name); name != "" && slices.ContainsFunc(first.Header, func(o string) bool { return looseName(o) == name }) {
			return false
		}
	}
	for field, family := range own.families {
		if family == textcol.Text && first.families[field] > textcol.Text && !notANumber.MatchString(own.fields[field]) {
			return false
		}
	}
	named := r.table.naming(r.start)
	if r.verdict == isHeader { // by the types of this file alone
		return r.start == 0 && named == 0 && first.Header != nil
	}
	return named*2 <= r.rows[r.start].filled
}

func looseName(name string) string { return separators.Replace(strings.ToLower(name)) }

var separators = strings.NewReplacer(" ", "", "_", "", "-", "")
