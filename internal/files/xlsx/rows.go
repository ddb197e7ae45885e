package xlsx

import (
	"bytes"
	"context"
	"io"
	"regexp"
	"strconv"
	"unicode/utf8"
)

// Kind says what a cell holds.
type Kind uint8

// The kinds of cells.
const (
	Empty Kind = iota
	// Text is also a number that its format pads with zeros, and a day that does not exist.
	Text
	Number
	Boolean
	Date // with or without a time
	Time
	Duration
	Error        // such as #DIV/0!
	Uncalculated // a formula without a stored value
)

// Cell is a cell of a row.
type Cell struct {
	Column int
	// Text is the value in UTF-8, as a SQL cast reads it. It may have a NUL.
	Text    []byte
	Kind    Kind
	Bold    bool
	Formula bool
	Zero    bool // the formula's stored value is 0
	Total   bool // the formula sums up the cell's own column
	// From and To are the rows that such a formula covers. They are 0 if it names the column of a table.
	From, To int32
}

// Row has the cells that are not Empty, from left to right.
type Row struct {
	Number int
	Hidden bool
	Cells  []Cell
}

// Bounds of a sheet.
const (
	// MaxRowBytes bounds the values of one row.
	MaxRowBytes = 64 << 20
	maxMerges   = 1 << 21
)

// Rows streams the rows of a sheet from top to bottom. The sheet's own record of its dimensions
// is not used, because programs get it wrong.
type Rows struct {
	// HiddenColumns is complete at the first row, and Merges after the last.
	HiddenColumns, Merges []Range

	book   *Book
	x      *lexer
	part   io.Closer
	inData bool
	ended  bool
	row    Row
	placed bool   // the row or one of its cells has an explicit row number
	data   []byte // of the row's cells
	// These hold the elements of the current cell.
	stored, formula []byte
}

// Rows opens a sheet of the workbook.
func (b *Book) Rows(ctx context.Context, s Sheet) (*Rows, error) {
	if err := b.loadStrings(ctx); err != nil {
		return nil, err
	}
	x, part, err := b.lex(ctx, s.part, "worksheet")
	if err != nil {
		return nil, err
	}
	return &Rows{book: b, x: x, part: part}, nil
}

// Next returns the next row, or nil at the end. The row is valid until the next call.
func (r *Rows) Next() (*Row, error) {
	for x := r.x; !r.ended; {
		switch more := x.child(); {
		case !more && r.inData:
			r.inData = false
		case !more:
			r.ended = true
		case r.inData && x.is("row"):
			if r.readRow(); x.err == nil {
				return &r.row, nil
			}
		case r.inData:
			x.fail("the element %.40q is among the rows", x.name)
		case x.is("sheetData"):
			r.inData = true
		case x.is("cols"):
			x.each("col", r.readColumns)
		case x.is("mergeCells"):
			x.each("mergeCell", r.readMerge)
		default:
			x.skip()
		}
	}
	return nil, r.x.finish()
}

// Finish passes over the remaining rows, and verifies the checksum of the sheet.
func (r *Rows) Finish() error {
	r.ended = true
	return r.x.finish()
}

// Close releases the sheet.
func (r *Rows) Close() error { return r.part.Close() }

func (r *Rows) readColumns() {
	left, _ := strconv.Atoi(r.x.attr("min")) // a bad number costs only a notice
	right, _ := strconv.Atoi(r.x.attr("max"))
	if isTrue(r.x.attr("hidden")) && left > 0 && right >= left && len(r.HiddenColumns) < MaxColumns {
		r.HiddenColumns = append(r.HiddenColumns, Range{Left: left, Right: right})
	}
	r.x.skip()
}

func (r *Rows) readMerge() {
	switch m, ok := ParseRange(r.x.attr("ref")); {
	case !ok:
		r.x.fail("the merged range %.40q is malformed", r.x.attr("ref"))
	case len(r.Merges) == maxMerges:
		r.x.exceed("more than %d merged ranges", maxMerges)
	case min(m.Top, m.Left, m.Bottom, m.Right) > 0:
		r.Merges = append(r.Merges, m)
	}
	r.x.skip()
}

func (r *Rows) readRow() {
	x, previous := r.x, r.row.Number
	r.row, r.data, r.placed = Row{Number: previous + 1, Cells: r.row.Cells[:0]}, r.data[:0], false
	for _, a := range x.attrs {
		switch string(a.name) {
		case "r":
			r.row.Number, r.placed = parseCount(a.value)
			if !r.placed {
				x.fail("a row has the number %.20q", a.value)
			}
		case "hidden":
			r.row.Hidden = isTrue(string(a.value))
		}
	}
	for column := 0; x.child(); {
		switch string(x.name) {
		case "c":
			column = r.readCell(column)
		case "extLst":
			x.skip()
		default:
			x.fail("the element %.40q is among the cells", x.name)
		}
		if len(r.data) > MaxRowBytes {
			x.exceed("a row of more than %d MiB", MaxRowBytes>>20)
		}
	}
	if r.row.Number <= previous || r.row.Number > lastRow {
		x.fail("row %d cannot follow row %d", r.row.Number, previous)
	}
}

