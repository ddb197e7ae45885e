package jsondoc

import (
	"bytes"
	"encoding/json/jsontext"

	"skein/sqlstate"
)

// Kind is the type of a JSON value.
type Kind byte

// The kinds, in the order in which jsonb sorts them.
const (
	Null Kind = iota + 1
	String
	Number
	Boolean
	Array
	Object
)

// String returns the name that json_typeof reports.
func (k Kind) String() string {
	return [...]string{Null: "null", String: "string", Number: "number", Boolean: "boolean", Array: "array", Object: "object"}[k]
}

// Scalar reports whether the kind is neither Array nor Object.
func (k Kind) Scalar() bool { return k < Array }

// KindOf returns the kind of a valid document.
func KindOf(text []byte) Kind {
	for _, c := range text {
		switch c {
		case ' ', '\t', '\r', '\n':
			continue
		case 'n':
			return Null
		case '"':
			return String
		case 't', 'f':
			return Boolean
		case '[':
			return Array
		case '{':
			return Object
		}
		break
	}
	return Number
}

// Value is a value or an object key in a parsed document. The zero Value does not exist.
type Value struct {
	p       *Parser
	at, end int32 // its node, and the node after its last sibling
}

// Exists is false for a value that was not found, and after the last sibling.
func (v Value) Exists() bool { return v.at < v.end }

// Kind returns the value's type.
func (v Value) Kind() Kind { return KindOf(v.Raw()) }

// Raw returns the value as the document spells it.
func (v Value) Raw() []byte {
	n := v.p.nodes[v.at]
	return v.p.text[n.start:n.end]
}

// First returns an array's first element or an object's first key.
func (v Value) First() Value { return Value{v.p, v.at + 1, v.p.nodes[v.at].next} }

// Next returns the next sibling. In an object, keys and values alternate.
func (v Value) Next() Value { return Value{v.p, v.p.nodes[v.at].next, v.end} }

// NextKey returns the key after this key.
func (v Value) NextKey() Value { return v.Next().Next() }

// Len returns the number of elements or members.
func (v Value) Len() int {
	n := 0
	for e := v.First(); e.Exists(); e = e.Next() {
		n++
	}
	if v.Kind() == Object {
		return n / 2
	}
	return n
}

// Text returns a string's content, and Raw for other kinds. It fails for a string that
// SQL text cannot hold.
func (v Value) Text() ([]byte, error) {
	raw := v.Raw()
	if raw[0] != '"' {
		return raw, nil
	}
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1], nil
	}
	start := len(v.p.decoded)
	var err error
	v.p.decoded, err = jsontext.AppendUnquote(v.p.decoded, raw)
	if err != nil {
		return nil, invalid(v.p.text, "unpaired Unicode surrogate in the string", int(v.p.nodes[v.at].start))
	}
	text := v.p.decoded[start:]
	if bytes.IndexByte(text, 0) >= 0 {
		return nil, sqlstate.New(untranslatableCharacter, `unsupported Unicode escape sequence: text and jsonb cannot hold \u0000`)
	}
	return text, nil
}

const untranslatableCharacter sqlstate.Code = "22P05"

// IsString reports whether the value is a string with the given content.
func (v Value) IsString(s []byte) bool {
	if raw := v.Raw(); raw[0] != '"' || len(raw)-2 < len(s) {
		return false
	}
	mark := len(v.p.decoded)
	text, err := v.Text()
	v.p.decoded = v.p.decoded[:mark]
	return err == nil && bytes.Equal(text, s)
}

// Field returns the value of an object's last member with the given key.
func (v Value) Field(key []byte) (found Value) {
	if v.Kind() != Object {
		return found
	}
	if p := v.p; p.plainKeys {
		for at, end := v.at+1, p.nodes[v.at].next; at < end; at = p.nodes[at+1].next {
			if k := p.nodes[at]; int(k.end-k.start) == len(key)+2 && string(p.text[k.start+1:k.end-1]) == string(key) {
				found = Value{p, at + 1, end}
			}
		}
		return found
	}
	for k := v.First(); k.Exists(); k = k.NextKey() {
		if k.IsString(key) {
			found = k.Next()
		}
	}
	return found
}

// Element returns an array's element. A negative index counts from the end.
func (v Value) Element(index int) Value {
	if index < 0 {
		index += v.Len()
	}
	if index < 0 || v.Kind() != Array {
		return Value{}
	}
	e := v.First()
	for ; index > 0 && e.Exists(); index-- {
		e = e.Next()
	}
	return e
}

// AppendString appends SQL text as a JSON string in normal form.
func AppendString(dst, text []byte) []byte {
	dst, _ = jsontext.AppendQuote(dst, text) // only invalid UTF-8 fails
	return dst
}

// Around returns the document's text before and after the value.
func (v Value) Around() (before, after []byte) {
	n := v.p.nodes[v.at]
	return v.p.text[:n.start], v.p.text[n.end:]
}
