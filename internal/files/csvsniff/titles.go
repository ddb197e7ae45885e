package csvsniff

import (
	"slices"
	"strings"
	"unicode"

	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
)

// detailWords label the details of an export, as in Exported,2024-01-01.
var detailWords = wordSet(`report export exported generated created updated modified printed downloaded extracted source
	title author account currency unit units version period date time year from to of by filter rows records`)

// dataAbove returns a line above the table that looks like data, or 0 if all are titles.
func (s *sniffer) dataAbove(r *reading) int64 {
	start, above := r.rows[r.start].line, r.rows[:r.start]
	malformed := r.firstBad != nil && r.firstBad.Line < start
	if len(above) == 0 && !malformed {
		return 0
	}
	if line := r.firstData(above); line > 0 {
		return line
	}
	if line := (&titles{reading: r, sniffer: s}).firstListed(); line > 0 && !r.unclearStart {
		return line
	}
	// The lines may be an export in another dialect.
	for _, c := range textrows.Delimiters {
		other := &reading{dialect: r.dialect}
		other.dialect.Delimiter = string(c)
		if string(c) == r.dialect.Delimiter {
			if !malformed {
				continue
			}
			other.dialect.Quote, other.dialect.Escape = 0, 0
		}
		other.parse(s)
		split := slices.DeleteFunc(other.rows, func(o row) bool {
			return o.line >= start || o.filled < 2 || slices.ContainsFunc(above, func(own row) bool {
				return own.line == o.line && (own.filled > o.filled || own.isLabelled())
			})
		})
		if line := r.firstData(split); line > 0 {
			return line
		}
	}
	return 0
}

// firstData returns the line of the first of some rows above the table that looks like data, or 0.
func (r *reading) firstData(rows []row) int64 {
	// A value may start with # too, as a rank or a colour does.
	hashed := r.table.anyBelow(r.start, 0, func(v string) bool { return strings.HasPrefix(v, "#") })
	var previous *row
	for i := range rows {
		o := &rows[i]
		if o.isLabelled() || o.isComment() && (strings.HasPrefix(o.fields[0], "# ") || !hashed && !startsWith(o.fields[0][1:], unicode.IsDigit)) {
			continue
		}
		if r.isRecord(o) || previous != nil && r.formTable(previous, o) {
			return o.line
		}
		previous = o
	}
	return 0
}

// isRecord reports whether a row above the table looks like data by itself.
func (r *reading) isRecord(o *row) bool {
	numbers, alike, unlike := 0, false, false
	for field, own := range o.families {
		if own == textcol.Missing {
			continue
		}
		text := strings.TrimSpace(o.fields[field])
		if own == textcol.Number && !year.MatchString(text) {
			numbers++
		}
		shape, digits := pattern(text, false)
		isCode := digits > 2 || digits > 0 && !startsWith(text, unicode.IsLetter)
		unlike = unlike || own != r.table.family(r.start, field)
		alike = alike || own != textcol.Text || r.table.anyBelow(r.start, field, func(v string) bool {
			other, _ := pattern(v, false)
			return v == text || isCode && other == shape
		})
	}
	switch {
	case o.filled == 1: // a date or a year may be a title
		return numbers == 1 && o.used == 1
	case o.families[0] > textcol.Text, numbers > 1:
		return true
	}
	return alike && !unlike && !o.isDetail() && !o.isProse()
}

// formTable reports whether two successive rows above the table look like a table of their
// own: a header and a row, or two rows.
func (r *reading) formTable(a, b *row) bool {
	switch {
	case len(a.fields) != len(b.fields) && a.used != b.used:
		return false
	case r.namesColumns(a) && b.used <= a.used:
		return true
	case a.filled == 1 || b.filled == 1:
		return slices.Equal(a.families, b.families) && (slices.Max(a.families) > textcol.Text || neverName.MatchString(a.fields[0]) && neverName.MatchString(b.fields[0]))
	case b.isDetail():
		return false
	case b.afterBlank || b.isProse():
		return slices.Equal(a.families, b.families) && slices.Max(a.families) > textcol.Text
	}
	for field := range min(a.used, b.used) {
		if own, next := a.families[field], b.families[field]; own > textcol.Text && next != textcol.Missing && next != own {
			return false // settings, each with a type of its own
		}
	}
	return true
}

// namesColumns reports whether all values of a row are common names, or names in the header.
func (r *reading) namesColumns(o *row) bool {
	return o.filled == countFunc(o.fields, func(name string) bool {
		name = strings.TrimSpace(name)
		return name != "" && (IsCommonName(name) || r.header && slices.Contains(r.rows[r.start].fields, name))
	})
}

// isLabelled reports whether the first field of a row ends in a colon.
func (r *row) isLabelled() bool { return strings.HasSuffix(strings.TrimSpace(r.fields[0]), ":") }

// isDetail reports whether the label of a row starts or ends with one of detailWords.
func (r *row) isDetail() bool {
	words := strings.Fields(strings.ToLower(r.fields[0]))
	return len(words) > 0 && (detailWords[words[0]] || detailWords[words[len(words)-1]])
}
