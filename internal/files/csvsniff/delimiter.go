package csvsniff

import (
	"bytes"
	"cmp"
	"regexp"
	"slices"
	"strings"

	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
)

// spacedNames is the header that R's write.table writes by default.
var spacedNames = regexp.MustCompile(`^("[^"\r\n]*" )+"[^"\r\n]*"\r?\n`)

// best tries each delimiter. rival is another reading that also splits most rows, or nil. tied means that the two are
// equally good.
func (s *sniffer) best() (best, rival *reading, tied bool) {
	usual := cmp.Or(s.Delimiter, s.Usual, ",")
	best = s.withDelimiter(usual)
	if s.Delimiter != "" || best.named && best.start == 0 && best.share == 1 {
		return best, nil, false
	}
	candidates := textrows.Delimiters
	if spacedNames.Match(s.sample) {
		candidates += " "
	}
	for _, c := range candidates {
		if string(c) == usual || !bytes.ContainsRune(s.sample, c) {
			continue
		}
		r := s.withDelimiter(string(c))
		if r.width == 1 {
			continue
		}
		order := s.compare(r, best)
		if order > 0 {
			best, r, tied = r, best, false
		}
		if order == 0 || !tied && !best.named && r.width > 1 && r.share*2 > best.share && !r.strayQuotes {
			rival, tied = r, order == 0
		}
	}
	if best.width == 1 && best.share < 1 && usual == "," {
		// One column with decimal commas has no delimiter at all.
		if r := s.withDelimiter(";"); r.width == 1 && r.share == 1 && r.typed > 0 && r.typed == r.values && r.header {
			return r, nil, false
		}
	}
	return best, rival, tied
}

// compare is positive if r is the better reading, negative if o is, and 0 for a tie. r has
// several fields, and o has the more usual delimiter.
func (s *sniffer) compare(r, o *reading) int {
	if order := cmp.Or(prefer(r.named, o.named), prefer(s.fitsTable(r), s.fitsTable(o))); order != 0 {
		return order
	}
	if o.width == 1 {
		return 1
	}
	if order := cmp.Or(cmp.Compare(r.share, o.share), prefer(o.strayQuotes, r.strayQuotes), cmp.Compare(s.misfits(o), s.misfits(r))); order != 0 {
		return order
	}
	if o.dialect.Delimiter == s.Usual || len(r.rows) == 0 || len(o.rows) == 0 {
		return -1
	}
	// Both delimiters split every row, so the values of each reading contain the other delimiter.
	ours, theirs := r.explains(o.dialect.Delimiter, s.Conventions), o.explains(r.dialect.Delimiter, s.Conventions)
	if order := prefer(ours > arbitrary, theirs > arbitrary); order != 0 {
		return order
	}
	if ours == inKey {
		return 0
	}
	return cmp.Or(cmp.Compare(r.typed, o.typed), prefer(r.typed == r.values, o.typed == o.values), prefer(ours == natural, theirs == natural),
		prefer(r.dialect.Delimiter == "\t", o.dialect.Delimiter == "\t"), prefer(false, o.width > r.width))
}

// prefer is positive if only a holds, and negative if only b does.
func prefer(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// fitsTable reports whether the rows have a field for each column of the table.
func (s *sniffer) fitsTable(r *reading) bool {
	return s.Columns != nil && (r.share == 1 || len(r.rows)+r.malformed == 0) && !r.named && s.Columns(r.width) != nil
}

// misfits counts the values that do not match the types of the table's columns.
func (s *sniffer) misfits(r *reading) (n int) {
	if !s.fitsTable(r) || r.header {
		return 0
	}
	columns := s.Columns(r.width)
	for _, row := range r.rows {
		for field, family := range row.families {
			if family != textcol.Missing && columns[field] != textcol.Text && family != columns[field] {
				n++
			}
		}
	}
	return n
}

// explanation is why values contain a character that may be a delimiter.
type explanation uint8

const (
	arbitrary explanation = iota // it joins unlike things, as in Apple;2
	inKey                        // only the first field is such a number, as in 4711,38;40
	inList                       // it joins like things, as in red;blue
	natural                      // it is in a number or a phrase, as in 2,5 or Lee, Ann
)

// explains returns the weakest explanation of a character in the unquoted fields.
func (r *reading) explains(mark string, c *textcol.Conventions) explanation {
	weakest, first, later := natural, false, false
	for _, row := range r.rows[r.start:] {
		for field, text := range row.fields {
			items := strings.Split(text, mark)
			if row.quoted[field] || len(items) == 1 {
				continue
			}
			family := func(item string) textcol.Family { return textcol.FamilyOf([]byte(item), c) }
			switch later = later || field > 0; {
			case row.families[field] > textcol.Text:
				first = first || field == 0
			case !slices.ContainsFunc(items[1:], func(item string) bool { return !strings.HasPrefix(item, " ") }):
			case slices.ContainsFunc(items[1:], func(item string) bool { return family(item) != family(items[0]) }):
				return arbitrary
			default:
				weakest = inList
			}
		}
	}
	if first && !later {
		return inKey
	}
	return weakest
}
