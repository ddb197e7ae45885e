package reader

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"strings"

	"skein/catalog"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/internal/files/xlsx"
	"skein/internal/files/xlsxtable"
	"skein/sql"
	"skein/sqlstate"
)

// workbookOptions apply only to workbooks.
var workbookOptions = []Option{
	{Name: "sheet", Help: "sheet of a workbook, by its name or its position from 1", want: "the name of one sheet", set: func(o *Options, v string) bool {
		return o.setSheet(v)
	}},
	{Name: "range", Help: "cells of a sheet, as in B3:F90, B:F, or B3 for all from there", want: "a range of cells in one sheet, such as B3:F90, B3:F, B:F, 3:90 or B3", set: func(o *Options, v string) (ok bool) {
		at := strings.LastIndexByte(v, '!') // a formula names the sheet before it
		o.workbook.Range, ok = xlsx.ParseRange(v[at+1:])
		return ok && (at < 0 || o.setSheet(strings.ReplaceAll(strings.Trim(v[:at], "'"), "''", "'")))
	}},
	flag("stop_at_empty", "end a sheet's table at its first empty row; false also loads notes and totals below it", func(o *Options, v bool) { o.workbook.StopAtEmpty = &v }),
	flag("skip_footer", "leave out the rows at the end of a sheet's table that look like notes or totals; false loads them", func(o *Options, v bool) { o.workbook.SkipFooter = &v }),
	flag("fill_merged", "give a merged cell's value to each of its rows, as by default; false ignores merging", func(o *Options, v bool) { o.workbook.FillMerged = &v }),
	flag("errors_as_null", "read cells with errors, and formulas without a stored value, as NULL", func(o *Options, v bool) { o.workbook.ErrorsAsNull = v }),
}

// setSheet reports false for a second sheet, which would silently replace the first.
func (o *Options) setSheet(name string) bool {
	o.workbook.Sheet = cmp.Or(o.workbook.Sheet, name)
	return name != "" && name == o.workbook.Sheet
}

// refuseWorkbookOptions fails if an option selects cells, but a file has none.
func (o *Options) refuseWorkbookOptions(l *Layout) error {
	if l.Format == XLSX || o.workbook.Sheet == "" && o.workbook.Range == (xlsx.Range{}) {
		return nil
	}
	return sqlstate.New(sqlstate.InvalidParameter, "%s and %s apply to workbooks, but the format of the file is %s", o.Syntax.Option("sheet", ""), o.Syntax.Option("range", ""), l.Format)
}

func (in *inspection) inspectWorkbook(ctx context.Context, info *fileInfo) (err error) {
	l := info.layout
	l.Conventions.Sheet = true
	book, err := xlsx.Open(ctx, info.file, l.limit(), l.stored(info.file))
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, book.Close()) }()
	given := in.workbook
	given.Skip, given.Header, given.SkipEmpty, given.MaxColumns, given.Conventions = in.skip, in.header, in.skipEmpty, sql.MaxColumns, &l.Conventions
	if in.Table != nil {
		names := newMatcher(in.Table)
		given.IsColumn = func(name string) bool { return names.find(name) >= 0 }
	}
	if in.Table != nil || in.names != nil {
		given.Positions = len(in.positions(info, sql.MaxColumns))
	}
	found, err := xlsxtable.Find(ctx, book, given)
	if err != nil {
		return err
	}
	info.parts, info.notices = []source.Part{{Rows: found.Rows, Bytes: info.file.Size()}}, append(info.notices, found.Notices...)
	if found.Columns == nil {
		return nil
	}
	l.Table, l.Shape = new(found.Table), textrows.Shape{Width: len(found.Columns), Header: found.Names != nil}
	profiles, lookTyped := make([]textcol.Profile, len(found.Profiles)), make([]bool, len(found.Profiles))
	for i := range profiles {
		p, typed := found.Profiles[i].Profile()
		profiles[i], lookTyped[i] = *p, typed && in.Table == nil && in.types == nil && !in.allText && !book.Exported
	}
	if err := in.nameColumns(info, found.Names, profiles); err != nil {
		return err
	}
	for _, c := range info.columns {
		if lookTyped[c.from.Field] {
			info.notice("column %q stays text, because all its cells are text; %s sets a type", c.name, in.Syntax.Option("types", catalog.QuoteIdent(c.name)+" TYPE"))
		}
	}
	return nil
}

