package textcol

import (
	"slices"
	"time"

	"skein/internal/base/jsondoc"
)

// jsonStyle is the set of the ways in which a file writes nested JSON values. Its bits are part of the workers' protocol.
type jsonStyle uint8

const (
	nestedLists    jsonStyle = 1 << iota // an array or an object was profiled with Nested.Lists
	spaced                               // a space follows its first comma or colon
	separatorT                           // 2024-01-02T03:04:05
	suffixZ                              // 2024-01-02T03:04:05Z
	plainString                          // a string is not the text of a document
	quotedDocument                       // a string begins as the text of an object, an array or a string does
)

func (s jsonStyle) has(any jsonStyle) bool { return s&any != 0 }

// addSpacing looks at what follows the first element of an array, or the first key of an object.
func (s *jsonStyle) addSpacing(v jsondoc.Value) {
	if v.Kind().Scalar() {
		return
	}
	*s |= nestedLists
	if first := v.First(); first.Exists() {
		raw, after := v.Raw(), len("[,")+len(first.Raw())
		if after < len(raw) && raw[after] == ' ' {
			*s |= spaced
		}
	}
}

// addTimestamp adds a timestamp that has a time of day.
func (s *jsonStyle) addTimestamp(text []byte) {
	if len(text) <= len(time.DateOnly) || text[len(time.DateOnly)] != 'T' {
		return
	}
	*s |= separatorT
	if text[len(text)-1] == 'Z' {
		*s |= suffixZ
	}
}

// isSpaced reports whether an array or an object at any depth is spaced. p may be nil.
func (p *Profile) isSpaced() bool {
	if p == nil {
		return false
	}
	inMember := func(m *member) bool { return m.profile.isSpaced() }
	inMembers := p.members != nil && (p.members.values.isSpaced() || slices.ContainsFunc(p.members.list, inMember))
	return p.style.has(spaced) || inMembers || p.elements.isSpaced()
}
