// Package csvsniff detects the dialect and the header of a CSV file from its first lines.
//
// A wrong guess must not lose rows silently. Lines above the table are skipped only with
// evidence, and every guess that could change a value or drop a line gives a notice. Where
// the evidence conflicts, the result is an error that names the deciding option.
package csvsniff

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

// Given is what is known before detection. Nil and empty fields are detected.
type Given struct {
	Delimiter, Comment        string
	Quote, Escape             *byte
	BareCR, SkipSpace, Header *bool
	Index                     *bool // set if the user says that the first field has no name
	Skip                      *int
	// Usual is the delimiter that the file's extension suggests; "" for a comma.
	Usual string
	// IsColumn reports whether the target table has a column. It is nil without a table.
	IsColumn func(name string) bool
	// Columns returns the families of the columns that take a row of width fields by position,
	// or nil if the width is wrong. It is nil if the columns are not known.
	Columns func(width int) []textcol.Family
	// Declared are the families of the first fields, if bad values may hide them.
	Declared []textcol.Family
	// First returns the layout of the first file of the set, or nil. It is nil for that file.
	First       func() *Result
	Conventions *textcol.Conventions
	Ragged      *Ragged
}

// Result is the layout of a file. Its Shape leaves empty rows to the caller.
type Result struct {
	Dialect textrows.Dialect
	Shape   textrows.Shape
	Header  []string // trimmed; nil if the file has none
	// Inherited are the names of the first file, if this file continues it without a header.
	Inherited []string
	Empty     bool // the file has neither a header nor rows
	Doubtful  bool // the header may be data
	// ShortHeader is set if the header may lack the name of the first field, without evidence.
	ShortHeader bool
	AllQuoted   bool
	Typed       bool // some values are not text
	// Broken is a malformed line that precedes the first row. The rest is then not set.
	Broken *textrows.BadRow
	// Unclear is set if the user must decide between two readings.
	Unclear *sqlstate.Error
	// UnclearRows gives the reason for Unclear in the words of a sheet, which has rows and no delimiter.
	UnclearRows string
	Notices     []string

	families []textcol.Family // of the columns
}

// separatorLine is the first line by which some programs tell Excel the delimiter.
var separatorLine = regexp.MustCompile(`^"?sep=([^\r\n"])"?[\r\n]`)

// Sniff detects the layout of a file. whole says that the sample is all of it.
func Sniff(sample []byte, whole bool, given Given) Result {
	s := &sniffer{Given: given, sample: sample, whole: whole}
	if !whole { // the last line is cut off
		s.sample = sample[:bytes.LastIndexAny(sample, "\r\n")+1]
	}
	if given.Skip != nil {
		s.skip = *given.Skip
	} else if m := separatorLine.FindSubmatch(sample); m != nil && !s.isRow(m[0]) {
		s.skip, s.Delimiter = 1, cmp.Or(s.Delimiter, string(m[1]))
		s.notice("line 1 names a delimiter, and is ignored; %s reads it as a row", s.option("skip", "0"))
	}
	r, rival, tied := s.best()
	var first *Result
	if s.First != nil && len(r.rows) > 0 && !r.named && (s.Header == nil || !r.header) {
		first = s.First()
	}
	if first != nil && tied && (first.Dialect.Delimiter == r.dialect.Delimiter || first.Dialect.Delimiter == rival.dialect.Delimiter) {
		r, tied = s.withDelimiter(first.Dialect.Delimiter), false
	}
	if tied {
		a, b := r.dialect.Delimiter, rival.dialect.Delimiter
		return Result{Unclear: sqlstate.New(sqlstate.BadCopyFormat, "the delimiter is ambiguous: %q gives each row %d fields, and %q gives it %d", a, r.width, b, rival.width).
			WithHint("%s or %s decides.", s.delimiterOption(a), s.delimiterOption(b))}
	}
	if rival != nil {
		s.notice("the delimiter is taken to be %q, although the rows have others too; %s overrides this", r.dialect.Delimiter, s.option("delimiter", ""))
	}
	if first == nil || len(r.rows) == 0 || !r.continues(first) {
		return s.result(r)
	}
	if r.header || r.start > 0 {
		s.notice("line %d does not have the names of the first file, so it is loaded as data; %s overrides this", r.rows[0].line, s.option("header", "true"))
		s.Header = new(false)
		r = s.read(r.dialect)
	}
	out := s.result(r)
	out.Inherited = first.Header
	return out
}

type sniffer struct {
	Given
	sample  []byte
	whole   bool
	skip    int
	notices []string
}

func (s *sniffer) notice(format string, args ...any) {
	s.notices = append(s.notices, fmt.Sprintf(format, args...))
}

