package xlsxtable

import (
	"bytes"
	"slices"
	"strings"

	"skein/internal/files/csvsniff"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/internal/files/xlsx"
	"skein/sqlstate"
)

const (
	// maxHeaderRows bounds the rows that merged cells join into one header.
	maxHeaderRows = 4
	// maxLeading bounds the merged ranges that the search for the header looks at.
	maxLeading = 8192
	// maxTitles bounds the titles above a single column.
	maxTitles = 10
)

// locateStart finds the header and the first row of the data.
func (f *finder) locateStart() error {
	sample := f.outline.sample
	if len(sample) > 0 {
		// Only the merged ranges of the sample matter here.
		last := sample[len(sample)-1].Number
		f.leading = slices.DeleteFunc(slices.Clone(f.outline.merges), func(m xlsx.Range) bool { return m.Top > last || !f.outline.area.HasRow(m.Top) })
		slices.SortStableFunc(f.leading, func(a, b xlsx.Range) int { return a.Top - b.Top })
		f.leading = f.leading[:min(len(f.leading), maxLeading)]
	}
	top, header, err := max(f.outline.area.Top, 1), false, error(nil)
	switch {
	case f.book.Exported && f.outline.area.Top <= 1:
		header = isOn(f.Header) || f.Header == nil && len(sample) > 0 && sample[0].Number == 1 && isBold(sample[0])
	case len(sample) == 0:
		return f.noValues()
	case isOff(f.Header):
		top = sample[0].Number
	default:
		top, header, err = f.sniff()
	}
	f.Top, f.First = top, top
	if header {
		f.First = f.headerEnd(top) + 1
	}
	if f.First > top+1 {
		f.notice("rows %d to %d are joined into one header; %s overrides this", top, f.First-1, f.option("fill_merged", "false"))
	}
	return err
}

// sniff applies the rules for the titles and the header of a CSV file. Bold type decides where
// they find no header.
func (f *finder) sniff() (top int, header bool, _ error) {
	rows := f.joinGroups()
	searched, titles := f.outline.area.Top == 0, 0
	single := searched && len(usedColumns(rows)) == 1
	if single {
		titles = f.countTitlesOfColumn(rows)
	} else if searched {
		titles = countTitles(rows)
	}
	columns := usedColumns(rows[titles:])
	if len(columns) > f.MaxColumns {
		return 0, false, f.tooWide()
	}
	none := new(false)
	given := csvsniff.Given{
		Delimiter: ",", Quote: new(byte('"')), Escape: new(byte(0)), BareCR: none, SkipSpace: none,
		IsColumn: f.IsColumn, Conventions: &textcol.Conventions{Syntax: f.Conventions.Syntax},
	}
	if !searched {
		given.Skip = new(0)
	} else if single && titles > 0 {
		given.Skip = new(rows[titles].Number - 1)
	}
	found := csvsniff.Sniff(asCSV(rows, columns, titles), true, given)
	at := max(0, slices.IndexFunc(rows, func(r xlsx.Row) bool { return r.Number > found.Shape.SkipLines }))
	header, unclear := found.Shape.Header, found.Unclear
	wide := len(rows[titles].Cells)*2 > len(columns)
	switch {
	case header && unclear == nil:
	case isOn(f.Header) && (wide || !searched), wide && standsOut(rows, titles):
		at, header, unclear = titles, true, nil
	case isOn(f.Header):
		header = true
	}
	if at > 0 && unclear == nil {
		start := csvsniff.Start{Line: int64(rows[at].Number), Header: header, Bold: standsOut(rows, at)}
		switch line, continues := csvsniff.ListAbove(f.withTitles(rows), given, start); {
		case continues:
			at, header = 0, true
		case line > 0:
			return 0, false, sqlstate.New(sqlstate.BadCopyFormat, "in the sheet %q, row %d may be a title or a part of the table", f.Table.Sheet, line).
				WithHint("%s ignores the rows above row %d, and %s starts with the first. %s or %s says whether the table has a header.",
					f.option("range", xlsx.Place(columns[0], rows[at].Number)), rows[at].Number, f.option("range", xlsx.Place(usedColumns(rows)[0], rows[0].Number)),
					f.option("header", "true"), f.option("header", "false"))
		}
	}
	top = rows[at].Number
	if unclear != nil {
		return 0, false, sqlstate.New(sqlstate.BadCopyFormat, "in the sheet %q, %s", f.Table.Sheet, found.UnclearRows).
			WithHint("Give the table's cells or its first cell, as in %s, with %s or %s.",
				f.option("range", xlsx.Place(rows[at].Cells[0].Column, top)), f.option("header", "true"), f.option("header", "false"))
	}
	if at > 0 {
		f.notice("the table starts in row %d, and the rows above are ignored; %s overrides this", top, f.option("range", ""))
	}
	switch {
	case f.Header != nil:
	case !header:
		f.notice("row %d looks like data, so the table has no header; %s overrides this", top, f.option("header", "true"))
	case found.Doubtful && !standsOut(rows, at):
		f.notice("row %d is taken as the header; %s loads it as data", top, f.option("header", "false"))
	}
	return top, header, nil
}