// sheetScanner is the textrows.Scanner of a workbook's table.
type sheetScanner struct {
	*request
	book   *xlsx.Book
	rows   *xlsxtable.Rows
	wanted []bool // by field: a column reads it
}

func openWorkbook(ctx context.Context, r *request) (source.Batches, error) {
	l := r.layout
	s := &sheetScanner{request: r}
	t := &textBatches{request: r, stream: s, scanner: s, nulls: make([]int64, len(r.outputs)), ended: l.Table == nil || r.Parts != nil && len(r.Parts) == 0}
	ctx, cancel := context.WithCancel(ctx)
	parallelism := 1 // scans nothing unless it is asked
	if !t.ended {
		parallelism = parallelismFor(r.file, r.Parallelism)
		if err := s.open(ctx); err != nil {
			cancel()
			return nil, errors.Join(err, s.Close())
		}
	}
	t.blocks = newPipeline(ctx, s, parallelism, func() (*conversion, error) { return newConversion(r) })
	t.blocks.cancel = cancel
	return t, nil
}

func (s *sheetScanner) open(ctx context.Context) error {
	l := s.layout
	s.wanted = make([]bool, len(l.Table.Columns))
	for _, out := range s.outputs {
		if out.from.Field >= len(s.wanted) || l.Shape.Width != len(s.wanted) {
			return sqlstate.New(sqlstate.ProtocolViolation, "the layout is incomplete")
		} else if out.from.Field >= 0 {
			s.wanted[out.from.Field] = true
		}
	}
	book, err := xlsx.Open(ctx, s.file, l.limit(), l.stored(s.file))
	if err != nil {
		return err
	}
	s.book = book
	rows, err := l.Table.Open(ctx, book)
	if err == nil {
		s.rows = rows
	}
	return err
}

// Next implements textrows.Scanner.
func (s *sheetScanner) Next(b *textrows.Block) (bool, error) {
	return b.Fill(func() (bool, error) {
		row, err := s.rows.Next()
		if row == nil || err != nil {
			return false, err
		}
		var bad *sqlstate.Error
		for field, c := range row.Cells {
			kind, start := textrows.Bare, len(b.Data)
			switch {
			case s.layout.Table.IsNull(c) || !s.wanted[field]:
				kind, c.Text = textrows.Null, nil
			case c.Kind == xlsx.Uncalculated:
				bad = cmp.Or(bad, s.uncalculated(c, row.Number))
			case c.Kind != xlsx.Text && c.Kind != xlsx.Error:
			case bytes.IndexByte(c.Text, 0) >= 0:
				bad = cmp.Or(bad, sqlstate.New(sqlstate.InvalidByteSequence, "cell %s has a NUL character, which SQL text cannot hold", xlsx.Place(c.Column, row.Number)))
			default:
				kind = textrows.Quoted
			}
			b.Data = append(b.Data, c.Text...)
			b.Cells = append(b.Cells, textrows.NewCell(kind, start, len(b.Data)))
		}
		start := len(b.Data)
		if s.Reject != nil {
			b.Data = appendCSV(b.Data, row.Cells)
		}
		b.EndRow(int64(row.Number), len(row.Cells), start, bad)
		return true, nil
	})
}

func (s *sheetScanner) uncalculated(c xlsx.Cell, row int) *sqlstate.Error {
	return sqlstate.New(sqlstate.BadCopyFormat, "the formula in cell %s was never calculated, so the workbook does not have its value", xlsx.Place(c.Column, row)).
		WithHint("Recalculate and save the workbook in Excel or LibreOffice. %s reads such cells as NULL.", s.layout.Conventions.Syntax.Option("errors_as_null", "true"))
}

// appendCSV spells a row for the list of rejected rows.
func appendCSV(dst []byte, cells []xlsx.Cell) []byte {
	for i, c := range cells {
		if i > 0 {
			dst = append(dst, ',')
		}
		if bytes.ContainsAny(c.Text, ",\"\r\n") {
			dst = textrows.AppendQuoted(dst, c.Text)
		} else {
			dst = append(dst, c.Text...)
		}
	}
	return dst
}

func (*sheetScanner) notice(*Layout) string { return "" }

// Close releases the workbook.
func (s *sheetScanner) Close() (err error) {
	if s.rows != nil {
		err = s.rows.Close()
	}
	if s.book != nil {
		err = errors.Join(err, s.book.Close())
	}
	return err
}
