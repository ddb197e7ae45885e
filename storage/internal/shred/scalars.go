package shred

import (
	"bytes"
	"encoding/binary"
	"encoding/json/jsontext"
	"math"
	"math/bits"
	"strconv"
	"unicode/utf8"

	"skein/internal/base/jsondoc"
	"skein/internal/types/docpath"
)

// This file converts between the text of a JSON scalar and its stored value.

// number is the value digits / 10^scale.
type number struct {
	digits int64
	scale  int
}

// classify returns the kind of a valid value, and the number if that is Integer or Decimal. Empty text has no kind.
func classify(text []byte) (docpath.Kinds, number) {
	if len(text) == 0 {
		return 0, number{}
	}
	switch text[0] {
	case '"':
		return docpath.String, number{}
	case '{':
		return docpath.Object, number{}
	case '[':
		return docpath.Array, number{}
	case 't', 'f':
		return docpath.Boolean, number{}
	case 'n':
		return docpath.Null, number{}
	}
	return classifyNumber(text)
}

func classifyNumber(text []byte) (docpath.Kinds, number) {
	const integerDigits = 19
	magnitude, limit, scale, negative := uint64(0), uint64(math.MaxInt64), 0, text[0] == '-'
	if negative {
		text, limit = text[1:], limit+1
	}
	for i, c := range text {
		switch {
		case c-'0' < 10 && i < integerDigits:
			magnitude = 10*magnitude + uint64(c-'0')
		case c == '.' && len(text)-1 <= docpath.DecimalDigits:
			scale = len(text) - 1 - i
		default:
			return docpath.LongNumber, number{}
		}
	}
	n := number{int64(magnitude), scale}
	if negative {
		n.digits = -n.digits
	}
	switch {
	case magnitude > limit, negative && magnitude == 0:
		return docpath.LongNumber, number{}
	case scale > 0:
		return docpath.Decimal, n
	}
	return docpath.Integer, n
}

var powersOfTen = [docpath.DecimalDigits + 1]float64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15}

// double returns the bits of the nearest double. The operands of a Decimal are exact, so only the division rounds.
func (n number) double() int64 {
	return int64(math.Float64bits(float64(n.digits) / powersOfTen[n.scale]))
}

// decimalOf reverses double for a Decimal.
func decimalOf(double, scale int64) number {
	s := int(min(max(scale, 1), docpath.DecimalDigits))
	return number{int64(math.RoundToEven(math.Float64frombits(uint64(double)) * powersOfTen[s])), s}
}

func (n number) appendDecimal(dst []byte) []byte {
	digits, unit := uint64(n.digits), uint64(powersOfTen[n.scale])
	if n.digits < 0 {
		dst, digits = append(dst, '-'), -digits
	}
	if whole := 8 - n.scale; digits < 1e8 && whole > 0 {
		word := eightDigits(digits)
		zeros := min(bits.TrailingZeros64(word)/8, whole-1)
		dst = binary.LittleEndian.AppendUint64(dst, (word|asciiZeros)>>(8*zeros))[:len(dst)+whole-zeros]
		return binary.LittleEndian.AppendUint64(append(dst, '.'), (word|asciiZeros)>>(8*whole))[:len(dst)+1+n.scale]
	}
	dst = strconv.AppendUint(dst, digits/unit, 10)
	point := len(dst)
	dst = strconv.AppendUint(dst, unit+digits%unit, 10) // The leading 1 keeps the zeros, and makes room for the point.
	dst[point] = '.'
	return dst
}

// escapes has the normal form of each byte that a string cannot hold as it is.
var escapes = func() (all [256]string) {
	for c := range byte(utf8.RuneSelf) {
		if quoted := jsondoc.AppendString(nil, []byte{c}); len(quoted) > len(`"c"`) {
			all[c] = string(quoted[1 : len(quoted)-1])
		}
	}
	return all
}()

// plainBytes reports whether none of eight bytes needs an escape. Flipping one bit puts the quote next to the control characters.
func plainBytes(word uint64) bool {
	const each = 0x0101010101010101
	control, backslash := (word^2*each)-0x21*each, (word^'\\'*each)-each
	return (control|backslash)&^word&(0x80*each) == 0
}

// appendQuoted appends a string in normal form.
func appendQuoted(dst, content []byte) []byte {
	dst = append(dst, '"')
	for len(content) > 0 {
		n := 0
		for n+8 <= len(content) && plainBytes(binary.LittleEndian.Uint64(content[n:])) {
			n += 8
		}
		for n < len(content) && escapes[content[n]] == "" {
			n++
		}
		if dst, content = append(dst, content[:n]...), content[n:]; len(content) > 0 {
			dst, content = append(dst, escapes[content[0]]...), content[1:]
		}
	}
	return append(dst, '"')
}

// appendUnquoted appends the content of a string.
func appendUnquoted(dst, text []byte) []byte {
	if len(text) >= len(`""`) && bytes.IndexByte(text, '\\') < 0 {
		return append(dst, text[1:len(text)-1]...)
	}
	dst, _ = jsontext.AppendUnquote(dst, text) // It fails only for strings that jsonb does not accept.
	return dst
}

// digits is room for the text of the integers of a strip.
type digits [stripRows*integerBytes + shortText]byte

const integerBytes = len("-9223372036854775808")

// format writes every stride-th value, one for each span.
func (d *digits) format(spans []span, values []int64, stride int) {
	for i := range spans {
		at, n := i*integerBytes, values[i*stride]
		if uint64(n) >= 1e8 {
			spans[i] = span{int32(at), int32(len(strconv.AppendInt(d[:at], n, 10)))}
			continue
		}
		word := eightDigits(uint64(n))
		binary.LittleEndian.PutUint64(d[at:], word|asciiZeros)
		spans[i] = span{int32(at + bits.TrailingZeros64(word|1<<56)/8), int32(at + 8)}
	}
}

const asciiZeros = 0x3030303030303030

// eightDigits returns a byte for each digit, the first in the lowest. It halves all groups of digits at once, and divides
// by multiplying.
func eightDigits(n uint64) uint64 {
	fours := n/1e4 | n%1e4<<32
	hundreds := fours * 10486 >> 20 & 0x0000007f0000007f
	twos := hundreds | (fours-100*hundreds)<<16
	tens := twos * 103 >> 10 & 0x000f000f000f000f
	return tens | (twos-10*tens)<<8
}
