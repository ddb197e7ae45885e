package xlsxtable

import (
	"bytes"
	"regexp"
	"slices"
	"unicode"
	"unicode/utf8"

	"skein/internal/files/textcol"
	"skein/internal/files/xlsx"
	"skein/sqlstate"
)

// checkJoined fails if one of the lower rows of a header may be the first row of the data.
func (f *finder) checkJoined() error {
	if f.FillMerged != nil {
		return nil
	}
	index := f.indexRow(f.Top)
	for number := f.Top + 1; number < f.First; number++ {
		row := f.row(number)
		switch {
		case len(row.Cells) == 0, f.reachesBelow(f.Top, number-1), isBold(row) && !f.dataIsBold():
		case number == index && !f.mayBeValue(row.Cells[len(row.Cells)-1]):
		case number != index && (repeatsNames(row) || f.lacksKey(row) || slices.ContainsFunc(row.Cells, f.isSubname)):
		default:
			return sqlstate.New(sqlstate.BadCopyFormat, "in the sheet %q, row %d may be a part of the header or a row of data", f.Table.Sheet, number).
				WithHint("%s joins it to the header, and %s loads it.", f.option("fill_merged", "true"), f.option("fill_merged", "false"))
		}
	}
	return nil
}

// dataRows returns the sample's rows below the header.
func (f *finder) dataRows() []xlsx.Row {
	at, _ := slices.BinarySearchFunc(f.outline.sample, f.First, func(r xlsx.Row, number int) int { return r.Number - number })
	return f.outline.sample[at:]
}

func (f *finder) dataIsBold() bool {
	rows := f.dataRows()
	return len(rows) > 0 && isBold(rows[0])
}

// anyValue reports whether a value of a column in the sample matches.
func (f *finder) anyValue(column int, match func(xlsx.Cell) bool) bool {
	return slices.ContainsFunc(f.dataRows(), func(r xlsx.Row) bool {
		c := cellAt(r.Cells, column)
		return c.Kind != xlsx.Empty && match(c)
	})
}

// mayBeValue reports whether the name of an index is written like a value of its column.
func (f *finder) mayBeValue(name xlsx.Cell) bool {
	return !isCommonName(name) && f.anyValue(name.Column, func(c xlsx.Cell) bool { return c.Kind == xlsx.Text && startsInLowerCase(c) == startsInLowerCase(name) })
}

func startsInLowerCase(c xlsx.Cell) bool {
	first, _ := utf8.DecodeRune(c.Text)
	return unicode.IsLower(first)
}

var (
	// partName matches names that divide a wider one, as Name has First and Last.
	partName = regexp.MustCompile(`(?i)^\s*(first|last|given|family|from|to|start|end|min|max|home|work)\s*$`)
	year     = regexp.MustCompile(`^(19|20)\d\d$`)
)

// isSubname reports whether a cell below a merged name is evidently no value of its column.
func (f *finder) isSubname(name xlsx.Cell) bool {
	switch {
	case cellAt(f.row(f.Top).Cells, name.Column).Kind != xlsx.Empty &&
		!slices.ContainsFunc(f.leading, func(m xlsx.Range) bool { return m.Top == f.Top && m.HasColumn(name.Column) }):
		return false // The column has a name of its own.
	case name.Kind == xlsx.Text && textcol.FamilyOf(name.Text, f.Conventions) == textcol.Missing:
		return false
	case isCommonName(name), partName.Match(name.Text):
		return true
	}
	return !f.anyValue(name.Column, func(c xlsx.Cell) bool {
		return c.Kind == name.Kind && (!year.Match(name.Text) || year.Match(c.Text)) && (!startsInLowerCase(name) || startsInLowerCase(c))
	}) || name.Kind == xlsx.Text && f.anyValue(name.Column, func(c xlsx.Cell) bool { return c.Kind == xlsx.Number })
}

// repeatsNames reports whether a row ends with the same different values twice, as in Q1, Q2, Q1, Q2.
func repeatsNames(row xlsx.Row) bool {
	same := func(a, b xlsx.Cell) bool { return bytes.Equal(a.Text, b.Text) }
	cells := row.Cells
	for n, end := 2, len(cells); 2*n <= end; n++ {
		if slices.EqualFunc(cells[end-2*n:end-n], cells[end-n:], same) && !same(cells[end-1], cells[end-2]) {
			return true
		}
	}
	return false
}

// lacksKey reports whether a row has no value in the first column, although all rows of the data have one.
func (f *finder) lacksKey(row xlsx.Row) bool {
	rows := f.dataRows()
	return len(rows) > 0 && rows[0].Cells[0].Column < row.Cells[0].Column &&
		!slices.ContainsFunc(rows, func(r xlsx.Row) bool { return r.Cells[0].Column != rows[0].Cells[0].Column })
}
