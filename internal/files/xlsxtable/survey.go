package xlsxtable

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"skein/internal/files/textcol"
	"skein/internal/files/xlsx"
)

// tally counts cells or rows of some kind, and keeps the first.
type tally struct {
	n     int
	place string
	text  string
}

func (t *tally) add(column, row int, text []byte) {
	t.n++
	if t.n == 1 {
		t.place, t.text = xlsx.Place(column, row), strings.ToValidUTF8(string(text[:min(len(text), 40)]), "")
	}
}

// others spells how many there are besides the first.
func (t *tally) others() string {
	if t.n > 1 {
		return fmt.Sprintf(" (and %d more)", t.n-1)
	}
	return ""
}

// findings collects what the notices about a table's rows report.
type findings struct {
	errors, uncalculated, zeros, long, hidden, totals tally
	skipped                                           int
}

// survey profiles the columns, and adds notices about how reading changes the rows.
func (f *finder) survey(ctx context.Context) (err error) {
	rows, err := f.Open(ctx, f.book)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, rows.Close()) }()
	f.Profiles = make([]textcol.Cells, len(f.Columns))
	filled := make([]bool, len(f.Columns))
	var seen findings
	for last := 0; ; {
		row, err := rows.Next()
		if err != nil {
			return err
		}
		if row == nil {
			break
		}
		first := slices.IndexFunc(row.Cells, func(c xlsx.Cell) bool { return !isBlank(c) })
		if isOn(f.StopAtEmpty) && last > 0 && (first < 0 || row.Number > last+1) {
			f.Last = last
			break
		}
		if first >= 0 {
			if last = row.Number; !f.book.Exported && (sums(row.Cells) || len(row.Cells) > 1 && isTotalsLabel(row.Cells[first].Text) || row.Number == f.suspect) {
				seen.totals.add(0, row.Number, nil)
			}
		}
		if row.Hidden {
			seen.hidden.add(0, row.Number, nil)
		}
		for field, c := range row.Cells {
			if c.Kind != xlsx.Empty {
				filled[field] = filled[field] || !isBlank(c)
				f.profile(&f.Profiles[field], c, row.Number, &seen)
			}
		}
		f.Rows, seen.skipped = f.Rows+1, rows.Skipped
	}
	f.dropEmptyColumns(filled)
	f.tell(&seen)
	f.addLayoutNotices()
	return nil
}

func (f *finder) profile(p *textcol.Cells, c xlsx.Cell, row int, seen *findings) {
	if c.Zero && f.book.Stale && !f.Placeholders {
		seen.zeros.add(c.Column, row, nil)
	}
	switch c.Kind {
	case xlsx.Uncalculated:
		seen.uncalculated.add(c.Column, row, nil)
	case xlsx.Error:
		if seen.errors.add(c.Column, row, c.Text); !f.Table.ErrorsAsNull {
			p.AddText(c.Text, int64(row), f.Conventions)
		}
	case xlsx.Text:
		p.AddText(c.Text, int64(row), f.Conventions)
	case xlsx.Time, xlsx.Duration:
		p.AddClock(c.Kind == xlsx.Duration)
	default:
		if c.Kind == xlsx.Number && len(c.Text) > xlsx.Digits && len(bytes.TrimLeft(c.Text, "-0123456789")) == 0 && len(bytes.TrimLeft(c.Text, "-")) > xlsx.Digits {
			seen.long.add(c.Column, row, c.Text)
		}
		p.AddTyped(c.Text, int64(row), f.Conventions)
	}
}

// dropEmptyColumns removes the columns without a name whose values are all below the table.
func (f *finder) dropEmptyColumns(filled []bool) {
	for field := len(f.Columns) - 1; field >= 0 && len(f.Columns) > 1; field-- {
		if filled[field] || f.Names != nil && f.Names[field] != "" || f.Names == nil && len(f.Columns) <= f.Positions {
			continue
		}
		f.Columns, f.Profiles = slices.Delete(f.Columns, field, field+1), slices.Delete(f.Profiles, field, field+1)
		if f.Names != nil {
			f.Names = slices.Delete(f.Names, field, field+1)
		}
	}
	f.merges = f.repeated(f.merges)
	f.Fill = len(f.merges) > 0
}

func (f *finder) tell(seen *findings) {
	asNull := f.option("errors_as_null", "true")
	switch t := &seen.errors; {
	case t.n > 0 && f.Table.ErrorsAsNull:
		f.notice("the error %s in cell %s%s is read as NULL", t.text, t.place, t.others())
	case t.n > 0:
		f.notice("cell %s%s has the error %s; %s reads errors as NULL", t.place, t.others(), t.text, asNull)
	}
	if t := &seen.uncalculated; t.n > 0 && f.Table.ErrorsAsNull {
		f.notice("the formula in cell %s%s was never calculated, and is read as NULL", t.place, t.others())
	}
	if t := &seen.zeros; t.n > 0 {
		f.notice("the workbook is marked for calculation, so the stored 0 of the formula in cell %s%s may be wrong; recalculate and save the workbook", t.place, t.others())
	}
	if t := &seen.long; t.n > 0 && !f.book.Exported {
		f.notice("cell %s%s has the number %s, but spreadsheets keep only %d digits, so the last ones may be wrong", t.place, t.others(), t.text, xlsx.Digits)
	}
	if t := &seen.totals; t.n > 0 {
		f.notice("row %s%s looks like totals, but is loaded as a row; %s selects the rows", t.place, t.others(), f.option("range", ""))
	}
	if t := &seen.hidden; t.n > 0 {
		f.notice("row %s%s is hidden or filtered out, but is loaded", t.place, t.others())
	}
	if n := seen.skipped; n > 0 && f.SkipEmpty == nil {
		f.notice("the empty rows within the table are ignored, %d in all; %s ends the table at the first, and %s loads them as NULLs",
			n, f.option("stop_at_empty", "true"), f.option("skip_empty", "false"))
	}
}

// addLayoutNotices reports merged cells, and hidden and empty columns.
func (f *finder) addLayoutNotices() {
	var down, across, hidden, gaps tally
	for _, m := range f.merges {
		down.add(m.Left, m.Top, nil)
	}
	for _, m := range f.outline.merges {
		from, _ := slices.BinarySearch(f.Columns, m.Left)
		to, _ := slices.BinarySearch(f.Columns, m.Right+1)
		if to-from > 1 && m.Top >= f.First && m.Top <= f.Last {
			across.add(m.Left, m.Top, nil)
		}
	}
	for i, column := range f.Columns {
		if slices.ContainsFunc(f.outline.hidden, func(r xlsx.Range) bool { return r.HasColumn(column) }) {
			hidden.add(column, 0, nil)
		}
		if i > 0 && column > f.Columns[i-1]+1 {
			gaps.add(f.Columns[i-1]+1, 0, nil)
		}
	}
	if down.n > 0 && f.FillMerged == nil {
		f.notice("the merged cell %s%s gives its value to each of its rows; %s gives it only to the first", down.place, down.others(), f.option("fill_merged", "false"))
	}
	if across.n > 0 {
		f.notice("the merged cell %s%s gives its value only to the first of its columns", across.place, across.others())
	}
	if hidden.n > 0 {
		f.notice("column %s%s is hidden, but is loaded", hidden.place, hidden.others())
	}
	if gaps.n > 0 && f.Range.Right == 0 {
		f.notice("the empty column %s%s is left out; if it separates two tables, %s selects one", gaps.place, gaps.others(), f.option("range", ""))
	}
}
