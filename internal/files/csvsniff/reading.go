package csvsniff

import (
	"bytes"
	"errors"
	"strings"

	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
)

// sampleRows is how many rows decide.
const sampleRows = 200

// reading is the sample as one dialect reads it.
type reading struct {
	dialect     textrows.Dialect
	rows        []row // without the empty ones
	malformed   int
	firstBad    *textrows.BadRow
	allQuoted   bool
	strayQuotes bool // an unquoted field contains a quote

	start    int // of the table in rows
	width    int
	header   bool
	named    bool // the header has the names of the target table
	doubtful bool // the types do not show that the header is one

	share float64 // of the rows that fit the width
	typed float64 // share of the values that are not text
}

type row struct {
	line       int64
	fields     []string
	families   []textcol.Family
	filled     int  // fields with text
	used       int  // fields up to the last with text
	afterBlank bool // an empty line precedes it
}

// read parses the sample and finds the table in it.
func (s *sniffer) read(d textrows.Dialect) *reading {
	r := &reading{dialect: d, width: 1, allQuoted: true}
	r.parse(s)
	if len(r.rows) == 0 {
		return r
	}
	r.locate(s)
	fitting, typed, values := 0, 0, 0
	for i, row := range r.rows[r.start:] {
		isHeader := i == 0 && r.header
		if len(row.fields) == r.width || isHeader {
			fitting++
		}
		for _, family := range row.families {
			if !isHeader && family != textcol.Missing {
				if values++; family != textcol.Text {
					typed++
				}
			}
		}
	}
	r.share, r.typed = float64(fitting)/float64(len(r.rows)+r.malformed), float64(typed)/float64(max(1, values))
	return r
}

func (r *reading) parse(s *sniffer) {
	scanner := textrows.NewCSV(bytes.NewReader(s.sample), r.dialect, textrows.Shape{SkipLines: s.skip}, len(s.sample)+1)
	var b textrows.Block
	afterBlank := false
	for len(r.rows) < sampleRows {
		if more, _ := scanner.Next(&b); !more { // reading memory cannot fail
			return
		}
		end := int64(-1) // the line at which the sample stops making sense
		for _, bad := range b.Bad {
			if errors.Is(bad.Err, textrows.ErrUnclosed) && !s.whole && len(b.Rows) > 0 && bad.Line > b.Rows[0].Line {
				end = bad.Line
				break
			}
			if len(b.Rows) > sampleRows && bad.Line > b.Rows[sampleRows].Line {
				continue
			}
			if r.malformed++; r.firstBad == nil || bad.Line < r.firstBad.Line {
				r.firstBad = &bad
			}
		}
		for _, scanned := range b.Rows {
			if len(r.rows) == sampleRows || end >= 0 && scanned.Line > end {
				return
			}
			next := row{line: scanned.Line, afterBlank: afterBlank}
			quoted := true
			for i, cell := range b.Fields(scanned) {
				text := cell.Text(b.Data)
				r.strayQuotes = r.strayQuotes || cell.Kind() == textrows.Bare && bytes.IndexByte(text, r.dialect.Quote) >= 0
				next.fields, next.families = append(next.fields, string(text)), append(next.families, textcol.FamilyOf(text, s.Conventions))
				if quoted = quoted && cell.Kind() == textrows.Quoted; len(bytes.TrimSpace(text)) > 0 {
					next.filled, next.used = next.filled+1, i+1
				}
			}
			if afterBlank = next.filled == 0; !afterBlank {
				r.rows, r.allQuoted = append(r.rows, next), r.allQuoted && quoted
			}
		}
	}
}

func (r *row) isComment() bool { return strings.HasPrefix(r.fields[0], "#") }

// names returns how many fields could name a column. The index of pandas has no name.
func (r *row) names() int {
	if r.filled > 0 && strings.TrimSpace(r.fields[0]) == "" {
		return r.filled + 1
	}
	return r.filled
}