func isBold(row xlsx.Row) bool {
	return !slices.ContainsFunc(row.Cells, func(c xlsx.Cell) bool { return !c.Bold })
}

// standsOut reports whether row i is bold, and the next one is not.
func standsOut(rows []xlsx.Row, i int) bool {
	return isBold(rows[i]) && (i+1 == len(rows) || !isBold(rows[i+1]))
}

// countTitles counts the first rows that have one value each, if the other rows are unlike
// them: most have several values, or none has a value in that column.
func countTitles(rows []xlsx.Row) int {
	n, wide := slices.IndexFunc(rows, func(r xlsx.Row) bool { return len(r.Cells) > 1 }), 0
	for _, r := range rows {
		if len(r.Cells) > 1 {
			wide++
		}
	}
	if n > 0 && namesSecondColumn(rows, n-1) {
		return n - 1
	}
	if wide > 1 && wide*2 > len(rows)-n {
		return n
	}
	column := rows[0].Cells[0].Column
	n = slices.IndexFunc(rows, func(r xlsx.Row) bool { return len(r.Cells) > 1 || r.Cells[0].Column != column })
	if n < 0 || n > maxTitles || slices.Contains(usedColumns(rows[n:]), column) {
		return 0
	}
	return n
}

// countTitlesOfColumn counts the titles of a sheet with one column. They have several words or
// an empty row below them, and precede an evident name.
func (f *finder) countTitlesOfColumn(rows []xlsx.Row) int {
	isName := func(c xlsx.Cell) bool {
		return isCommonName(c) || f.IsColumn != nil && f.IsColumn(oneLine(string(c.Text)))
	}
	for n := 1; n <= maxTitles && n+1 < len(rows); n++ {
		title, own := rows[n-1].Cells[0], rows[n].Cells[0]
		apart := rows[n].Number > rows[n-1].Number+1
		if title.Kind != xlsx.Text || isName(title) || !apart && !strings.Contains(oneLine(string(title.Text)), " ") {
			break
		}
		if own.Kind == xlsx.Text && (isName(own) && !isName(rows[n+1].Cells[0]) || standsOut(rows, n) && (title.Bold || apart && n == 1)) {
			return n
		}
		if standsOut(rows, n-1) && !apart {
			break
		}
	}
	return 0
}

// namesSecondColumn reports whether the only value of row i is the header of two columns, of
// which the first has no name. pandas writes one column and its index that way.
func namesSecondColumn(rows []xlsx.Row, i int) bool {
	own, next, columns := rows[i], rows[i+1], usedColumns(rows[i+1:])
	return len(columns) == 2 && own.Cells[0].Column == columns[1] && own.Cells[0].Kind == xlsx.Text && next.Number == own.Number+1 &&
		!standsOut(rows, i+1) && !isCommonName(next.Cells[0]) && (next.Cells[0].Kind != xlsx.Text || !namesTyped(rows, i+1))
}

