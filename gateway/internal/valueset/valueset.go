// Package valueset describes the values that a column of a system table can have in the rows that a query needs.
//
// A Set only narrows a search. It may have more values than a condition accepts, but never fewer.
package valueset

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Set has integers or texts. The zero value is empty, and a nil *Set has all values.
type Set struct {
	Numbers  map[int64]bool
	Texts    map[string]bool
	Patterns []Pattern
}

// Of returns the set of some values.
func Of[T int64 | string](values ...T) *Set {
	s := new(Set)
	for _, v := range values {
		s.Add(v)
	}
	return s
}

// Add adds an int64 or a string, and ignores NULL. It reports false for a value of another type.
func (s *Set) Add(value any) bool {
	switch v := value.(type) {
	case int64:
		if s.Numbers == nil {
			s.Numbers = map[int64]bool{}
		}
		s.Numbers[v] = true
	case string:
		if s.Texts == nil {
			s.Texts = map[string]bool{}
		}
		s.Texts[v] = true
	default:
		return value == nil
	}
	return true
}

// Empty reports whether the set has no value.
func (s *Set) Empty() bool { return s != nil && len(s.Numbers)+len(s.Texts)+len(s.Patterns) == 0 }

// HasNumber reports whether the set has an integer.
func (s *Set) HasNumber(n int64) bool { return s == nil || s.Numbers[n] }

// HasText reports whether the set has a text.
func (s *Set) HasText(text string) bool {
	return s == nil || s.Texts[text] || slices.ContainsFunc(s.Patterns, func(p Pattern) bool { return p.Matches(text) })
}

// maxPatterns bounds the patterns of a union, because each one may be tried on every name.
const maxPatterns = 64

// Union returns the values of all sets.
func Union(sets ...*Set) *Set {
	all := &Set{Numbers: map[int64]bool{}, Texts: map[string]bool{}}
	for _, s := range sets {
		if s == nil {
			return nil
		}
		maps.Copy(all.Numbers, s.Numbers)
		maps.Copy(all.Texts, s.Texts)
		for _, p := range s.Patterns {
			if !slices.Contains(all.Patterns, p) {
				all.Patterns = append(all.Patterns, p)
			}
		}
		if len(all.Patterns) > maxPatterns {
			return nil
		}
	}
	return all
}

// Pattern is a pattern of LIKE or ILIKE.
type Pattern struct {
	// Prefix begins every text that matches.
	Prefix   string
	rest     string // with anyText and anyCharacter
	caseless bool   // rest is ASCII in lower case
}

// The wildcards of a Pattern. UTF-8 has no such bytes.
const (
	anyText      = 0xff
	anyCharacter = 0xfe
)

// maxPatternBytes bounds the work of one match.
const maxPatternBytes = 256

// Like returns the texts that match a pattern whose escape character is a backslash.
func Like(pattern string, caseless bool) *Set {
	if len(pattern) > maxPatternBytes || !utf8.ValidString(pattern) || caseless && !isASCII(pattern) || pattern == "%" {
		return nil
	}
	if caseless {
		pattern = strings.ToLower(pattern)
	}
	var compiled []byte
	for i := 0; i < len(pattern); i++ {
		c := pattern[i]
		switch c {
		case '%':
			c = anyText
		case '_':
			c = anyCharacter
		case '\\':
			if i++; i == len(pattern) {
				return nil
			}
			c = pattern[i]
		}
		compiled = append(compiled, c)
	}
	fixed := slices.IndexFunc(compiled, func(c byte) bool { return caseless || c >= anyCharacter })
	if fixed < 0 {
		return Of(string(compiled))
	}
	return &Set{Patterns: []Pattern{{string(compiled[:fixed]), string(compiled[fixed:]), caseless}}}
}

// regexpAtom is a part of a regular expression that LIKE can express, and that means the same in all dialects.
const regexpAtom = `\.\*|\.|[\w \-[:^ascii:]]|\\[$.()\[\]*+?|^{}\\]`

var (
	regexpAtoms    = regexp.MustCompile(regexpAtom)
	anchoredRegexp = regexp.MustCompile(`^\^(?:\(((?:` + regexpAtom + `|\|)*)\)|((?:` + regexpAtom + `)*))(\$?)$`)
)

// Regexp returns the texts that match a regular expression. It knows the anchored forms that psql and pg_dump make of
// a pattern, such as ^(orders.*|items)$.
func Regexp(pattern string) *Set {
	if len(pattern) > maxPatternBytes || strings.Contains(pattern, `\|`) {
		return nil
	}
	parts := anchoredRegexp.FindStringSubmatch(pattern)
	if parts == nil {
		return nil
	}
	var sets []*Set
	for branch := range strings.SplitSeq(parts[1]+parts[2], "|") {
		like := regexpAtoms.ReplaceAllStringFunc(branch, func(atom string) string {
			switch atom {
			case ".*":
				return "%"
			case ".":
				return "_"
			case "_":
				return `\_`
			}
			return atom
		})
		if parts[3] == "" {
			like += "%"
		}
		sets = append(sets, Like(like, false))
	}
	return Union(sets...)
}

// Matches reports whether a text may match.
func (p Pattern) Matches(text string) bool {
	if p.caseless {
		if !isASCII(text) { // Some other letters have an ASCII letter as their upper or lower case.
			return true
		}
		text = strings.ToLower(text)
	}
	text, ok := strings.CutPrefix(text, p.Prefix)
	if !ok {
		return false
	}
	rest, retryRest, retryText := p.rest, "", "" // A mismatch lets the last anyText take one more character.
	for rest != "" || text != "" {
		switch {
		case rest != "" && rest[0] == anyText:
			rest = rest[1:]
			retryRest, retryText = rest, text
		case rest != "" && text != "" && rest[0] == anyCharacter:
			rest, text = rest[1:], skipCharacter(text)
		case rest != "" && text != "" && rest[0] == text[0]:
			rest, text = rest[1:], text[1:]
		case retryText != "":
			retryText = skipCharacter(retryText)
			rest, text = retryRest, retryText
		default:
			return false
		}
	}
	return true
}

func skipCharacter(text string) string {
	_, size := utf8.DecodeRuneInString(text)
	return text[size:]
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}
