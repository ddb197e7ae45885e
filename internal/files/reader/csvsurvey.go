package reader

import (
	"cmp"
	"context"
	"math"
	"slices"

	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
)

// csvSurvey profiles the fields of a CSV file.
type csvSurvey struct {
	layout *Layout
	// Typed is a parameter. It marks the fields in which text is a bad value, and may be nil.
	Typed []bool

	Profiles  []textcol.Profile
	LastValue int64 // the last line that is not empty
	// Suspects counts the records of a ragged file that may hide rows. FirstSuspect is a line.
	Suspects, FirstSuspect int64
}

func (*csvSurvey) kind() string { return "csv" }

// empty copies Typed, because the answer of a worker is decoded into the result.
func (s *csvSurvey) empty(p *pass) survey {
	return &csvSurvey{layout: p.layout, Typed: slices.Clone(s.Typed), Profiles: make([]textcol.Profile, p.layout.Shape.Width)}
}

func (s *csvSurvey) run(b *textrows.Block) {
	l := s.layout
	clear(s.Profiles)
	s.LastValue, s.Suspects, s.FirstSuspect = 0, 0, 0
	for i := range s.Profiles {
		if s.Typed != nil && s.Typed[i] {
			s.Profiles[i].AddWholeColumn(b, i, len(s.Profiles), &l.Conventions)
		} else {
			s.Profiles[i].AddColumn(b, i, len(s.Profiles), &l.Conventions)
		}
	}
	for _, row := range slices.Backward(b.Rows) {
		if len(b.Raw(row)) > 0 {
			s.LastValue = row.Line
			break
		}
	}
	if !l.Shape.Ragged {
		return
	}
	for _, row := range b.Rows {
		if l.Dialect.HidesRows(b.Raw(row), l.Shape.Width) {
			s.Suspects, s.FirstSuspect = s.Suspects+1, cmp.Or(s.FirstSuspect, row.Line)
		}
	}
}

func (s *csvSurvey) add(later survey, shift int64) error {
	o := later.(*csvSurvey)
	for i := range s.Profiles {
		o.Profiles[i].ShiftLines(shift)
		s.Profiles[i].Merge(&o.Profiles[i], "")
	}
	s.LastValue = max(s.LastValue, shifted(o.LastValue, shift))
	s.Suspects, s.FirstSuspect = s.Suspects+o.Suspects, cmp.Or(s.FirstSuspect, shifted(o.FirstSuspect, shift))
	return nil
}

// surveyCSV profiles the fields of a file, and decides what becomes of its empty rows.
func (in *inspection) surveyCSV(ctx context.Context, info *fileInfo) ([]textcol.Profile, error) {
	l := info.layout
	// Skein writes a row of NULLs as an empty row, so such rows load into an existing table.
	// A spreadsheet has them as padding, which a new table does not get.
	l.Shape.SkipEmpty = orElse(in.skipEmpty, in.Table == nil && l.Shape.Width > 1 && !in.KeepEmpty)
	if in.previewing {
		return in.profileSample(ctx, info)
	}
	if in.samples(l) {
		profiles, read, err := in.newPass(info).profileHead(ctx, firstBlock)
		l.guessed = in.Table == nil && read.Rows > 0
		info.record(read)
		return profiles, err
	}
	var sample []textcol.Profile // of the rows that define a good one, unless all do
	if in.IgnoreErrors && in.sampleRows() < math.MaxInt {
		var err error
		if sample, _, err = in.newPass(info).profileHead(ctx, in.sampleRows()); err != nil {
			return nil, err
		}
	}
	like := new(csvSurvey)
	for i := range sample {
		like.Typed = append(like.Typed, !sample[i].IsText())
	}
	all, read, err := surveyFile(ctx, in.newPass(info), like)
	if err != nil {
		return nil, err
	}
	info.record(read)
	if in.skipEmpty == nil && in.Table == nil && l.Shape.Width == 1 && !in.KeepEmpty {
		// In a single column, an empty line between values is a missing value.
		l.Shape.SkipEmpty, l.Shape.EmptyAfter = true, all.LastValue
	}
	for i := range sample {
		all.Profiles[i].KeepKindOf(&sample[i])
	}
	if all.Suspects > 0 {
		info.notice("quotes join lines that look like rows into %s, starting in line %d; if they are stray quotes, give %s",
			counted(all.Suspects, "row"), all.FirstSuspect, in.Syntax.Option("quote", textcol.None))
	}
	return all.Profiles, nil
}

// firstBlock stands for the number of rows in the first block that has any.
const firstBlock = 0

// profileHead profiles the first rows of a CSV file.
func (p *pass) profileHead(ctx context.Context, rows int) ([]textcol.Profile, extent, error) {
	profiles := make([]textcol.Profile, p.layout.Shape.Width)
	read, err := p.eachBlock(ctx, func(b *textrows.Block) error {
		if rows == firstBlock {
			rows = len(b.Rows)
		}
		n := min(rows, len(b.Rows))
		head := &textrows.Block{Data: b.Data, Rows: b.Rows[:n], Cells: b.Cells[:n*len(profiles)]}
		for i := range profiles {
			profiles[i].AddColumn(head, i, len(profiles), &p.layout.Conventions)
		}
		if rows -= n; rows == 0 && n > 0 {
			return errEnough
		}
		return nil
	})
	return profiles, read, err
}
