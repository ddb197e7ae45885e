package regexfn

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/regex"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	texts := arrow.ListOf(catalog.Text)
	scalar.Register(withVariants(func(_, dialect regex.Dialect) []*scalar.Function {
		posix, split := search{dialect: dialect}, split
		if dialect == regex.DuckDB {
			split = splitAsDuckDB
		}
		return []*scalar.Function{
			{Name: "regexp_match", MayBeNull: true, Doc: "The groups of the first match, or the match itself if the pattern has no groups. NULL without a match.",
				Overloads: posix.forms("", "flags", texts, firstMatch)},
			{Name: "regexp_matches", SetReturning: true, Doc: "One row like regexp_match for the first match, or for each match with the flag g.",
				Overloads: search{dialect: dialect, allowGlobal: true}.forms("", "flags", arrow.ListOf(texts), allMatches)},
			{Name: "regexp_split_to_array", Doc: "The parts of a text between the matches.",
				Overloads: posix.forms("", "flags", texts, split)},
			{Name: "regexp_split_to_table", SetReturning: true, Doc: "One row for each part of a text between the matches.",
				Overloads: posix.forms("", "flags", texts, split)},
		}
	})...)
	scalar.Register(withDuckDBVariants(func(dialect regex.Dialect) []*scalar.Function {
		return []*scalar.Function{{Name: "regexp_extract_all", Doc: "All matches, or the group subexpr of each.",
			Overloads: search{dialect: dialect}.forms("", "subexpr flags", texts, extractAll)}}
	})...)
}

// appendPart appends a part of the text, or NULL for a negative start.
func (s *search) appendPart(b *columnar.Builder, start, end int) error {
	if err := s.f.Fits(end - start); err != nil {
		return err
	}
	if start < 0 {
		b.AppendNull()
		return nil
	}
	return b.AppendBytes(s.text[start:end])
}

// appendMatches appends one array of groups for each wanted match of row i.
func (s *search) appendMatches(b *columnar.Builder, i int) error {
	return s.each(i, func(m []int) (bool, error) {
		for group := min(1, s.re.Groups); group <= s.re.Groups; group++ {
			if err := s.appendPart(b.Child(0), m[2*group], m[2*group+1]); err != nil {
				return false, err
			}
		}
		b.EndValue()
		return s.re.Global, nil
	})
}

func firstMatch(s *search) error { return s.f.Build(s.appendMatches) }
func allMatches(s *search) error { return s.f.List(s.appendMatches) }

// split ignores empty matches at the ends of the text and directly after another match.
func split(s *search) error {
	return s.f.List(func(parts *columnar.Builder, i int) error {
		last := 0
		err := s.each(i, func(m []int) (_ bool, err error) {
			if m[1] > last && m[0] < len(s.text) {
				err, last = s.appendPart(parts, last, m[0]), m[1]
			}
			return true, err
		})
		if err != nil {
			return err
		}
		return s.appendPart(parts, last, len(s.text))
	})
}

func extractAll(s *search) error {
	return s.f.List(func(parts *columnar.Builder, i int) error {
		return s.each(i, func(m []int) (bool, error) {
			if s.group > s.re.Groups {
				return false, sqlstate.New(sqlstate.InvalidParameter, "the pattern of regexp_extract_all has no group %d", s.group)
			}
			return true, s.appendPart(parts, m[2*s.group], m[2*s.group+1])
		})
	})
}
