package jsondoc

import (
	"bytes"
	"encoding/binary"
	"sync"
)

type comparer struct {
	parser Parser
	a, b   []byte
}

var comparers = sync.Pool{New: func() any { return new(comparer) }}

// AppendKey appends the sort key of a jsonb value. Keys compare bytewise as PostgreSQL
// compares the values, so 1.0 and 1 have the same key. No key is a prefix of another.
func AppendKey(dst, text []byte) []byte {
	c := comparers.Get().(*comparer)
	defer comparers.Put(c)
	return c.parser.documentKey(dst, text)
}

// Compare orders two jsonb values by their sort keys.
func Compare(a, b []byte) int {
	if bytes.Equal(a, b) {
		return 0
	}
	c := comparers.Get().(*comparer)
	defer comparers.Put(c)
	c.a, c.b = c.parser.documentKey(c.a[:0], a), c.parser.documentKey(c.b[:0], b)
	return bytes.Compare(c.a, c.b)
}

func (p *Parser) documentKey(dst, text []byte) []byte {
	// PostgreSQL sorts an empty array before all scalars, at the top level only. Kernels
	// also pass the unspecified bytes of NULL rows, whose key does not matter.
	if len(text) > 0 && string(text) != "[]" {
		if v, err := p.Parse(text); err == nil {
			return p.appendKey(dst, v)
		}
	}
	return append(dst, 0)
}

func (p *Parser) appendKey(dst []byte, v Value) []byte {
	kind := v.Kind()
	dst = append(dst, byte(kind))
	switch kind {
	case String:
		text, _ := v.Text() // a string in normal form always decodes
		dst = append(append(dst, text...), 0)
	case Number:
		dst = p.decimal(v.Raw()).appendKey(dst)
	case Boolean:
		dst = append(dst, v.Raw()[0])
	case Array, Object:
		dst = binary.BigEndian.AppendUint32(dst, uint32(v.Len()))
		for e := v.First(); e.Exists(); e = e.Next() {
			dst = p.appendKey(dst, e)
		}
	}
	return dst
}

// EqualScalars reports whether two scalars in normal form have the same value.
func EqualScalars(a, b Value) bool { return bytes.Equal(trimFraction(a.Raw()), trimFraction(b.Raw())) }

// trimFraction removes the trailing zeros of a number's fraction.
func trimFraction(raw []byte) []byte {
	if raw[len(raw)-1] != '0' || bytes.IndexByte(raw, '.') < 0 {
		return raw
	}
	return bytes.TrimSuffix(bytes.TrimRight(raw, "0"), []byte("."))
}
