package xlsxtable

import (
	"bytes"
	"math"
	"regexp"
	"slices"
	"strings"

	"skein/internal/exec/scalar/casts"
	"skein/internal/files/xlsx"
)

// aggregates describes some cells of a column.
type aggregates struct {
	values, numbers  int
	sum, least, most float64
	magnitude        float64 // the sum of the absolute values, which bounds the rounding error
}

func (a *aggregates) add(x float64, isNumber bool) {
	a.values++
	if !isNumber {
		return
	}
	a.numbers++
	if a.numbers == 1 {
		a.least, a.most = x, x
	}
	a.sum, a.magnitude, a.least, a.most = a.sum+x, a.magnitude+math.Abs(x), min(a.least, x), max(a.most, x)
}

func (a *aggregates) hasSum(x float64) bool { return math.Abs(x-a.sum) <= 1e-9*a.magnitude }

// hasOther reports whether x is a count, the average, the minimum or the maximum.
func (a *aggregates) hasOther(x float64) bool {
	return x == float64(a.values) || a.numbers > 0 && (x == float64(a.numbers) || a.hasSum(x*float64(a.numbers)) || x == a.least || x == a.most)
}

// columnAbove describes a column of the table above some row.
type columnAbove struct {
	// A total may cover all rows, those that are no subtotals, or those of them that are not hidden.
	all, plain, visible aggregates
	kinds               uint  // has a bit for each xlsx.Kind
	style               style // of the texts in rows of data
	// summed says that the last cell is a formula such as SUM, in a row without a label of totals.
	summed bool
}

// rowsAbove describes the rows of the table above some row.
type rowsAbove struct {
	columns     []columnAbove // by their number in the sheet
	first, last int           // last is 0 before the first row
}

func (t *rowsAbove) add(row *xlsx.Row, cells []xlsx.Cell) {
	labelled := hasTotalsWord(cells[0].Text)
	subtotal := labelled || sums(cells)
	for _, c := range cells {
		column := &t.columns[c.Column]
		x, isNumber := amount(c)
		column.kinds, column.summed = column.kinds|1<<c.Kind, c.Total && !labelled
		if column.all.add(x, isNumber); !subtotal {
			if column.plain.add(x, isNumber); !row.Hidden {
				column.visible.add(x, isNumber)
			}
		}
	}
	t.last = row.Number
	if t.first == 0 {
		t.first = row.Number
	}
}

// addStyles records how the texts in a row of data are written.
func (t *rowsAbove) addStyles(cells []xlsx.Cell) {
	for _, c := range cells {
		if c.Kind == xlsx.Text {
			t.columns[c.Column].style.add(styleOf(c.Text))
		}
	}
}

// amount returns the value of a number, or the seconds of a time or a duration.
func amount(c xlsx.Cell) (x float64, ok bool) {
	switch c.Kind {
	case xlsx.Number:
		x, _ = casts.ParseDouble(c.Text) // only an integer of hundreds of digits fails
		return x, true
	case xlsx.Time, xlsx.Duration:
		clock, negative := bytes.CutPrefix(c.Text, []byte("-"))
		for part := range bytes.SplitSeq(clock, []byte(":")) {
			n, _ := casts.ParseDouble(part)
			x = x*60 + n
		}
		if negative {
			x = -x
		}
		return x, true
	}
	return 0, false
}

// comparison is how the cells of a row relate to the columns above them.
type comparison struct {
	// sums counts the cells with the sum of several numbers that is not 0, and formulas those
	// that compute their column's total.
	sums, formulas int
	// constants counts the values that are neither totals nor formulas, apart from one text that labels the row.
	constants int
}

// compare tests each cell of a row. labelled says that the row starts with a word such as Total.
func (f *finder) compare(above *rowsAbove, cells []xlsx.Cell, labelled bool) (out comparison) {
	texts := 0
	for _, c := range cells {
		column := &above.columns[c.Column]
		x, isNumber := amount(c)
		scopes := []*aggregates{&column.plain, &column.visible, &column.all}
		sum := slices.IndexFunc(scopes, func(a *aggregates) bool { return isNumber && a.numbers > 0 && a.hasSum(x) })
		switch {
		case c.Total && column.summed && !labelled: // Such formulas are the data of this column.
		case f.isUncalculated(c):
			if c.Total && (c.From == 0 && labelled || c.From > 0 && int(c.From) <= above.first && int(c.To) >= above.last) {
				out.formulas++
			}
		case c.Kind == xlsx.Text:
			if texts++; texts > 1 {
				out.constants++
			}
		case sum >= 0 && c.Total && (labelled || c.From == 0 || int(c.To) >= above.last):
			out.formulas++
		case sum >= 0 && x != 0 && scopes[sum].numbers > 1:
			out.sums++
		case sum >= 0, isNumber && x == 0 && column.all.numbers == 0:
		case isNumber && c.Formula && labelled && slices.ContainsFunc(scopes, func(a *aggregates) bool { return a.hasOther(x) }):
			if c.Total {
				out.formulas++
			}
		case !c.Formula:
			out.constants++
		}
	}
	return out
}

func sums(cells []xlsx.Cell) bool {
	return slices.ContainsFunc(cells, func(c xlsx.Cell) bool { return c.Total })
}

var totalsLabel = regexp.MustCompile(`(?i)^\s*((grand |sub-?)?totals?|sum|summe|gesamt(summe|ergebnis)?|total g[eé]n[eé]ral|total[et]|totaal):?\s*$`)

func isTotalsLabel(text []byte) bool {
	// The first letter rules out most text cheaply.
	text = bytes.TrimSpace(text)
	return len(text) > 2 && len(text) < 18 && strings.IndexByte("gst", text[0]|0x20) >= 0 && totalsLabel.Match(text)
}

// hasTotalsWord reports whether a text is a label such as Total, Total sales, North total or All.
func hasTotalsWord(text []byte) bool {
	first, _, _ := bytes.Cut(text, []byte(" "))
	return string(first) == "All" || isTotalsLabel(text) ||
		len(first) < len(text) && (isTotalsLabel(first) || isTotalsLabel(text[bytes.LastIndexByte(text, ' ')+1:]))
}
