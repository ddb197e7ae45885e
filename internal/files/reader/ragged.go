package reader

import (
	"context"

	"skein/internal/files/csvsniff"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/sql"
)

// declaredFamilies returns the families of the first fields, as far as the options or the table give their types.
func (in *inspection) declaredFamilies(info *fileInfo) (families []textcol.Family) {
	if in.Table != nil {
		return in.families(info, in.Table.NumFields())
	}
	for _, dt := range in.LeadingTypes {
		families = append(families, textcol.FamilyOfType(dt))
	}
	for _, f := range in.Columns {
		families = append(families, textcol.FamilyOfType(f.Type))
	}
	return families
}

// widenRagged decides the width of a CSV file whose rows may differ in theirs.
func (in *inspection) widenRagged(ctx context.Context, info *fileInfo, found *csvsniff.Result) error {
	shape := &info.layout.Shape
	shape.Ragged, shape.Pad = true, in.NullPadding
	switch {
	case found.Empty:
	case in.Columns != nil, in.Table != nil && (in.names != nil || found.Header == nil):
		// A header of another width shows that the list is wrong, and not the rows.
		if n := len(in.positions(info, shape.Width)); found.Header == nil || in.NullPadding && n > shape.Width {
			shape.Width = n
		}
	case in.NullPadding && in.Table == nil:
		widest, err := in.widestRow(ctx, info)
		shape.Width = max(widest, len(in.names))
		return err
	}
	return nil
}

// widestRow returns the most fields of a row. If bad rows are skipped, only the sample counts.
func (in *inspection) widestRow(ctx context.Context, info *fileInfo) (int, error) {
	l := info.layout
	anyWidth := &fileInfo{file: info.file, layout: new(*l)}
	anyWidth.layout.Shape.Width = 0
	widest, rows := l.Shape.Width, 0
	newTask := func() (*csvSurvey, error) { return &csvSurvey{}, nil }
	err := survey(ctx, in, anyWidth, newTask, func(_ *csvSurvey, b *textrows.Block) error {
		for _, row := range b.Rows {
			if rows++; in.IgnoreErrors && rows > in.sampleRows() {
				return errEnough
			}
			if n := len(b.Fields(row)); n > widest && n <= sql.MaxColumns && !l.Dialect.HidesRows(b.Raw(row), l.Shape.Width) {
				widest = n
			}
		}
		return nil
	})
	return widest, err
}

// raggedSurvey is what the survey of a ragged file collects besides the profiles of all rows.
type raggedSurvey struct {
	layout *Layout
	sample []textcol.Profile
	wanted int // rows that the sample still lacks
	// suspects counts the records that may hide rows, and line is that of the first.
	suspects, line int64
}

// add takes the next block, whose columns have the given profiles.
func (s *raggedSurvey) add(b *textrows.Block, profiles []textcol.Profile) {
	l, n := s.layout, min(s.wanted, len(b.Rows))
	head := &textrows.Block{Data: b.Data, Rows: b.Rows[:n], Cells: b.Cells[:n*len(s.sample)]}
	for i := range s.sample {
		if n == len(b.Rows) {
			s.sample[i].Merge(&profiles[i], "")
		} else {
			s.sample[i].AddColumn(head, i, len(s.sample), &l.Conventions)
		}
	}
	s.wanted -= n
	for _, row := range b.Rows {
		if l.Dialect.HidesRows(b.Raw(row), l.Shape.Width) {
			if s.suspects++; s.line == 0 {
				s.line = row.Line
			}
		}
	}
}

func (s *raggedSurvey) finish(info *fileInfo, profiles []textcol.Profile) {
	for i := range profiles {
		profiles[i].KeepKindOf(&s.sample[i])
	}
	if s.suspects > 0 {
		info.notice("quotes join lines that look like rows into %s, starting in line %d; if they are stray quotes, give %s",
			counted(s.suspects, "row"), s.line, s.layout.Conventions.Syntax.Option("quote", textcol.None))
	}
}
