package xlsxtable

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"skein/internal/files/textcol"
	"skein/internal/files/xlsx"
	"skein/sqlstate"
)

// Given is what is known before detection. Nil and empty fields are detected.
type Given struct {
	Sheet string // a name, or else a number from 1
	Range xlsx.Range
	Skip  *int

	Header, SkipEmpty, StopAtEmpty, FillMerged, SkipFooter *bool
	ErrorsAsNull                                           bool
	// IsColumn reports whether the target table has a column. It is nil without a table.
	IsColumn func(name string) bool
	// Positions is how many columns take the fields by position, or 0.
	Positions   int
	MaxColumns  int
	Conventions *textcol.Conventions
}

// Found is the table of a workbook. It has no columns if the workbook has no values.
type Found struct {
	Table
	Names    []string // nil without a header
	Profiles []textcol.Cells
	Rows     int64
	Notices  []string
}

type finder struct {
	Given
	Found
	book    *xlsx.Book
	outline *outline
	leading []xlsx.Range // the merged ranges that start in the outline's sample
	suspect int          // the last row that has the sum of a column, and a label such as Total sales or All
}

// Find chooses a sheet, locates its table, and profiles the columns. It reads the sheet twice,
// and once more if its last row may be a note or a total.
func Find(ctx context.Context, book *xlsx.Book, given Given) (*Found, error) {
	f := &finder{Given: given, book: book}
	sheet, ok, err := f.chooseSheet(ctx)
	if err != nil || !ok {
		return &f.Found, err
	}
	f.Table = Table{Sheet: sheet.Name, ErrorsAsNull: given.ErrorsAsNull}
	area := given.Range
	if given.Skip != nil {
		area.Top = max(area.Top, 1) + min(*given.Skip, 1<<30)
	}
	f.outline, err = readOutline(ctx, book, sheet, area)
	if err != nil {
		return nil, err
	}
	if isOff(f.FillMerged) {
		f.outline.merges = nil
	}
	f.Placeholders = book.Stale && f.outline.formulas > 0 && f.outline.results == 0
	for _, step := range []func() error{f.locateStart, f.checkJoined, f.locateColumns} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	if err := f.locateEnd(ctx); err != nil {
		return nil, err
	}
	f.merges = f.repeated(f.outline.merges)
	f.Fill = len(f.merges) > 0
	return &f.Found, f.survey(ctx)
}

func isOff(option *bool) bool { return option != nil && !*option }
func isOn(option *bool) bool  { return option != nil && *option }

func (f *finder) notice(format string, args ...any) {
	f.Notices = append(f.Notices, fmt.Sprintf(format, args...))
}

func (f *finder) option(name, value string) string { return f.Conventions.Syntax.Option(name, value) }

// notesName matches the names of sheets that document the other sheets.
var notesName = regexp.MustCompile(`(?i)^\s*(notes?|read[ _]?me|info(rmation)?|about|cover([ _]?(sheet|page))?|contents|instructions|disclaimer|legend)\s*$`)

