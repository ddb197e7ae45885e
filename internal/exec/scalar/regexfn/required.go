package regexfn

import (
	"strings"
	"unicode/utf8"

	"skein/internal/exec/regex"
	"skein/internal/exec/textsearch"
)

// Required returns the literals that a text must contain for a function to be true of it. It returns nil if the function
// is no test for a match, or if the pattern is invalid.
func Required(function, pattern, flags string) []regex.Alternatives {
	dialect := regex.RE2
	switch writtenName(function) {
	case "~", "regexp_like":
	case "~*":
		flags = "i"
	case "similar to":
		dialect = regex.POSIX
	default:
		return nil
	}
	if name, isDuckDB := strings.CutPrefix(function, duckDBPrefix); isDuckDB {
		pattern, flags = fromDuckDBFlags(name, pattern, flags)
		dialect = regex.DuckDB
	} else if writtenName(function) != function {
		dialect = regex.PostgreSQL
	}
	re, err := regex.CompileCondition(pattern, flags, dialect)
	if err != nil {
		return nil
	}
	return re.Required()
}

const (
	// maxNeedles bounds the passes over a batch.
	maxNeedles = 12
	// minSearchedRows is the size from which a batch repays the analysis of the pattern.
	minSearchedRows = 64
)

// candidates returns the rows of the frame that have the literals of a match, or false if all must be tried.
func (s *search) candidates() ([]int32, bool) {
	rows := s.f.Rows()
	if !s.fixed || len(rows) < minSearchedRows || s.load(int(rows[0])) != nil { // The first row raises that error again.
		return nil, false
	}
	if s.analyzed != s.re {
		s.analyzed = s.re
		s.finder.Reset()
		for _, needle := range needlesOf(s.re) {
			s.finder.Add([]byte(needle.Text), needle.Fold)
		}
	}
	return s.finder.Rows(s.f)
}

// needlesOf returns texts of which a textsearch.Finder finds one in every match, or nil.
func needlesOf(re *regex.Regexp) regex.Alternatives {
	var usable []regex.Alternatives
	for _, either := range re.Required() {
		for i := range either {
			either[i].Text = searchablePart(either[i])
		}
		if len(either) <= maxNeedles && either.Shortest() >= textsearch.MinNeedle {
			usable = append(usable, either)
		}
	}
	if usable == nil {
		return nil
	}
	return regex.Rarest(usable)
}

// searchablePart returns the longest part of a literal whose matches differ from it only in the case of ASCII letters.
func searchablePart(l regex.Literal) (longest string) {
	varies := func(r rune) bool {
		foldsBeyondASCII := r >= utf8.RuneSelf || strings.ContainsRune("kKsS", r) // the Kelvin sign and the long s
		return r == utf8.RuneError || l.Fold && foldsBeyondASCII
	}
	for part := range strings.FieldsFuncSeq(l.Text, varies) {
		if len(part) > len(longest) {
			longest = part
		}
	}
	return longest
}
