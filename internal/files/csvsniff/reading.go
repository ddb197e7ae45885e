package csvsniff

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"unicode"

	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
)

// sampleRows is the number of rows that detection examines.
const sampleRows = 200

// reading is the sample as parsed with one dialect.
type reading struct {
	dialect     textrows.Dialect
	rows        []row // without the empty ones
	malformed   int
	firstBad    *textrows.BadRow
	allQuoted   bool
	needless    bool // a field has quotes that it does not need
	strayQuotes bool // an unquoted field contains a quote
	mixedEnds   bool // only some lines end in a carriage return alone
	emptyWidth  int  // the fields of the widest empty row

	table        *table
	start        int  // of the table in rows
	unclearStart bool // a row above the start may be data
	width        int
	verdict      verdict
	header       bool
	named        bool // the header has the names of the target table
	rowNames     bool // the header has no name for the first field

	share         float64 // of the rows that fit the width
	typed, values int     // the values that are not text, and all
}

type row struct {
	line           int64
	fields         []string
	families       []textcol.Family
	quoted         []bool
	filled         int  // fields with text
	used           int  // fields up to the last with text
	afterBlank     bool // a row without values precedes it
	afterEmptyLine bool // that row has no delimiters either
}

func (s *sniffer) read(d textrows.Dialect) *reading {
	r := &reading{dialect: d, width: 1, allQuoted: true}
	r.parse(s)
	if len(r.rows) == 0 {
		if r.malformed == 0 && r.emptyWidth > 1 {
			r.width, r.share = r.emptyWidth, 1
		}
		return r
	}
	r.locate(s)
	fitting := 0
	for i, row := range r.rows[r.start:] {
		names := i == 0 && r.header
		if len(row.fields) == r.width || names {
			fitting++
		}
		for _, family := range row.families {
			if !names && family != textcol.Missing {
				r.values++
				if family != textcol.Text {
					r.typed++
				}
			}
		}
	}
	r.share = float64(fitting) / float64(len(r.rows)+r.malformed)
	if s.Ragged != nil && r.share < 1 {
		r.relocate(s)
	}
	return r
}

func (r *reading) parse(s *sniffer) {
	scanner := textrows.NewCSV(bytes.NewReader(s.sample), r.dialect, textrows.Shape{SkipLines: s.skip}, len(s.sample)+1)
	var b textrows.Block
	afterBlank, afterEmptyLine := false, false
	for len(r.rows) < sampleRows {
		if more, _ := scanner.Next(&b); !more { // reading memory cannot fail
			return
		}
		end := int64(-1) // the line at which the sample stops making sense
		for _, bad := range b.Bad {
			if errors.Is(bad.Err, textrows.ErrUnclosed) && !s.whole && s.Ragged == nil && len(b.Rows) > 0 && bad.Line > b.Rows[0].Line {
				end = bad.Line
				break
			}
			if len(b.Rows) > sampleRows && bad.Line > b.Rows[sampleRows].Line {
				continue
			}
			r.malformed++
			if r.firstBad == nil || bad.Line < r.firstBad.Line {
				r.firstBad = &bad
			}
		}
		for _, scanned := range b.Rows {
			if len(r.rows) == sampleRows || end >= 0 && scanned.Line > end {
				return
			}
			next := row{line: scanned.Line, afterBlank: afterBlank, afterEmptyLine: afterEmptyLine}
			for i, cell := range b.Fields(scanned) {
				text := cell.Text(b.Data)
				r.strayQuotes = r.strayQuotes || cell.Kind() == textrows.Bare && bytes.IndexByte(text, r.dialect.Quote) >= 0
				next.fields, next.families = append(next.fields, string(text)), append(next.families, textcol.FamilyOf(text, s.Conventions))
				next.quoted = append(next.quoted, cell.Kind() == textrows.Quoted)
				r.needless = r.needless || next.quoted[i] && !s.needsQuotes(next.fields[i], r.dialect.Delimiter)
				if len(bytes.TrimSpace(text)) > 0 {
					next.filled, next.used = next.filled+1, i+1
				}
			}
			afterBlank = next.filled == 0
			if afterEmptyLine = afterBlank && (afterEmptyLine || len(next.fields) == 1); afterBlank {
				r.emptyWidth = max(r.emptyWidth, len(next.fields))
			} else {
				r.rows, r.allQuoted = append(r.rows, next), r.allQuoted && !slices.Contains(next.quoted, false)
			}
		}
	}
}

// needsQuotes reports whether a program that quotes sparingly may quote a value.
func (s *sniffer) needsQuotes(value, delimiter string) bool {
	return value == "" || value == `\.` || strings.ContainsAny(value, "\"\r\n\ufeff"+textrows.Delimiters+delimiter) ||
		startsWith(value, unicode.IsSpace) || slices.Contains(s.Conventions.Nulls, value)
}

// isProse reports whether a row reads as a phrase, with a space after each delimiter.
func (r *row) isProse() bool {
	return r.used > 1 && !slices.ContainsFunc(r.fields[1:r.used], func(f string) bool { return !strings.HasPrefix(f, " ") })
}

func (r *row) isComment() bool { return strings.HasPrefix(r.fields[0], "#") }

// names returns how many fields could name a column. The index of pandas has no name.
func (r *row) names() int {
	if r.filled > 0 && strings.TrimSpace(r.fields[0]) == "" {
		return r.filled + 1
	}
	return r.filled
}
