package records

import (
	"slices"
	"strings"
	"unicode"
)

// spellings describes the surveyed fields whose names would find one column, such as userId and user_id.
type spellings struct {
	last   *surveyed
	record int // of last
	// distinct says that one record has two of them, so they are different fields.
	distinct bool
}

// plainName is the same for the names that columnFinder matches.
func plainName(name string) string {
	rest := strings.TrimLeft(name, "_")
	return name[:len(name)-len(rest)] + strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '_' || r == '-' {
			return -1
		}
		return unicode.ToLower(r)
	}, rest)
}

func (s *survey) groupOf(name string) *spellings {
	plain := plainName(name)
	if s.groups[plain] == nil {
		s.groups[plain] = new(spellings)
	}
	return s.groups[plain]
}

func (g *spellings) note(f *surveyed, record int) {
	g.distinct = g.distinct || g.last != nil && g.last != f && g.record == record
	g.last, g.record = f, record
}

// mergeSpellings leaves a field with its first spelling, whose column the others will find. It returns the first field of each group.
func (s *survey) mergeSpellings() map[*spellings]*surveyed {
	firsts := map[*spellings]*surveyed{}
	s.fields = slices.DeleteFunc(s.fields, func(f *surveyed) bool {
		first := firsts[f.group]
		if first == nil {
			firsts[f.group] = f
		}
		if first == nil || f.group.distinct {
			return false
		}
		first.records += f.records
		if first.initial.typ == nil || f.initial.typ != nil && f.initial.order < first.initial.order {
			first.initial = f.initial
		}
		first.profile.Merge(&f.profile, "")
		if f.declared != nil {
			first.declared = commonType(first.declared, f.declared)
		}
		return true
	})
	return firsts
}

// omitLaterSpellings drops the fields that need a column of their own only from a later record on, unless a flag names them.
func (s *survey) omitLaterSpellings(named []Column) {
	firsts := s.mergeSpellings()
	s.fields = slices.DeleteFunc(s.fields, func(f *surveyed) bool {
		return f.first > firsts[f.group].first && !slices.ContainsFunc(named, func(c Column) bool { return c.Name == f.name })
	})
}
