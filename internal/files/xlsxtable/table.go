// Package xlsxtable finds the table in a workbook, and streams its rows.
//
// It chooses the sheet, and distinguishes the header from titles and the rows from totals. It never skips any other row
// by itself: it loads the row, or fails and names the option that decides. Whatever it skips or repeats without an
// option gives a notice.
package xlsxtable

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"skein/internal/files/xlsx"
	"skein/sqlstate"
)

// Table says where a workbook has a table, and how to read it. It can be encoded as JSON.
type Table struct {
	Sheet string
	// Top is the first row of the header, and equals First without one. The data ends with Last.
	Top, First, Last int
	Columns          []int // of the sheet, one for each field, in ascending order
	// KeepEmpty makes a row without values a row of NULLs.
	KeepEmpty bool `json:",omitempty"`
	// Fill repeats the value of a merged range in each of its rows.
	Fill bool `json:",omitempty"`
	// Placeholders says that the stored values of the formulas were never calculated.
	Placeholders bool `json:",omitempty"`
	// ErrorsAsNull makes errors and uncalculated formulas empty cells.
	ErrorsAsNull bool `json:",omitempty"`

	merges []xlsx.Range // nil in another process
}

// Rows streams the rows of a Table.
type Rows struct {
	// Skipped counts the rows so far that had no value and were left out.
	Skipped int

	t         *Table
	sheet     *xlsx.Rows
	fields    []int // by column; -1 outside the table
	ahead     *xlsx.Row
	ended     bool
	row       xlsx.Row
	merges    []xlsx.Range // that have not begun, by their first row
	held      []held       // by field
	heldBytes int
}

// held is the value of a merged range.
type held struct {
	cell  xlsx.Cell
	until int
}

// Open starts to read the table.
func (t *Table) Open(ctx context.Context, book *xlsx.Book) (*Rows, error) {
	at := slices.IndexFunc(book.Sheets, func(s xlsx.Sheet) bool { return s.Name == t.Sheet })
	if at < 0 || len(t.Columns) == 0 || !slices.IsSorted(t.Columns) || t.Columns[0] < 1 || slices.Max(t.Columns) > xlsx.MaxColumns {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the layout does not match the workbook")
	}
	r := &Rows{t: t, fields: slices.Repeat([]int{-1}, xlsx.MaxColumns+1), held: make([]held, len(t.Columns)), merges: t.merges}
	r.row = xlsx.Row{Number: t.First - 1, Cells: make([]xlsx.Cell, len(t.Columns))}
	for field, column := range t.Columns {
		r.fields[column] = field
	}
	if t.Fill && r.merges == nil { // a sheet lists them after its rows
		sheet, err := scan(ctx, book, book.Sheets[at], func(*xlsx.Row) bool { return true })
		if err != nil {
			return nil, err
		}
		r.merges = t.repeated(sheet.Merges)
	}
	var err error
	r.sheet, err = book.Rows(ctx, book.Sheets[at])
	return r, err
}

// scan passes the rows of a sheet to visit, until that reports false.
func scan(ctx context.Context, book *xlsx.Book, s xlsx.Sheet, visit func(*xlsx.Row) bool) (*xlsx.Rows, error) {
	rows, err := book.Rows(ctx, s)
	if err != nil {
		return nil, err
	}
	for {
		if row, err := rows.Next(); row == nil || !visit(row) {
			return rows, cmp.Or(err, rows.Close())
		}
	}
}

// repeated returns the merged ranges whose values go to several rows of the data.
func (t *Table) repeated(merges []xlsx.Range) (kept []xlsx.Range) {
	for _, m := range merges {
		_, inTable := slices.BinarySearch(t.Columns, m.Left)
		if inTable && m.Bottom > m.Top && m.Bottom >= t.First && m.Top < t.Last && (m.Top < t.Top || m.Top >= t.First) {
			kept = append(kept, m)
		}
	}
	slices.SortStableFunc(kept, func(a, b xlsx.Range) int { return cmp.Compare(a.Top, b.Top) })
	return kept
}

// Next returns the next row with one cell for each field, or nil at the end. The row is valid
// until the next call.
func (r *Rows) Next() (*xlsx.Row, error) {
	for r.row.Number < r.t.Last {
		r.row.Number++
		for !r.ended && (r.ahead == nil || r.ahead.Number < r.row.Number) {
			if r.ahead != nil {
				r.hold(r.ahead)
			}
			if r.heldBytes > xlsx.MaxRowBytes {
				return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the merged cells of row %d have more than %d MiB", r.ahead.Number, xlsx.MaxRowBytes>>20)
			}
			var err error
			r.ahead, err = r.sheet.Next()
			if err != nil {
				return nil, err
			}
			r.ended = r.ahead == nil
		}
		stored := !r.ended && r.ahead.Number == r.row.Number
		if !r.t.KeepEmpty && (!stored || !slices.ContainsFunc(r.ahead.Cells, func(c xlsx.Cell) bool { return r.fields[c.Column] >= 0 && !isBlank(c) })) {
			r.Skipped++
			continue
		}
		clear(r.row.Cells)
		r.row.Hidden = stored && r.ahead.Hidden
		if stored {
			for _, c := range r.ahead.Cells {
				if field := r.fields[c.Column]; field >= 0 {
					r.row.Cells[field] = c
				}
			}
		}
		r.complete()
		return &r.row, nil
	}
	return nil, r.sheet.Finish()
}

// hold keeps the values of the merged ranges that begin in a row, for the rows below it.
func (r *Rows) hold(row *xlsx.Row) {
	for ; len(r.merges) > 0 && r.merges[0].Top <= row.Number; r.merges = r.merges[1:] {
		if m := r.merges[0]; m.Top == row.Number {
			h, c := &r.held[r.fields[m.Left]], cellAt(row.Cells, m.Left)
			c.Text, c.Total, r.heldBytes = bytes.Clone(c.Text), false, r.heldBytes+len(c.Text)-len(h.cell.Text)
			h.cell, h.until = c, m.Bottom
		}
	}
}

// complete fills in the values of merged ranges, and marks placeholders.
func (r *Rows) complete() {
	for field := range r.row.Cells {
		c := &r.row.Cells[field]
		if h := &r.held[field]; c.Kind == xlsx.Empty && r.row.Number <= h.until {
			*c = h.cell
		}
		if r.t.isUncalculated(*c) {
			c.Kind, c.Text = xlsx.Uncalculated, nil
		}
		c.Column = r.t.Columns[field]
	}
}

// Close releases the sheet.
func (r *Rows) Close() error { return r.sheet.Close() }

// IsNull reports whether a cell of the table is NULL, whatever the type of its column.
func (t *Table) IsNull(c xlsx.Cell) bool {
	return c.Kind == xlsx.Empty || t.ErrorsAsNull && (c.Kind == xlsx.Error || c.Kind == xlsx.Uncalculated)
}

func (t *Table) isUncalculated(c xlsx.Cell) bool {
	return c.Kind == xlsx.Uncalculated || c.Formula && t.Placeholders
}

// isBlank reports whether a cell looks empty.
func isBlank(c xlsx.Cell) bool {
	return c.Kind == xlsx.Empty || c.Kind == xlsx.Text && len(bytes.TrimSpace(c.Text)) == 0
}

// cellAt returns the cell in a column, or an empty one.
func cellAt(cells []xlsx.Cell, column int) xlsx.Cell {
	if at, found := slices.BinarySearchFunc(cells, column, func(c xlsx.Cell, column int) int { return c.Column - column }); found {
		return cells[at]
	}
	return xlsx.Cell{}
}