// storage is how a cell stores its value.
type storage uint8

const (
	asNumber storage = iota
	asSharedString
	asString
	asBoolean
	asError
	asISO
)

// readCell consumes the cell after a column, and returns the cell's column.
func (r *Rows) readCell(previous int) int {
	x, c := r.x, Cell{Column: previous + 1}
	var styleIndex []byte
	as := asNumber
	for _, a := range x.attrs {
		switch string(a.name) {
		case "r":
			column, row, ok := parsePlace(a.value)
			if !r.placed {
				r.row.Number, r.placed = row, true
			}
			c.Column = column
			if !ok || row != r.row.Number || column <= previous {
				x.fail("the cell %.20q is out of place in row %d", a.value, r.row.Number)
			}
		case "s":
			styleIndex = a.value
		case "t":
			as = r.storageOf(a.value)
		}
	}
	if c.Column > MaxColumns {
		x.fail("row %d has more than %d cells", r.row.Number, MaxColumns)
	}
	s, start, hasText := r.book.style(x, styleIndex), len(r.data), false
	r.stored = r.stored[:0]
	for x.child() {
		switch name := string(x.name); {
		case name == "is":
			r.data, as, hasText = x.richText(r.data[:start]), asString, true
		case name == "v" && as == asString && len(r.data) == start:
			r.data, hasText = x.escapedText(r.data), true
		case name == "v" && as != asString:
			r.stored = x.text(r.stored[:0])
		case name == "f":
			r.formula = x.text(r.formula[:0])
			c.Formula = true
			c.From, c.To, c.Total = summedRows(r.formula, c.Column)
		default:
			x.skip()
		}
	}
	switch stored := bytes.TrimSpace(r.stored); {
	case hasText:
		c.Kind = Text
	case len(stored) > 0:
		c.Kind, c.Zero = r.appendValue(stored, as, s, c.Column), c.Formula && as == asNumber && string(stored) == "0"
	case c.Formula:
		c.Kind = Uncalculated
	default:
		return c.Column
	}
	c.Text, c.Bold = r.data[start:len(r.data):len(r.data)], s.bold
	r.row.Cells = append(r.row.Cells, c)
	return c.Column
}

func (r *Rows) storageOf(attribute []byte) storage {
	switch string(attribute) {
	case "n", "":
		return asNumber
	case "s":
		return asSharedString
	case "str", "inlineStr":
		return asString
	case "b":
		return asBoolean
	case "e":
		return asError
	case "d":
		return asISO
	}
	r.x.fail("a cell in row %d has the type %.20q", r.row.Number, attribute)
	return asNumber
}

// appendValue appends a stored value to the row's data.
func (r *Rows) appendValue(stored []byte, as storage, s style, column int) (kind Kind) {
	ok := true
	switch as {
	case asNumber:
		r.data, kind, ok = r.book.appendNumber(r.data, stored, s)
	case asSharedString:
		var i int
		if i, ok = parseCount(stored); ok && i < len(r.book.strings.ends) && r.x.err == nil {
			r.data, r.x.err = r.book.strings.append(r.data, i)
			return Text
		}
		ok = false
	case asBoolean:
		value := isTrue(string(stored))
		r.data, kind, ok = strconv.AppendBool(r.data, value), Boolean, value || string(stored) == "0" || string(stored) == "false"
	case asError:
		r.data, kind, ok = append(r.data, stored...), Error, utf8.Valid(stored)
	case asISO:
		r.data, kind = r.book.appendISO(r.data, stored, s.meaning)
		ok = utf8.Valid(stored)
	}
	if !ok {
		r.x.fail("cell %s cannot have the value %.40q", Place(column, r.row.Number), stored)
	}
	return kind
}

// sum matches a sum over a range, or over a column of a table in its row of totals.
var sum = regexp.MustCompile(`^(?:SUM\(|SUBTOTAL\(\d+,)\$?([A-Z]+)\$?(\d{1,7}):\$?([A-Z]+)\$?(\d{1,7})\)$|^SUBTOTAL\(1\d\d,[^\[(]*\[[^@#\[\]]*\]\)$`)

// summedRows reports whether a formula sums up a column, and which of its rows.
func summedRows(formula []byte, column int) (from, to int32, ok bool) {
	if !bytes.HasPrefix(formula, []byte("SU")) {
		return 0, 0, false
	}
	m := sum.FindSubmatch(formula)
	if m == nil || m[1] == nil {
		return 0, 0, m != nil
	}
	first, _ := parseCount(m[2])
	last, _ := parseCount(m[4])
	return int32(first), int32(last), bytes.Equal(m[1], m[3]) && string(m[1]) == Place(column, 0)
}
