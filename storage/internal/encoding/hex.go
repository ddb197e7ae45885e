package encoding

import (
	"encoding/binary"
	"slices"

	"skein/columnar"
	"skein/internal/base/threshold"
)

const (
	hexDigits     = "0123456789abcdef"
	maxHexPattern = 255
	hexSample     = 256 // rows
	notHex        = 0x100
)

// hexValues has the value of each digit, or notHex. hexPairs has the two digits of each byte.
var hexValues, hexPairs = func() (values, pairs [256]uint16) {
	for b := range values {
		values[b], pairs[b] = notHex, uint16(hexDigits[b>>4])|uint16(hexDigits[b&15])<<8
	}
	for value, digit := range hexDigits {
		values[digit] = uint16(value)
	}
	return values, pairs
}()

// hexPattern describes strings such as hashes and UUIDs, which differ only in pairs of lower-case hexadecimal digits. Empty
// strings fit any pattern. It is stored as the length and the bytes of an example.
type hexPattern struct {
	example      []byte
	pairs, fixed []uint8 // the positions of the pairs, and of the other bytes
}

func newHexPattern(example []byte) *hexPattern {
	p := &hexPattern{example: example, pairs: make([]uint8, 0, len(example)/2)}
	for at := 0; at < len(example); at++ {
		if at+1 < len(example) && hexValues[example[at]]|hexValues[example[at+1]] < notHex {
			p.pairs = append(p.pairs, uint8(at))
			at++
		} else {
			p.fixed = append(p.fixed, uint8(at))
		}
	}
	return p
}

// hexPatternOf returns the pattern of the first string that is not empty, or nil unless it has mostly digits.
func hexPatternOf(v *columnar.Vector) *hexPattern {
	end, _ := slices.BinarySearch(v.Offsets[:v.Len], v.Offsets[0]+1)
	if first := v.BytesAt(end - 1); v.Len >= threshold.CascadedValues.Int() && len(first) <= maxHexPattern {
		if p := newHexPattern(first); 2*len(p.pairs) > len(p.fixed) {
			return p
		}
	}
	return nil
}

// append appends the pattern and the digits of some rows. It reports false if one does not fit.
func (p *hexPattern) append(dst []byte, v *columnar.Vector, from, to int) ([]byte, bool) {
	dst = append(binary.AppendVarint(dst, int64(len(p.example))), p.example...)
	for row := from; row < to; row++ {
		s := v.Data[v.Offsets[row]:v.Offsets[row+1]]
		if len(s) == 0 {
			continue
		}
		if len(s) != len(p.example) {
			return dst, false
		}
		var all uint16
		for _, at := range p.pairs {
			value := hexValues[s[at]]<<4 | hexValues[s[at+1]]
			dst, all = append(dst, byte(value)), all|value
		}
		for _, at := range p.fixed {
			all |= uint16(s[at]^p.example[at]) << 8
		}
		if all >= notHex {
			return dst, false
		}
	}
	return dst, true
}

// appendString appends the string that has the given pairs of digits.
func (p *hexPattern) appendString(dst, digits []byte) []byte {
	if len(p.fixed) == 0 && len(p.pairs)%4 == 0 {
		for digits = digits[:len(p.pairs)]; len(digits) >= 4; digits = digits[4:] {
			low := uint64(hexPairs[digits[0]]) | uint64(hexPairs[digits[1]])<<16
			high := uint64(hexPairs[digits[2]]) | uint64(hexPairs[digits[3]])<<16
			dst = binary.LittleEndian.AppendUint64(dst, low|high<<32)
		}
		return dst
	}
	dst = append(dst, p.example...)
	s := dst[len(dst)-len(p.example):]
	for i, at := range p.pairs {
		binary.LittleEndian.PutUint16(s[at:int(at)+2], hexPairs[digits[i]])
	}
	return dst
}
