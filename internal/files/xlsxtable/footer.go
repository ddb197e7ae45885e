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
	// remark is a lone text, or a label with a colon and one value. Its columns can hold it, so it may be data.
	remark
	// stray is a remark that its columns cannot hold, or a label of totals beside other values.
	stray
	// partial has the total of a column, and a value that is no total.
	partial
	// totals has nothing but a label and the totals of its columns.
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
	start  mark
	totals mark // the first of the rows of totals with which the footer ends
	// unclear says that loading the rows could count amounts twice or change the type of a column.
	unclear bool
}

// locateEnd excludes the rows of totals below the table. Any other row is loaded, unless an option excludes it or it is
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
	case start != found.totals:
		f.notice("the rows from %q in row %d on may be notes, but are loaded; %s leaves them out", start.label, start.number, f.option("skip_footer", "true"))
	}
	if t := found.totals; t.number > 0 {
		f.Last = t.above
		f.notice("the table ends in row %d, and the totals below are ignored, starting with %q in row %d; %s loads them", f.Last, t.label, t.number, f.option("stop_at_empty", "false"))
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
		own := func() mark {
			return mark{row.Number, above.last, strings.ToValidUTF8(string(cells[0].Text[:min(len(cells[0].Text), 60)]), "")}
		}
		switch r := f.roleOf(above, row.Number, cells); {
		case r == data, found.start.number == 0 && r < partial && (row.Number == above.last+1 || afterLone):
			found = footer{}
		default:
			if found.start.number == 0 {
				found.start = own()
			}
			if r != totals {
				found.unclear, found.totals = found.unclear || r != remark || found.totals.number > 0, mark{}
			} else if found.totals.number == 0 {
				found.totals = own()
			}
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
			if c.others > 0 {
				return partial
			}
			return totals
		case word && sums(cells): // Its stored value may be out of date.
			return partial
		case word && c.sums > 0: // A longer label may be a name.
			f.suspect = number
			return data
		case exact && len(cells) > 1:
			return stray
		}
	}
	if len(f.Columns) == 1 || !isRemark(cells) {
		return data
	}
	if slices.ContainsFunc(cells, func(c xlsx.Cell) bool { return !f.holds(&above.columns[c.Column], c) }) {
		return stray
	}
	return remark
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
