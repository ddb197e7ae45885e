package jsondoc

import (
	"bytes"
	"cmp"
	"slices"
)

// Normalize appends the normal form of a document. Keys are unique and sorted by length,
// then bytewise. Of duplicate keys the last one wins. Numbers have no exponent, strings
// have the fewest escapes, and one space follows each comma and colon.
func (p *Parser) Normalize(dst, text []byte) ([]byte, error) {
	v, err := p.Parse(text)
	if err != nil {
		return dst, err
	}
	return p.normalize(dst, v)
}

func (p *Parser) normalize(dst []byte, v Value) (_ []byte, err error) {
	switch v.Kind() {
	case Number:
		return p.normalizeNumber(dst, v.Raw())
	case String:
		if bytes.IndexByte(v.Raw(), '\\') >= 0 {
			text, err := v.Text()
			return AppendString(dst, text), err
		}
	case Array:
		dst = append(dst, '[')
		for e := v.First(); e.Exists() && err == nil; e = e.Next() {
			dst, err = p.normalize(Separate(dst, ", "), e)
		}
		return append(dst, ']'), err
	case Object:
		base := len(p.members)
		members, err := p.pushMembers(v)
		dst = append(dst, '{')
		for i := 0; i < len(members) && err == nil; i++ {
			if m := members[i]; i+1 == len(members) || !bytes.Equal(m.key, members[i+1].key) {
				dst = append(AppendString(Separate(dst, ", "), m.key), ": "...)
				dst, err = p.normalize(dst, m.value)
			}
		}
		p.members = p.members[:base]
		return append(dst, '}'), err
	}
	return append(dst, v.Raw()...), nil
}

// Separate appends a separator, unless dst ends with the opening of an array or object.
func Separate(dst []byte, separator string) []byte {
	if last := dst[len(dst)-1]; last == '[' || last == '{' {
		return dst
	}
	return append(dst, separator...)
}

type member struct {
	key   []byte
	value Value
}

// pushMembers puts an object's members on the stack in normal order, and returns them.
func (p *Parser) pushMembers(object Value) ([]member, error) {
	base := len(p.members)
	for k := object.First(); k.Exists(); k = k.NextKey() {
		key, err := k.Text()
		if err != nil {
			return nil, err
		}
		p.members = append(p.members, member{key, k.Next()})
	}
	slices.SortFunc(p.members[base:], func(a, b member) int {
		if len(a.key) != len(b.key) {
			return len(a.key) - len(b.key)
		}
		return cmp.Or(bytes.Compare(a.key, b.key), int(a.value.at-b.value.at))
	})
	return p.members[base:], nil
}

// DuplicateKey returns a key that occurs twice in one indexed object of the parsed
// document.
func (p *Parser) DuplicateKey() (key []byte, found bool, err error) {
	for at := range int32(len(p.nodes)) {
		v := Value{p, at, at + 1}
		if v.Kind() != Object {
			continue
		}
		p.members = p.members[:0]
		members, err := p.pushMembers(v)
		if err != nil {
			return nil, false, err
		}
		for i := 1; i < len(members); i++ {
			if bytes.Equal(members[i-1].key, members[i].key) {
				return members[i].key, true, nil
			}
		}
	}
	return nil, false, nil
}
