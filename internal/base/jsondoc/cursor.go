package jsondoc

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// Cursor is the rest of a document in normal form, from the start of a value on. It finds values without an index, and
// does not validate what it skips. A nil Cursor has no value.
type Cursor []byte

// Member returns the value of an object's member, or nil. The key is a JSON string in normal form.
func (c Cursor) Member(key []byte) Cursor {
	if len(c) == 0 || c[0] != '{' || c[1] == '}' {
		return nil
	}
	for c = c[1:]; c != nil; _, c = c[c.length()+len(": "):].Cut() {
		if c[1] == key[1] && bytes.HasPrefix(c, key) {
			return c[len(key)+len(": "):]
		}
	}
	return nil
}

// Element returns an element of an array, or nil. The index is not negative.
func (c Cursor) Element(index int) Cursor {
	if len(c) == 0 || c[0] != '[' || c[1] == ']' {
		return nil
	}
	for c = c[1:]; index > 0 && c != nil; index-- {
		_, c = c.Cut()
	}
	return c
}

// Cut returns the text of the value, and its next sibling or nil.
func (c Cursor) Cut() (value []byte, next Cursor) {
	n := c.length()
	if n < len(c) && c[n] == ',' {
		next = c[n+len(", "):]
	}
	return c[:n], next
}

func (c Cursor) length() (n int) {
	switch {
	case len(c) == 0:
	case c[0] == '"':
		if n = shortString(c, 1); n == 0 {
			n, _ = stringEnd(c, 1)
		}
	case c[0]|0x20 == '{':
		n = c.containerLength()
	default:
		for n < len(c) && c[n] != ',' && c[n]|0x20 != '}' {
			n++
		}
	}
	return n
}

// containerLength counts the brackets outside of strings, in eight bytes at a time unless they have an escape.
func (c Cursor) containerLength() int {
	depth, quoted := 0, uint64(0)
	for i := 0; i < len(c); i++ {
		for ; i+8 <= len(c); i += 8 {
			w := binary.LittleEndian.Uint64(c[i:])
			if equalBytes(w, '\\') != 0 {
				break
			}
			// The product sums the quotes up to each byte. Outside of strings, only brackets have the bits 0x58.
			inside := (equalBytes(w, '"') + quoted) * lowBits & lowBits
			for brackets := w >> 6 & (w >> 4) & (w >> 3) & (lowBits ^ inside); brackets != 0; brackets &= brackets - 1 {
				bit := bits.TrailingZeros64(brackets)
				if depth += int(w>>bit&2) - 1; depth == 0 { // Opening brackets have the bit 2.
					return i + bit>>3 + 1
				}
			}
			quoted = inside >> 56
		}
		switch b := c[i]; {
		case b == '\\':
			i++
		case b == '"':
			quoted ^= 1
		case quoted == 0 && b&0x58 == 0x58:
			if depth += int(b&2) - 1; depth == 0 {
				return i + 1
			}
		}
	}
	return len(c)
}

const lowBits = 0x0101010101010101

// equalBytes sets the lowest bit of each byte of w that equals b.
func equalBytes(w uint64, b byte) uint64 {
	w ^= uint64(b) * lowBits
	return ^((w&(0x7f*lowBits) + 0x7f*lowBits) | w) >> 7 & lowBits
}
