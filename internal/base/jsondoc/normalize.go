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
	if bytes.IndexByte(text, '\\') < 0 {
		p.keys = p.keys[:0]
		return p.normalizePlain(dst, 0)
	}
	return p.normalize(dst, v)
}

// normalizePlain is a faster normalize for a node of a document without escapes, whose strings are in normal form.
func (p *Parser) normalizePlain(dst []byte, at int32) (_ []byte, err error) {
	n := p.nodes[at]
	switch raw := p.text[n.start:n.end]; raw[0] {
	case '"', 't', 'f', 'n':
		return p.appendNode(dst, n), nil
	case '[':
		dst = append(dst, '[')
		for e := at + 1; e < n.next && err == nil; e = p.nodes[e].next {
			if e > at+1 {
				dst = append(dst, ", "...)
			}
			dst, err = p.normalizePlain(dst, e)
		}
		return append(dst, ']'), err
	case '{':
		base := len(p.keys)
		if !p.pushKeys(at) {
			p.keys = p.keys[:base]
			return p.normalize(dst, Value{p, at, n.next})
		}
		dst = append(dst, '{')
		for i := base; i < len(p.keys) && err == nil; i++ {
			if i > base {
				dst = append(dst, ", "...)
			}
			key := p.nodes[p.keys[i].at]
			dst, err = p.normalizePlain(append(p.appendNode(dst, key), ": "...), key.next)
		}
		p.keys = p.keys[:base]
		return append(dst, '}'), err
	default:
		return p.normalizeNumber(dst, raw)
	}
}

// appendNode appends the text of a node. It copies a short one without a call, and may overwrite spare capacity of dst.
func (p *Parser) appendNode(dst []byte, n node) []byte {
	const short = 16
	rest, size := p.text[n.start:], int(n.end-n.start)
	if spare := dst[len(dst):cap(dst)]; size <= short && len(rest) >= short && len(spare) >= short {
		*(*[short]byte)(spare) = [short]byte(rest)
		return dst[:len(dst)+size]
	}
	return append(dst, rest[:size]...)
}

// plainKey is the node of a key without escapes.
type plainKey struct {
	rank uint64 // its length and first byte, which decide most comparisons
	at   int32
}

// maxPlainKeys bounds the keys of an insertion sort.
const maxPlainKeys = 64

// pushKeys puts the keys of an object on the stack in normal order. It reports false for many keys, or for a duplicate.
func (p *Parser) pushKeys(object int32) bool {
	base := len(p.keys)
	for at := object + 1; at < p.nodes[object].next; at = p.nodes[at+1].next {
		raw, i := p.text[p.nodes[at].start:p.nodes[at].end], len(p.keys)
		if i-base == maxPlainKeys {
			return false
		}
		key := plainKey{uint64(len(raw))<<8 | uint64(raw[1]), at}
		for p.keys = append(p.keys, key); i > base && p.keys[i-1].rank >= key.rank; i-- {
			if other := p.keys[i-1]; other.rank == key.rank {
				if order := bytes.Compare(Value{p: p, at: other.at}.Raw(), raw); order == 0 {
					return false
				} else if order < 0 {
					break
				}
			}
			p.keys[i] = p.keys[i-1]
		}
		p.keys[i] = key
	}
	return true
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
		if err == nil {
			p.members, err = roomForOne(p, p.members)
		}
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
