package jsondoc

import (
	"encoding/binary"
	"math/bits"
)

// scanDepth is the deepest nesting that scan accepts.
const scanDepth = 64

// nodesPerMember bounds the nodes that scan adds between two commas.
const nodesPerMember = 2*scanDepth + 2

// scan is a faster index for valid documents. It writes the same nodes. It returns false for
// invalid text and for unusually deep or long documents, which are left to the decoder.
func (p *Parser) scan(text []byte, levels int) bool {
	if len(text) >= MaxValues {
		return false
	}
	end := p.scanValue(text, 0, levels)
	return end >= 0 && skipSpace(text, end) == len(text)
}

// ValueEnd returns the offset after the value at i, or -1 if that is invalid or unusually deep. It invalidates the
// parser's values.
func (p *Parser) ValueEnd(text []byte, i int) int { return p.scanValue(text, i, -1) }

// StringEnd returns the offset after the string whose opening quote is at i, or -1 if the string is invalid.
func StringEnd(text []byte, i int) (end int, escaped bool) { return stringEnd(text, i+1) }

// scanValue is scan for the value at i. It returns the offset after it, or -1.
func (p *Parser) scanValue(text []byte, i, levels int) int {
	var (
		nodes       = p.nodes[:0]
		depth, from int
		objects     uint64 // a stack of bits, set for an object
		escaped     bool
	)
	p.plainKeys = true

value:
	if i = skipSpace(text, i); i >= len(text) {
		return -1
	}
	from = i
	switch c := text[i]; c {
	case '"':
		if end := shortString(text, i+1); end > 0 {
			i = end
		} else if i, _ = stringEnd(text, i+1); i < 0 {
			return -1
		}
	case '{', '[':
		if depth == scanDepth {
			return -1
		}
		if depth <= levels {
			p.open[depth] = int32(len(nodes))
			nodes = append(nodes, node{start: int32(i)})
		}
		depth++
		objects = objects<<1 | uint64(c>>5&1)
		if i = skipSpace(text, i+1); i < len(text) && text[i] == c+2 { // the closing bracket
			goto closing
		}
		goto member
	case 't', 'f', 'n':
		if i = wordEnd(text, i); i < 0 {
			return -1
		}
	default:
		if i = numberEnd(text, i); i < 0 {
			return -1
		}
	}
	if depth <= levels {
		nodes = append(nodes, node{int32(from), int32(i), int32(len(nodes) + 1)})
	}

after:
	if depth == 0 {
		p.nodes = nodes
		return i
	}
	if i = skipSpace(text, i); i >= len(text) {
		return -1
	}
	if text[i] == ',' {
		if len(nodes) >= smallIndex && len(nodes)+nodesPerMember > cap(nodes) && p.Reserve != nil {
			p.nodes = nodes // The decoder enlarges them.
			return -1
		}
		i++
		goto member
	}
	if text[i] != ']'|byte(objects&1)<<5 {
		return -1
	}

closing:
	i, depth, objects = i+1, depth-1, objects>>1
	if depth <= levels {
		n := &nodes[p.open[depth]]
		n.end, n.next = int32(i), int32(len(nodes))
	}
	goto after

member:
	if objects&1 == 0 {
		goto value
	}
	if i = skipSpace(text, i); i >= len(text) || text[i] != '"' {
		return -1
	}
	from = i
	if end := shortString(text, i+1); end > 0 {
		i = end
	} else if i, escaped = stringEnd(text, i+1); i < 0 {
		return -1
	} else if escaped {
		p.plainKeys = false
	}
	if depth <= levels {
		nodes = append(nodes, node{int32(from), int32(i), int32(len(nodes) + 1)})
	}
	if i = skipSpace(text, i); i >= len(text) || text[i] != ':' {
		return -1
	}
	i++
	goto value
}

// wordEnd returns the offset after the true, false or null at i, or -1 if there is none.
func wordEnd(text []byte, i int) int {
	switch rest := text[i:]; {
	case len(rest) >= 4 && (string(rest[:4]) == "null" || string(rest[:4]) == "true"):
		return i + 4
	case len(rest) >= 5 && string(rest[:5]) == "false":
		return i + 5
	}
	return -1
}

func skipSpace(text []byte, i int) int {
	const spaces uint64 = 1<<' ' | 1<<'\t' | 1<<'\r' | 1<<'\n'
	for uint(i) < uint(len(text)) && text[i] <= ' ' && spaces>>(text[i]&63)&1 != 0 {
		i++
	}
	return i
}

// special flags the first quote, backslash or control character among eight bytes. Later
// flags are meaningless.
func special(w uint64) uint64 {
	const ones = 0x0101010101010101
	// The first term maps the quote next to the control characters.
	return (((w ^ 2*ones) - 0x21*ones) | ((w ^ '\\'*ones) - ones)) &^ w & (0x80 * ones)
}

// shortString is stringEnd for up to eight bytes without an escape. Otherwise it returns 0.
func shortString(text []byte, i int) int {
	if i+8 < len(text) {
		if i += bits.TrailingZeros64(special(binary.LittleEndian.Uint64(text[i:]))) >> 3; text[i] == '"' {
			return i + 1
		}
	}
	return 0
}

// stringEnd returns the offset after the string whose content starts at i, or -1 if the
// string is invalid.
func stringEnd(text []byte, i int) (end int, escaped bool) {
	for i < len(text) {
		if i+8 <= len(text) {
			flags := special(binary.LittleEndian.Uint64(text[i:]))
			if flags == 0 {
				i += 8
				continue
			}
			i += bits.TrailingZeros64(flags) >> 3
		}
		switch c := text[i]; {
		case c == '"':
			return i + 1, escaped
		case c == '\\':
			n := escapeLen(text[i:])
			if n == 0 {
				return -1, true
			}
			i, escaped = i+n, true
		case c < ' ':
			return -1, escaped
		default:
			i++
		}
	}
	return -1, escaped
}

// escapeLen returns the length of the escape that starts s, or 0 if it is invalid.
func escapeLen(s []byte) int {
	if len(s) < 2 {
		return 0
	}
	switch s[1] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return 2
	case 'u':
		if len(s) >= 6 && isHex(s[2]) && isHex(s[3]) && isHex(s[4]) && isHex(s[5]) {
			return 6
		}
	}
	return 0
}

func isHex(c byte) bool { return c-'0' < 10 || (c|0x20)-'a' < 6 }

// numberEnd returns the offset after the number at i, or -1 if there is none.
func numberEnd(text []byte, i int) int {
	if text[i] == '-' {
		i++
	}
	if i < len(text) && text[i] == '0' {
		i++
	} else if i = digitsEnd(text, i); i < 0 {
		return -1
	}
	if i < len(text) && text[i] == '.' {
		if i = digitsEnd(text, i+1); i < 0 {
			return -1
		}
	}
	if i < len(text) && text[i]|0x20 == 'e' {
		if i++; i < len(text) && (text[i] == '+' || text[i] == '-') {
			i++
		}
		return digitsEnd(text, i)
	}
	return i
}

// digitsEnd returns the offset after the digits at i, or -1 if there are none.
func digitsEnd(text []byte, from int) int {
	i := from
	for i < len(text) && text[i]-'0' < 10 {
		i++
	}
	if i == from {
		return -1
	}
	return i
}
