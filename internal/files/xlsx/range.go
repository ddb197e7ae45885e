package xlsx

import (
	"cmp"
	"strconv"
	"strings"
)

// The size of a sheet in Excel.
const (
	MaxRows    = 1 << 20
	MaxColumns = 1 << 14
)

// lastRow is the last row that is read. LibreOffice can have more rows than Excel.
const lastRow = 1 << 24

// Range is a rectangle of cells, with its edges. Rows and columns count from 1. An edge that
// is 0 is open.
type Range struct{ Top, Left, Bottom, Right int }

// HasRow reports whether the range meets a row.
func (r Range) HasRow(row int) bool { return row >= r.Top && (r.Bottom == 0 || row <= r.Bottom) }

// HasColumn reports whether the range meets a column.
func (r Range) HasColumn(column int) bool {
	return column >= r.Left && (r.Right == 0 || column <= r.Right)
}

// ParseRange reads B2:D9, B2:D, B:D or 2:9. B2 alone is open to the right and downwards.
func ParseRange(text string) (r Range, ok bool) {
	first, last, closed := strings.Cut(strings.ToUpper(strings.ReplaceAll(strings.TrimSpace(text), "$", "")), ":")
	r.Left, r.Top, ok = parsePlace([]byte(first))
	if !ok || !closed {
		return r, ok && r.Left > 0 && r.Top > 0
	}
	r.Right, r.Bottom, ok = parsePlace([]byte(last))
	return r, ok && r.Top <= cmp.Or(r.Bottom, lastRow) && r.Left <= cmp.Or(r.Right, MaxColumns)
}

func (r Range) String() string {
	return strings.TrimSuffix(Place(r.Left, r.Top)+":"+Place(r.Right, r.Bottom), ":")
}

// parsePlace reads B2, B or 2. What is missing is 0.
func parsePlace(p []byte) (column, row int, ok bool) {
	i := 0
	for ; i < len(p) && i < 3 && p[i]-'A' < 26; i++ {
		column = column*26 + int(p[i]-'A') + 1
	}
	if i == len(p) {
		return column, 0, i > 0 && column <= MaxColumns
	}
	row, ok = parseCount(p[i:])
	return column, row, ok && row > 0 && row <= lastRow && column <= MaxColumns
}

// parseCount reads up to 9 digits.
func parseCount(p []byte) (n int, ok bool) {
	for _, c := range p {
		if c-'0' > 9 {
			return 0, false
		}
		n = n*10 + int(c-'0')
	}
	return n, len(p) > 0 && len(p) < 10
}

// Place returns the name of a cell, such as B2. It leaves out a column or a row that is 0.
func Place(column, row int) string {
	name := appendColumn(nil, column)
	if row > 0 {
		name = strconv.AppendInt(name, int64(row), 10)
	}
	return string(name)
}

func appendColumn(dst []byte, column int) []byte {
	if column == 0 {
		return dst
	}
	return append(appendColumn(dst, (column-1)/26), byte('A'+(column-1)%26))
}
