package render

import "slices"

// The widths down to which a column shrinks before other columns are hidden.
const (
	// Text keeps a quarter of the terminal, within these bounds.
	minTextWidth, maxTextWidth = 10, 20
	// Text that must be shown in full keeps less, because wrapping loses nothing.
	wrappedTextWidth = 6
	// Dates and times keep their seconds, and an ellipsis.
	temporalWidth = 20
	// Numbers keep 38 digits, a sign, a leading zero and a point.
	numberWidth = 41
)

// A line has a left border. Each column adds two spaces and its right border.
const (
	leftBorderWidth = 1
	columnOverhead  = 3
)

// column is what the layout knows of a column of one page.
type column struct {
	name             string
	number, temporal bool
	valueWidth       int // of the widest line among the values
}

// fullWidth returns the width at which the name and all values fit.
func (c column) fullWidth() int { return max(widestLine(c.name), c.valueWidth) }

// minWidth returns the width down to which the column shrinks, if text shrinks to textWidth.
func (c column) minWidth(textWidth int) int {
	width := min(c.fullWidth(), textWidth)
	switch {
	case c.number:
		return max(width, min(c.valueWidth, numberWidth))
	case c.temporal:
		return max(width, min(c.valueWidth, temporalWidth))
	}
	return width
}

// slot is a column on the screen.
type slot struct {
	column int // an index, or gap
	width  int
}

// gap is the column of the slot that stands for all hidden columns.
const gap = -1

// layout is the slots of a table from left to right. It is empty if the terminal is too narrow for one column.
type layout []slot

// newLayout chooses the columns and their widths for a terminal.
func newLayout(columns []column, fit Fit) layout {
	textWidth := min(max(fit.Width/4, minTextWidth), maxTextWidth)
	if fit.Wrap {
		textWidth = wrappedTextWidth
	}
	l := make(layout, len(columns))
	for i, c := range columns {
		l[i] = slot{column: i, width: c.minWidth(textWidth)}
	}
	if l.width() > fit.Width {
		l = l.hideMiddle(fit.Width)
	}
	l.widen(columns, fit.Width-l.width())
	return l
}

// width returns the width of the table's lines.
func (l layout) width() int {
	width := leftBorderWidth
	for _, s := range l {
		width += s.width + columnOverhead
	}
	return width
}

// shown returns the number of columns that are not hidden.
func (l layout) shown() int {
	if slices.ContainsFunc(l, func(s slot) bool { return s.column == gap }) {
		return len(l) - 1
	}
	return len(l)
}

// shrinksNumber reports whether some slot is too narrow for one of its numbers.
func (l layout) shrinksNumber(columns []column) bool {
	return slices.ContainsFunc(l, func(s slot) bool {
		return s.column != gap && columns[s.column].number && s.width < columns[s.column].valueWidth
	})
}

// hideMiddle keeps the slots that fit a width, taking them from both ends in turn. The first one stays even if it must
// shrink below its minimum.
func (l layout) hideMiddle(width int) layout {
	var middle layout
	if len(l) > 1 {
		middle = layout{{column: gap, width: displayWidth(ellipsis)}}
	}
	room := width - middle.width() - columnOverhead
	if room < displayWidth(ellipsis) {
		return nil
	}
	l[0].width = min(l[0].width, room)
	room -= l[0].width

	take := func(s slot) bool {
		fits := s.width+columnOverhead <= room
		if fits {
			room -= s.width + columnOverhead
		}
		return fits
	}
	from, to := 1, len(l) // the hidden slots
	for took := true; took; {
		took = false
		if to-from > 1 && take(l[to-1]) {
			to, took = to-1, true
		}
		if to-from > 1 && take(l[from]) {
			from, took = from+1, true
		}
	}
	return slices.Concat(l[:from], middle, l[to:])
}

// widen shares spare width evenly among the slots that are narrower than their text.
func (l layout) widen(columns []column, spare int) {
	for grew := true; grew; {
		grew = false
		for i, s := range l {
			isShrunk := s.column != gap && s.width < columns[s.column].fullWidth()
			if isShrunk && spare > 0 {
				l[i].width++
				spare--
				grew = true
			}
		}
	}
}
