package csvsniff

import "slices"

// Ragged says that rows may differ in their number of fields, which is then weak evidence.
type Ragged struct {
	Pad   bool // short rows are data
	Width int  // of a good row, or 0 if it is not known
}

// relocate corrects a reading in which some rows do not fit. Without it, a header above many bad rows would pass for a title.
func (r *reading) relocate(s *sniffer) {
	if !r.hasTitles(s) {
		r.start = 0
	}
	titles, rows := r.rows[:r.start], r.rows[r.start:]
	own, widest, split, widths := len(rows[0].fields), 0, 0, map[int]int{}
	for _, o := range rows {
		widths[len(o.fields)]++
		if widest = max(widest, len(o.fields)); len(o.fields) > 1 {
			split++
		}
	}
	even, alone := &reading{dialect: r.dialect}, *s
	for _, o := range rows {
		even.rows = append(even.rows, o.resized(own))
	}
	alone.Skip = new(0) // turns the search for titles off
	even.locate(&alone)
	r.verdict, r.header, r.named, r.unclearStart = even.verdict, even.header, even.named, false
	switch usual := newTable(rows).width; {
	case r.rowNames && r.header:
	case s.Ragged.Pad && own == 1 && split*2 >= len(rows):
		r.width = widest
	case s.Ragged.Pad || r.header || widths[own] > 1 || widths[usual]*2 <= len(rows):
		r.width = own
	default: // The first row is the bad one.
		r.width = usual
	}
	fitting := 0
	if s.Ragged.Width == 0 || s.Ragged.Width == r.width {
		fitting = widths[r.width]
	}
	if r.width == 1 {
		split = fitting
	}
	r.share = float64(fitting+split) / float64(2*(len(r.rows)+r.malformed))
	r.rowNames = r.rowNames && r.header
	r.table = even.table
	r.table.rows = slices.Concat(titles, even.rows)
}

// hasTitles reports whether the rows above the start are titles beyond doubt.
func (r *reading) hasTitles(s *sniffer) bool {
	if r.start == 0 || !r.header || r.unclearStart || s.dataAbove(r) > 0 {
		return false
	}
	if r.named || r.provenHeader() {
		return r.rows[0].filled < r.rows[r.start].filled || r.rows[r.start].afterBlank
	}
	return !s.Ragged.Pad && !slices.ContainsFunc(r.rows[:r.start], func(o row) bool { return o.filled > 1 && !o.isComment() })
}

// resized returns the row cut or padded to a number of fields.
func (r *row) resized(width int) row {
	out := *r
	out.fields, out.families, out.quoted = resized(r.fields, width), resized(r.families, width), resized(r.quoted, width)
	out.used, out.filled = min(r.used, width), min(r.filled, width)
	return out
}

func resized[T any](values []T, n int) []T {
	out := make([]T, n)
	copy(out, values)
	return out
}
