package textrows

import (
	"bytes"
	"slices"
)

// HidesRows reports whether several lines of one record could each be a row of width fields. Two stray quotes make such a
// record of all lines between them.
func (d *Dialect) HidesRows(record []byte, width int) bool {
	end := []byte("\n")
	if d.BareCR && !bytes.Contains(record, end) {
		end = []byte("\r")
	}
	if !bytes.Contains(record, end) {
		return false
	}
	rows := 0
	for line := range bytes.SplitSeq(record, end) {
		if bytes.Count(line, []byte(d.Delimiter)) >= width-1 {
			rows++
		}
	}
	return rows > 1
}

// fit gives the row whose cells start at first the width of a ragged shape, if no value is lost by that.
func (s *CSV) fit(b *Block, record []byte, first int, e *extent) outcome {
	width, cells := s.shape.Width, b.Cells[first:]
	switch {
	case width == 0 || s.shape.Header || b.isEmpty(Row{first: int32(first), n: int32(len(cells))}, true):
	case e.fields > width && len(cells) == e.fields && !slices.ContainsFunc(cells[width:], func(c Cell) bool { return c.start != c.end }):
		b.Cells, e.fields = b.Cells[:first+width], width
	case e.breaks > 0 && s.dialect.HidesRows(record, width):
		return unclosed
	case s.shape.Pad:
		for ; e.fields < width; e.fields++ {
			b.Cells = append(b.Cells, NewCell(Null, 0, 0))
		}
	}
	return complete
}