// chooseSheet returns the given sheet, or else the first with values. Hidden sheets and notes
// come last. ok is false if no sheet has values.
func (f *finder) chooseSheet(ctx context.Context) (_ xlsx.Sheet, ok bool, _ error) {
	all, name := f.book.Sheets, f.Given.Sheet
	if name != "" {
		at := slices.IndexFunc(all, func(s xlsx.Sheet) bool { return s.Name == name })
		if at < 0 {
			at = slices.IndexFunc(all, func(s xlsx.Sheet) bool { return strings.EqualFold(strings.TrimSpace(s.Name), strings.TrimSpace(name)) })
		}
		if n, err := strconv.Atoi(name); at < 0 && err == nil && n >= 1 && n <= len(all) {
			at = n - 1
			f.notice("no sheet is named %q, so the one at that position is read: %q", name, all[at].Name)
		}
		if at < 0 {
			return xlsx.Sheet{}, false, sqlstate.New(sqlstate.UndefinedObject, "the workbook has no sheet %.80q", name).WithHint("Its sheets are %s.", sheetNames(all))
		}
		return all[at], true, nil
	}
	var filled []xlsx.Sheet
	for _, s := range all {
		found := false
		if _, err := scan(ctx, f.book, s, func(row *xlsx.Row) bool {
			found = slices.ContainsFunc(row.Cells, func(c xlsx.Cell) bool { return !isBlank(c) }) || f.book.Exported
			return !found
		}); err != nil {
			return s, false, err
		}
		if found {
			filled = append(filled, s)
		}
	}
	if filled == nil {
		return xlsx.Sheet{}, false, nil
	}
	rank := func(s xlsx.Sheet) int {
		if s.Hidden {
			return 2
		} else if notesName.MatchString(s.Name) {
			return 1
		}
		return 0
	}
	chosen := slices.MinFunc(filled, func(a, b xlsx.Sheet) int { return cmp.Compare(rank(a), rank(b)) })
	if others := slices.DeleteFunc(filled, func(s xlsx.Sheet) bool { return s == chosen }); len(others) > 0 {
		f.notice("only the sheet %s is read, and not %s; %s reads another", sheetNames([]xlsx.Sheet{chosen}), sheetNames(others), f.option("sheet", others[0].Name))
	} else if chosen.Hidden {
		f.notice("the hidden sheet %q is read, because no other has values", chosen.Name)
	}
	return chosen, true, nil
}

// sheetNames lists the first sheets.
func sheetNames(sheets []xlsx.Sheet) string {
	const most = 20
	var names []string
	for _, s := range sheets[:min(len(sheets), most)] {
		if names = append(names, fmt.Sprintf("%.40q", s.Name)); s.Hidden {
			names[len(names)-1] += " (hidden)"
		}
	}
	if len(sheets) > most {
		names = append(names, fmt.Sprintf("and %d more", len(sheets)-most))
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// locateColumns takes the columns that have a value in the table's rows. Without a header,
// empty ones count too if the target needs them.
func (f *finder) locateColumns() error {
	for _, m := range f.outline.merges {
		if m.Top < f.outline.area.Top && m.Bottom >= f.First && f.outline.area.HasColumn(m.Left) { // its value is above the range
			f.outline.lastRows[m.Left] = max(f.outline.lastRows[m.Left], m.Bottom)
		}
	}
	for column, last := range f.outline.lastRows {
		if last >= f.Top {
			f.Columns = append(f.Columns, column)
		}
	}
	area, n := f.outline.area, f.Positions
	left := max(area.Left, 1)
	if f.Top == f.First && n > len(f.Columns) && area.HasColumn(left+n-1) && left+n-1 <= xlsx.MaxColumns && slices.Max(append(f.Columns, 0)) < left+n {
		f.Columns = nil
		for i := range n {
			f.Columns = append(f.Columns, left+i)
		}
	}
	switch {
	case len(f.Columns) == 0:
		return f.noValues()
	case len(f.Columns) > f.MaxColumns:
		return f.tooWide()
	}
	f.Names = f.names()
	for row := f.Top; row < f.First; row++ {
		cells := f.row(row).Cells
		if at := slices.IndexFunc(cells, f.isUncalculated); at >= 0 {
			f.notice("the formula in cell %s of the header was never calculated, so it gives no name", xlsx.Place(cells[at].Column, row))
		}
	}
	return nil
}

func (f *finder) noValues() error {
	place := ""
	if f.outline.area != (xlsx.Range{}) {
		place = " in the range " + f.outline.area.String()
	}
	return sqlstate.New(sqlstate.BadCopyFormat, "the sheet %q has no values%s", f.Table.Sheet, place)
}

func (f *finder) tooWide() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the sheet %q has values in more than %d columns, which is the limit of a table", f.Table.Sheet, f.MaxColumns).
		WithHint("%s selects some.", f.option("range", "A:Z"))
}