// namesTyped reports whether row i has a text above a value that is not text.
func namesTyped(rows []xlsx.Row, i int) bool {
	return i+1 < len(rows) && slices.ContainsFunc(rows[i].Cells, func(c xlsx.Cell) bool {
		return c.Kind == xlsx.Text && cellAt(rows[i+1].Cells, c.Column).Kind > xlsx.Text
	})
}

func isCommonName(c xlsx.Cell) bool { return csvsniff.IsCommonName(oneLine(string(c.Text))) }

func usedColumns(rows []xlsx.Row) (columns []int) {
	for _, r := range rows {
		for _, c := range r.Cells {
			columns = append(columns, c.Column)
		}
	}
	slices.Sort(columns)
	return slices.Compact(columns)
}

// withTitles spells rows and their titles as CSV. A lone value that is merged across columns becomes a comment.
func (f *finder) withTitles(rows []xlsx.Row) []byte {
	rows = slices.Clone(rows)
	for i, r := range rows {
		if c := r.Cells[0]; len(r.Cells) == 1 && slices.ContainsFunc(f.leading, func(m xlsx.Range) bool { return m.Top == r.Number && m.Left == c.Column && m.Right > m.Left }) {
			rows[i].Cells = []xlsx.Cell{{Column: c.Column, Kind: xlsx.Text, Text: []byte("# title")}}
		}
	}
	return asCSV(rows, usedColumns(rows), 0)
}

// asCSV spells rows for package csvsniff, each in the line with its number. The first titles
// rows become comments, unless they have a number in one of the columns.
func asCSV(rows []xlsx.Row, columns []int, titles int) (text []byte) {
	const enough = 200 // bytes of a value
	line := 1
	for i, r := range rows {
		text, line = append(text, bytes.Repeat([]byte("\n"), r.Number-line)...), r.Number
		if i < titles && (r.Cells[0].Kind != xlsx.Number || !slices.Contains(columns, r.Cells[0].Column)) {
			text = append(append(text, "# title"...), bytes.Repeat([]byte(","), len(columns)-1)...)
			continue
		}
		for i, column := range columns {
			if i > 0 {
				text = append(text, ',')
			}
			switch c := cellAt(r.Cells, column); c.Kind {
			case xlsx.Uncalculated:
				text = append(text, '0')
			case xlsx.Error:
			case xlsx.Text:
				value := strings.ToValidUTF8(string(c.Text[:min(len(c.Text), enough)]), "")
				text = textrows.AppendQuoted(text, []byte(oneLine(value)))
			default:
				text = append(text, c.Text...)
			}
		}
	}
	return append(text, '\n')
}

// oneLine trims a name, and replaces each line break by a space.
func oneLine(name string) string {
	lines := strings.FieldsFunc(name, func(r rune) bool { return r == '\n' || r == '\r' || r == 0 })
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return strings.TrimSpace(strings.Join(lines, " "))
}

// joinGroups returns the sample with the first header of several rows as one row.
func (f *finder) joinGroups() []xlsx.Row {
	const leadingRows = 60
	sample := f.outline.sample
	for i, r := range sample[:min(len(sample), leadingRows)] {
		if !f.hasSubheader(r.Number, r.Number) && f.indexRow(r.Number) == 0 {
			continue
		}
		bottom := f.headerEnd(r.Number)
		end := i + 1
		for end < len(sample) && sample[end].Number <= bottom {
			end++
		}
		joined := xlsx.Row{Number: r.Number}
		for _, column := range usedColumns(sample[i:end]) {
			name := f.nameOf(column, r.Number, bottom)
			joined.Cells = append(joined.Cells, xlsx.Cell{Column: column, Kind: xlsx.Text, Text: []byte(name), Bold: true})
		}
		return slices.Concat(sample[:i], []xlsx.Row{joined}, sample[end:])
	}
	return sample
}

