package textcol

import (
	"bytes"
	"encoding/json/jsontext"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
)

// Quoting says what the strings of a JSON file mean where a JSON value is expected. Outside DuckDB's dialect, and in
// release 0.6, COPY TO writes every such value as a string with its text. Other files have the values themselves.
type Quoting uint8

// Of two findings about one column, the greater counts.
const (
	NoStrings     Quoting = iota
	QuotedScalars         // only strings such as "12" and "true", which both kinds of file can have
	QuotedValues          // only strings with documents, and some are objects, arrays or strings
	PlainValues           // some value is no string with a document
)

// addString adds a string without its quotes. It looks only at the start of what may be a long document.
func (s *jsonStyle) addString(text []byte) {
	if s.has(plainString) {
		return
	}
	switch text = bytes.TrimSpace(text); {
	case len(text) == 0:
		*s |= plainString
	case text[0] == '{', text[0] == '[', mayEscapeDocument(text):
		*s |= quotedDocument
	case !jsontext.Value(text).IsValid():
		*s |= plainString
	}
}

// mayEscapeDocument reports whether the first escape of a string may be a document's quote, or white space around one.
func mayEscapeDocument(text []byte) bool {
	before, _, hasEscape := bytes.Cut(text, []byte(`\`))
	return hasEscape && (len(before) == 0 || jsontext.Value(before).IsValid())
}

// Quoting examines the values that a type takes as JSON. The profile, which may be nil, needs Nested.Lists.
func (p *Profile) Quoting(dt arrow.DataType) (q Quoting) {
	switch parts := coltype.Parts(dt); {
	case p == nil || p.classes == 0 || !coltype.HasJSON(dt):
		return NoStrings
	case coltype.IsJSON(dt):
		return p.ownQuoting()
	case p.members == nil && dt.ID() == arrow.STRUCT:
		return NoStrings
	case dt.ID() == arrow.STRUCT:
		for i, f := range dt.(*arrow.StructType).Fields() {
			if field := p.members.byName(f.Name); field != nil {
				q = max(q, field.Quoting(parts[i]))
			}
		}
		return q
	case p.members != nil && arrowtype.IsEntries(dt): // Only DuckDB's dialect writes a map as an object.
		return PlainValues
	default:
		return p.elements.Quoting(parts[0])
	}
}

func (p *Profile) ownQuoting() Quoting {
	switch {
	case p.classes.has(numbers&^nonFinite | trueFalse | array | object), p.style.has(plainString):
		return PlainValues
	case p.style.has(quotedDocument):
		return QuotedValues
	}
	return QuotedScalars
}

// byName returns the profile of a key, or nil if it has none of its own.
func (m *members) byName(key string) *Profile {
	for _, field := range m.list {
		if field.key == key {
			return &field.profile
		}
	}
	return nil
}
