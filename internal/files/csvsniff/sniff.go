// Package csvsniff detects the dialect and the header of a CSV file from its first lines.
//
// A wrong guess must not lose rows silently. Lines above the table are skipped only with
// evidence, and every skipped line and every doubt about the header gives a notice.
package csvsniff

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
)

// Given is what is known before detection. Nil and empty fields are detected.
type Given struct {
	Delimiter, Comment        string
	Quote, Escape             *byte
	BareCR, SkipSpace, Header *bool
	Skip                      *int
	// Usual is the delimiter that the file's extension suggests; "" for a comma.
	Usual string
	// IsColumn reports whether the target table has a column. It is nil without a table.
	IsColumn    func(name string) bool
	Conventions *textcol.Conventions
}

// Result is the layout of a file. Its Shape leaves empty rows to the caller.
type Result struct {
	Dialect   textrows.Dialect
	Shape     textrows.Shape
	Header    []string // trimmed; nil if the file has none
	Empty     bool     // the file has neither a header nor rows
	AllQuoted bool
	Typed     bool // some values are not text
	// Broken is a malformed line that precedes the first row. The rest is then not set.
	Broken  *textrows.BadRow
	Notices []string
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
	} else if m := separatorLine.FindSubmatch(sample); m != nil {
		s.skip, s.Delimiter = 1, cmp.Or(s.Delimiter, string(m[1]))
	}
	return s.result(s.best())
}

type sniffer struct {
	Given
	sample []byte
	whole  bool
	skip   int
}

// best tries the delimiters.
func (s *sniffer) best() *reading {
	usual := cmp.Or(s.Delimiter, s.Usual, ",")
	best := s.withDelimiter(usual)
	if s.Delimiter != "" {
		return best
	}
	for _, delimiter := range []string{"\t", ";", "|", ","} {
		if delimiter != usual && bytes.Contains(s.sample, []byte(delimiter)) {
			if r := s.withDelimiter(delimiter); r.width > 1 && r.beats(best) {
				best = r
			}
		}
	}
	if best.width == 1 && best.share < 1 && usual == "," {
		// One column with decimal commas has no delimiter at all.
		if r := s.withDelimiter(";"); r.width == 1 && r.share == 1 && r.typed == 1 && r.header {
			return r
		}
	}
	return best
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
	if s.SkipSpace == nil && best.spaced() {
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
	try(s.Escape == nil && d.Quote != 0 && bytes.Contains(s.sample, []byte{'\\', d.Quote}), func(d *textrows.Dialect) { d.Escape = '\\' })
	try(s.Quote == nil && delimiter == "\t" && best.malformed > 0, func(d *textrows.Dialect) { d.Quote, d.Escape = 0, 0 })
	if d := best.dialect; s.Quote == nil && delimiter == "\t" && best.strayQuotes {
		// A program that quotes would have quoted these too. Two of them may hide rows.
		d.Quote, d.Escape = 0, 0
		if r := s.read(d); r.share == 1 && len(r.rows) > len(best.rows) {
			return r
		}
	}
	return best
}

func set[T any](field, given *T) {
	if given != nil {
		*field = *given
	}
}

// beats reports whether r is the better reading of the two.
func (r *reading) beats(o *reading) bool {
	switch {
	case r.named != o.named:
		return r.named
	case o.width == 1:
		return true
	case r.share != o.share:
		return r.share > o.share
	}
	return r.typed > o.typed
}

// spaced reports whether a space follows the delimiters, in the first row too.
func (r *reading) spaced() bool {
	with, all := 0, 0
	for i, row := range r.rows[r.start:] {
		for _, field := range row.fields[1:] {
			if field == "" {
				continue
			}
			if all++; field[0] == ' ' {
				with++
			} else if i == 0 {
				return false
			}
		}
	}
	return with > 0 && with*5 >= all*4
}

func (s *sniffer) result(r *reading) Result {
	out := Result{Dialect: r.dialect, Shape: textrows.Shape{Width: r.width, SkipLines: s.skip}, AllQuoted: r.allQuoted, Typed: r.typed > 0}
	option := s.Conventions.Syntax.Option
	notice := func(format string, args ...any) { out.Notices = append(out.Notices, fmt.Sprintf(format, args...)) }
	// A malformed line above the first row may be the header, so it cannot be passed over.
	if r.firstBad != nil && (len(r.rows) == 0 || r.firstBad.Line < r.rows[r.start].line && !r.named && (!r.header || r.doubtful)) {
		out.Broken = r.firstBad
		return out
	}
	if len(r.rows) == 0 {
		// Two fields make the scanner ignore blank lines, and refuse a row that was too long
		// for the sample.
		out.Empty, out.Shape.Width = true, 2
		return out
	}
	first := r.rows[r.start]
	if out.Shape.Header = r.header; r.header || r.start > 0 {
		out.Shape.SkipLines = int(first.line - 1)
	}
	if r.start > 0 || r.firstBad != nil && r.firstBad.Line < first.line {
		notice("the table starts in line %d, and the lines above are ignored; %s overrides this", first.line, option("skip", ""))
	}
	if r.header {
		for _, name := range first.fields {
			out.Header = append(out.Header, strings.TrimSpace(name))
		}
	}
	switch {
	case s.Header != nil || r.named:
	case !r.header:
		notice("line %d looks like data, so the file has no header; %s overrides this", first.line, option("header", "true"))
	case r.doubtful && !slices.ContainsFunc(out.Header, s.isColumn):
		notice("line %d is taken as the header; %s loads it as data", first.line, option("header", "false"))
	}
	if s.Quote == nil && r.dialect.Quote == 0 {
		notice("quotes are read as plain text; %s overrides this", option("quote", `"`))
	}
	return out
}

func (s *sniffer) isColumn(name string) bool {
	return s.IsColumn != nil && s.IsColumn(strings.TrimSpace(name))
}
