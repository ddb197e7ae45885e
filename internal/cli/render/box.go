package render

import (
	"bufio"
	"strings"
)

// wrapMark follows a line of a cell that continues below. It takes the place of the space before the border.
const wrapMark = "↵"

// box draws the rows of one page in a layout.
type box struct {
	columns []column
	layout  layout
	wraps   bool // long lines are wrapped instead of truncated
	lost    bool // some cell has lost text
}

// cellLine is one line of a cell on the screen.
type cellLine struct {
	text      string
	continues bool
}

// draw writes the table. Errors stay in out until it is flushed.
func (b *box) draw(out *bufio.Writer, rows [][]string) {
	names := make([]string, len(b.columns))
	for i, c := range b.columns {
		names[i] = c.name
	}
	b.drawRule(out, "┌", "┬", "┐")
	b.drawRow(out, b.rowLines(names, true))
	b.drawRule(out, "├", "┼", "┤")
	for _, row := range rows {
		b.drawRow(out, b.rowLines(row, false))
	}
	b.drawRule(out, "└", "┴", "┘")
}

func (b *box) drawRule(out *bufio.Writer, left, middle, right string) {
	rules := make([]string, len(b.layout))
	for i, s := range b.layout {
		rules[i] = strings.Repeat("─", s.width+2)
	}
	_, _ = out.WriteString(left + strings.Join(rules, middle) + right + "\n")
}

func (b *box) drawRow(out *bufio.Writer, cells [][]cellLine) {
	for n := range rowHeight(cells) {
		for i, s := range b.layout {
			var line cellLine
			if n < len(cells[i]) {
				line = cells[i][n]
			}
			_, _ = out.WriteString("│ " + b.padded(s, line))
		}
		_, _ = out.WriteString("│\n")
	}
}

// padded returns a line of a cell, up to the border on its right.
func (b *box) padded(s slot, line cellLine) string {
	padding := strings.Repeat(" ", max(s.width-displayWidth(line.text), 0))
	end := " "
	if line.continues {
		end = wrapMark
	}
	alignsRight := s.column != gap && b.columns[s.column].number
	if alignsRight {
		return padding + line.text + end
	}
	return line.text + padding + end
}

// rowLines returns the lines of each slot in a row.
func (b *box) rowLines(row []string, isHeader bool) [][]cellLine {
	cells := make([][]cellLine, len(b.layout))
	for i, s := range b.layout {
		if s.column == gap {
			cells[i] = []cellLine{{text: ellipsis}}
			continue
		}
		isNumber := b.columns[s.column].number && !isHeader
		for line := range strings.SplitSeq(row[s.column], "\n") {
			cells[i] = b.appendFitted(cells[i], line, s.width, isNumber)
		}
	}
	return cells
}

// appendFitted appends one line of a value, truncated or wrapped to a width.
func (b *box) appendFitted(lines []cellLine, line string, width int, isNumber bool) []cellLine {
	switch {
	case displayWidth(line) <= width:
		return append(lines, cellLine{text: line})
	case b.wraps:
		parts, whole := wrap(line, width)
		for i, part := range parts {
			lines = append(lines, cellLine{text: part, continues: i < len(parts)-1})
		}
		b.lost = b.lost || !whole
		return lines
	case isNumber: // its first digits would read as a smaller number
		line = ellipsis
	default:
		line = truncate(line, width)
	}
	b.lost = true
	return append(lines, cellLine{text: line})
}

// height returns the number of lines that rows take.
func (b box) height(rows [][]string) (lines int) {
	for _, row := range rows {
		lines += rowHeight(b.rowLines(row, false))
	}
	return lines
}

func rowHeight(cells [][]cellLine) (height int) {
	for _, lines := range cells {
		height = max(height, len(lines))
	}
	return height
}