func (s *sniffer) option(name, value string) string { return s.Conventions.Syntax.Option(name, value) }

func (s *sniffer) delimiterOption(delimiter string) string {
	return s.option("delimiter", strings.Replace(delimiter, "\t", "tab", 1))
}

// isRow reports whether a first line is data: the user has said that there is no header,
// and the line has a field for each column.
func (s *sniffer) isRow(line []byte) bool {
	if s.Header == nil || *s.Header || s.Columns == nil {
		return false
	}
	alone := &sniffer{Given: s.Given, sample: line, whole: true}
	r := alone.read(textrows.Dialect{Delimiter: cmp.Or(s.Delimiter, s.Usual, ","), Quote: '"'})
	columns := s.Columns(r.width)
	return columns != nil && (columns[0] == textcol.Text || r.typed > 0)
}

// withDelimiter detects the rest of the dialect. A less usual feature must read the sample
// better to be chosen.
func (s *sniffer) withDelimiter(delimiter string) *reading {
	d := textrows.Dialect{Delimiter: delimiter, Quote: '"', Comment: s.Comment}
	bare := bytes.Count(s.sample, []byte("\r")) - bytes.Count(s.sample, []byte("\r\n")) - bytes.Count(s.sample, []byte("\r\r\n"))
	first := bytes.IndexAny(s.sample, "\r\n")
	d.BareCR = bare > 0 && s.sample[first] == '\r' && !bytes.HasPrefix(s.sample[first:], []byte("\r\n"))
	set(&d.Quote, s.Quote)
	set(&d.Escape, s.Escape)
	set(&d.BareCR, s.BareCR)
	set(&d.SkipSpace, s.SkipSpace)
	if d.Escape == d.Quote {
		d.Escape = 0
	}
	best := s.read(d)
	if s.SkipSpace == nil && best.spaced(s.Conventions.Nulls) {
		d.SkipSpace = true
		best = s.read(d)
	}
	try := func(plausible bool, change func(*textrows.Dialect)) {
		if d := best.dialect; plausible && best.share < 1 {
			change(&d)
			if r := s.read(d); r.share > best.share && r.width >= best.width {
				best = r
			}
		}
	}
	try(s.BareCR == nil && bare > 0, func(d *textrows.Dialect) { d.BareCR = true })
	mixedEnds := best.dialect.BareCR && !d.BareCR
	try(s.Escape == nil && d.Quote != 0 && bytes.Contains(s.sample, []byte{'\\', d.Quote}), func(d *textrows.Dialect) { d.Escape = '\\' })
	try(s.Quote == nil && delimiter == "\t" && best.malformed > 0, func(d *textrows.Dialect) { d.Quote, d.Escape = 0, 0 })
	if d := best.dialect; s.Quote == nil && delimiter == "\t" && best.strayQuotes {
		// A program that quotes would have quoted these too. Two of them may hide rows.
		d.Quote, d.Escape = 0, 0
		if r := s.read(d); r.share == 1 && len(r.rows) > len(best.rows) {
			best = r
		}
	}
	best.mixedEnds = mixedEnds
	return best
}

func set[T any](field, given *T) {
	if given != nil {
		*field = *given
	}
}

// spaced reports whether a space follows the delimiters, in the first row too.
func (r *reading) spaced(nulls []string) bool {
	with, all := 0, 0
	for i, row := range r.rows[r.start:] {
		for k, field := range row.fields[1:] {
			if field == "" || slices.Contains(nulls, field) {
				continue
			}
			if all++; field[0] == ' ' && !row.quoted[k+1] {
				with++
			} else if i == 0 {
				return false
			}
		}
	}
	return with > 0 && with*5 >= all*4
}