func (f *finder) row(number int) xlsx.Row {
	if at, found := slices.BinarySearchFunc(f.outline.sample, number, func(r xlsx.Row, number int) int { return r.Number - number }); found {
		return f.outline.sample[at]
	}
	return xlsx.Row{}
}

// headerEnd returns the last row of a header that starts in row top.
func (f *finder) headerEnd(top int) int {
	if last := f.indexRow(top); last > 0 {
		return last
	}
	bottom := top
	for bottom+1 < top+maxHeaderRows && (f.reachesBelow(top, bottom) || f.hasSubheader(top, bottom)) {
		bottom++
	}
	return bottom
}

// reachesBelow reports whether a merged name of a header goes on in the next row.
func (f *finder) reachesBelow(top, bottom int) bool {
	return slices.ContainsFunc(f.leading, func(m xlsx.Range) bool {
		return m.Top >= top && m.Top <= bottom && m.Bottom > bottom && m.Bottom < top+maxHeaderRows && cellAt(f.row(m.Top).Cells, m.Left).Kind != xlsx.Empty
	})
}

// hasSubheader reports whether a row has names that are merged across several columns, and the
// next row names those columns. The header starts in row top.
func (f *finder) hasSubheader(top, number int) bool {
	own, next, data := f.row(number), f.row(number+1), f.row(number+2)
	if len(data.Cells) == 0 { // pandas leaves a row for the names of the index
		data = f.row(number + 3)
	}
	var groups []xlsx.Range
	for _, m := range f.leading {
		if m.Bottom == number && m.Right > m.Left && cellAt(f.row(m.Top).Cells, m.Left).Kind != xlsx.Empty {
			groups = append(groups, m)
		}
	}
	if len(groups) == 0 || len(next.Cells) < 2 || number == top && len(own.Cells) == 1 && groups[0].Left <= next.Cells[0].Column { // a title
		return false
	}
	grouped, overlaps, allText, aboveTyped := 0, false, true, false
	for _, c := range next.Cells {
		if slices.ContainsFunc(groups, func(m xlsx.Range) bool { return m.HasColumn(c.Column) }) {
			grouped++
		} else if cellAt(own.Cells, c.Column).Kind != xlsx.Empty {
			overlaps = true
		}
		allText = allText && c.Kind == xlsx.Text
		aboveTyped = aboveTyped || cellAt(data.Cells, c.Column).Kind > xlsx.Text
	}
	switch {
	case grouped < 2:
		return false
	case f.reachesBelow(top, number), allText && aboveTyped, isBold(next) && !isBold(data):
		return true
	case overlaps, isBold(own) && !isBold(next):
		return false
	}
	return allText || grouped < len(next.Cells) || len(own.Cells) > len(groups)
}

// names returns the header of the table's columns, or nil.
func (f *finder) names() (names []string) {
	if f.First > f.Top {
		for _, column := range f.Columns {
			names = append(names, f.nameOf(column, f.Top, f.First-1))
		}
	}
	return names
}

// nameOf joins the names that some rows give a column, as in sales_q1.
func (f *finder) nameOf(column, top, bottom int) string {
	if c := cellAt(f.row(bottom).Cells, column); c.Kind != xlsx.Empty && bottom > top && f.indexRow(top) == bottom {
		return oneLine(string(c.Text)) // the names above it are those of the levels
	}
	var parts []string
	for number := top; number <= bottom; number++ {
		c := cellAt(f.row(number).Cells, column)
		if at := slices.IndexFunc(f.leading, func(m xlsx.Range) bool { return m.Top == number && m.HasColumn(column) }); at >= 0 && c.Kind == xlsx.Empty {
			c = cellAt(f.row(number).Cells, f.leading[at].Left)
		}
		if name := oneLine(strings.TrimSuffix(string(c.Text), " 00:00:00")); name != "" && !f.isUncalculated(c) {
			parts = append(parts, name)
		}
	}
	return strings.Join(parts, "_")
}
