package xlsxtable

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"skein/internal/files/xlsx"
	"skein/sqlstate"
)

// role is what a row looks like, given the rows above it.
type role uint8

const (
	data role = iota
	// sparse is a lone text, or a label with a colon and one value, that is written like the values above it.
	sparse
	// caption is such a row that is written differently. It is a note, unless sparse rows follow it.
	caption
	// note is such a row with the words of a note, or one that its columns cannot hold.
	note
	// misplaced is a lone text that is written like the first values of the rows, in a column that cannot hold it.
	misplaced
	// partial has the total of a column, and is otherwise like a row of data.
	partial
	// totals sums up the rows above it.
	totals
)

// mark is a row that a message names.
type mark struct {
	number int // 0 if there is no such row
	above  int // the previous row with values
	label  string
}

// footer is the last rows of a table, if none of them is evidently data. It starts after an empty
// row, or with a row that has a total.
type footer struct {
	start   mark
	skipped mark // the first of the notes and totals with which the footer ends
	// ended says that a note or totals have ended the table, so that sparse rows below them are notes too.
	ended    bool
	hasNotes bool
	// unclear says that a row may be data, but that loading it could count amounts twice or change the type of a column.
	unclear bool
}

// add extends the footer by a row.
func (f *footer) add(row mark, r role) {
	if f.start.number == 0 {
		f.start = row
	}
	switch {
	case f.ended:
	case r == sparse:
		f.skipped, f.hasNotes = mark{}, false
		return
	case r == misplaced, r == partial:
		f.unclear = true
	case f.skipped.number == 0:
		f.skipped = row
	}
	f.ended = f.ended || r == note || r == totals
	f.hasNotes = f.hasNotes || r != totals
}

// locateEnd excludes the notes and totals below the table. Any other row is loaded, unless an option excludes it or it is
// ambiguous.
func (f *finder) locateEnd(ctx context.Context) error {
	f.Last = f.outline.lastRow
	// In a single column, an empty cell between values is a missing value.
	f.KeepEmpty = isOff(f.SkipEmpty) || f.SkipEmpty == nil && (f.book.Exported || len(f.Columns) == 1)
	if f.book.Exported {
		f.Last = f.outline.lastStored
		return nil
	}
	if !f.outline.endsInTotals && (!f.outline.endsInRemark || len(f.Columns) == 1) && !f.outline.hasLongLabel {
		return nil
	}
	found, err := f.readFooter(ctx)
	switch start := found.start; {
	case err != nil || start.number == 0:
		return err
	case isOn(f.SkipFooter):
		f.Last = start.above
		f.notice("the table ends in row %d, and the notes or totals below are ignored, starting with %q in row %d", f.Last, start.label, start.number)
		return nil
	case f.SkipFooter != nil || f.StopAtEmpty != nil || f.Range.Bottom > 0:
		return nil
	case found.unclear:
		cells := xlsx.Range{Left: f.Columns[0], Right: f.Columns[len(f.Columns)-1], Top: f.Top, Bottom: start.above}
		return sqlstate.New(sqlstate.BadCopyFormat, "in the sheet %q, the rows from %q in row %d on may be data, or notes and totals below the table", f.Table.Sheet, start.label, start.number).
			WithHint("%s or %s leaves them out, and %s loads them.", f.option("skip_footer", "true"), f.option("range", cells.String()), f.option("stop_at_empty", "false"))
	case start != found.skipped:
		f.notice("the rows from %q in row %d on may be notes, but are loaded; %s leaves them out", start.label, start.number, f.option("skip_footer", "true"))
	}
	if first := found.skipped; first.number > 0 {
		what := "totals"
		if found.hasNotes {
			what = "notes or totals"
		}
		f.Last = first.above
		f.notice("the table ends in row %d, and the %s below are ignored, starting with %q in row %d; %s loads them",
			f.Last, what, first.label, first.number, f.option("stop_at_empty", "false"))
	}
	return nil
}

// readFooter compares each row of the table with those above it.
func (f *finder) readFooter(ctx context.Context) (found footer, _ error) {
	above := &rowsAbove{columns: make([]columnAbove, slices.Max(f.Columns)+1)}
	var cells []xlsx.Cell
	afterLone := false
	_, err := scan(ctx, f.book, f.outline.sheet, func(row *xlsx.Row) bool {
		if cells = f.outline.valuesOf(row, cells[:0]); len(cells) == 0 || row.Number < f.First {
			return true
		}
		r := f.roleOf(above, row.Number, cells)
		isApart := row.Number > above.last+1 && !afterLone
		if r == data || found.start.number == 0 && r < partial && !isApart {
			found = footer{}
			above.addStyles(cells)
		} else {
			label := strings.ToValidUTF8(string(cells[0].Text[:min(len(cells[0].Text), 60)]), "")
			found.add(mark{row.Number, above.last, label}, r)
		}
		afterLone = isLoneText(cells)
		above.add(row, cells)
		return true
	})
	return found, err
}

func (f *finder) roleOf(above *rowsAbove, number int, cells []xlsx.Cell) role {
	if above.last == 0 {
		return data
	}
	if word := hasTotalsWord(cells[0].Text); word || sums(cells) {
		exact := isTotalsLabel(cells[0].Text)
		switch c := f.compare(above, cells, word); {
		case c.formulas > 0 || exact && c.sums > 0:
			isLikeData := c.constants > 0 && len(cells) == len(f.Columns) && !isBold(xlsx.Row{Cells: cells})
			if isLikeData && !word {
				return partial
			}
			return totals
		case word && sums(cells): // Its stored value may be out of date.
			return totals
		case word && c.sums > 0: // A longer label may be a name.
			f.suspect = number
			return data
		case exact && len(f.Columns) > 1:
			return note
		}
	}
	if len(f.Columns) == 1 || !isRemark(cells) {
		return data
	}
	return f.roleOfRemark(above, cells)
}

// roleOfRemark judges a lone text, or a label with a colon and one value.
func (f *finder) roleOfRemark(above *rowsAbove, cells []xlsx.Cell) role {
	text := cells[0].Text
	isHeld := !slices.ContainsFunc(cells, func(c xlsx.Cell) bool { return !f.holds(&above.columns[c.Column], c) })
	own, first := above.columns[cells[0].Column].style, above.columns[f.Columns[0]].style
	switch {
	case isHeld && len(cells) > 1 && own.traits&hasColon != 0: // The table is a form, whose rows have such labels.
		return sparse
	case noteWording.Match(text), len(cells) > 1:
		return note
	case isHeld && own.fits(text):
		return sparse
	case isHeld:
		return caption
	case first.mostWords == styleOf(text).mostWords && first.fits(text):
		return misplaced
	}
	return note
}

// holds reports whether a cell leaves the table's columns and their types as they are.
func (f *finder) holds(column *columnAbove, c xlsx.Cell) bool {
	if column.kinds == 0 {
		field, found := slices.BinarySearch(f.Columns, c.Column)
		return found && f.Names != nil && f.Names[field] != ""
	}
	return column.kinds&(1<<xlsx.Text|1<<c.Kind) != 0
}

func isLoneText(cells []xlsx.Cell) bool { return len(cells) == 1 && cells[0].Kind == xlsx.Text }

func isRemark(cells []xlsx.Cell) bool {
	return isLoneText(cells) || len(cells) == 2 && bytes.HasSuffix(bytes.TrimSpace(cells[0].Text), []byte(":"))
}