func (s *sniffer) result(r *reading) Result {
	out := Result{Dialect: r.dialect, Shape: textrows.Shape{Width: r.width, SkipLines: s.skip}, AllQuoted: r.allQuoted && r.needless, Typed: r.typed > 0}
	// A malformed line above the first row may be the header, so it cannot be passed over.
	skipsBad := s.Ragged != nil && s.Header != nil && !*s.Header && len(r.rows) > 0
	if r.firstBad != nil && !skipsBad && (len(r.rows) == 0 || r.firstBad.Line < r.rows[r.start].line && !r.named && !r.provenHeader()) {
		out.Broken = r.firstBad
		return out
	}
	if len(r.rows) == 0 {
		// Rows of NULLs need no text. Otherwise two fields make the scanner ignore blank
		// lines, and refuse a row that was too long for the sample.
		out.Empty = s.Header == nil || *s.Header || s.Columns == nil || s.Columns(r.width) == nil
		if out.Empty {
			out.Shape.Width = 2
		}
		return out
	}
	first := r.rows[r.start]
	switch line := s.dataAbove(r); {
	case line > 0 && !skipsBad:
		out.UnclearRows = fmt.Sprintf("row %d looks like data, but is above the table that starts in row %d", line, first.line)
		out.Unclear = sqlstate.New(sqlstate.BadCopyFormat, "line %d looks like data, but is above the table that starts in line %d", line, first.line).
			WithHint("%s ignores the lines above that table, and %s starts with them. Tables with different columns need separate files.",
				s.option("skip", strconv.FormatInt(first.line-1, 10)), s.option("skip", strconv.Itoa(s.skip)))
	case r.unclearStart:
		out.UnclearRows = fmt.Sprintf("row %d may be a title above the header or a row of data", r.rows[r.start-1].line)
		out.Unclear = sqlstate.New(sqlstate.BadCopyFormat, "line %d may be a title above the header or a row of data", r.rows[r.start-1].line).
			WithHint("%s ignores the lines above the header, and %s loads all lines.", s.option("skip", strconv.FormatInt(first.line-1, 10)), s.option("header", "false"))
	case r.verdict == unclear:
		out.UnclearRows = fmt.Sprintf("row %d may be the header or a row of data", first.line)
		out.Unclear = sqlstate.New(sqlstate.BadCopyFormat, "line %d may be the header or a row of data: %.80q", first.line, strings.Join(first.fields, r.dialect.Delimiter)).
			WithHint("%s decides.", s.headerOptions(r))
	}
	out.Shape.Header = r.header
	if r.header || r.start > 0 {
		out.Shape.SkipLines = int(first.line - 1)
	}
	if r.rowNames {
		out.Header = []string{""}
	}
	if r.header {
		for _, name := range first.fields {
			out.Header = append(out.Header, strings.TrimSpace(name))
		}
	}
	out.ShortHeader = r.header && !r.rowNames && r.width > 1 && r.table.used == r.table.width && r.table.lacksFirstName(r.start)
	for field := range r.width {
		out.families = append(out.families, r.table.family(r.start, field))
	}
	out.Doubtful = s.doubtsHeader(r)
	s.addNotices(r)
	out.Notices = s.notices
	return out
}

// provenHeader reports whether the types of the columns show that the first row is the header.
func (r *reading) provenHeader() bool {
	header, data := r.table.votes(r.start)
	return r.header && header > 0 && data == 0
}

// headerOptions names the options that say what the first row is. They turn off the search
// for titles.
func (s *sniffer) headerOptions(r *reading) string {
	both := s.option("header", "true") + " or " + s.option("header", "false")
	if r.start > 0 {
		return s.option("skip", strconv.FormatInt(r.rows[r.start].line-1, 10)) + " with " + both
	}
	return both
}

// addNotices reports the guesses in a reading.
func (s *sniffer) addNotices(r *reading) {
	first, d := &r.rows[r.start], r.dialect
	if r.start > 0 || r.firstBad != nil && r.firstBad.Line < first.line && (r.header || s.Ragged == nil) {
		s.notice("the table starts in line %d, and the lines above are ignored; %s overrides this", first.line, s.option("skip", ""))
	}
	switch {
	case s.Header != nil || r.named:
	case !r.header:
		s.notice("line %d looks like data, so the file has no header; %s overrides this", first.line, s.option("header", "true"))
	case s.doubtsHeader(r):
		s.notice("line %d is taken as the header; %s loads it as data", first.line, s.option("header", "false"))
	}
	if r.rowNames && s.Index == nil {
		s.notice("line %d has one field less than the rows, so their first field is read as row names", first.line)
	}
	if s.Quote == nil && d.Quote == 0 {
		s.notice("quotes are read as plain text; %s overrides this", s.option("quote", `"`))
	}
	if s.Escape == nil && d.Escape != 0 {
		s.notice("a backslash is read as the escape of quotes; %s overrides this", s.option("escape", textcol.None))
	}
	if s.SkipSpace == nil && d.SkipSpace {
		s.notice("the spaces after delimiters are ignored; %s keeps them", s.option("skip_space", "false"))
	}
	if s.BareCR == nil && r.mixedEnds {
		s.notice("a carriage return alone is read as a line end; %s keeps it as text", s.option("line_end", "lf"))
	}
}

func (s *sniffer) doubtsHeader(r *reading) bool {
	return r.header && r.verdict != isHeader && !slices.ContainsFunc(r.rows[r.start].fields, s.isColumn)
}

func (s *sniffer) isColumn(name string) bool {
	return s.IsColumn != nil && s.IsColumn(strings.TrimSpace(name))
}
