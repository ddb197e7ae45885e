package numeric

import (
	"bytes"
	"encoding/binary"

	"skein/internal/base/i128"
)

// The key of a value does not depend on its scale, and keys sort by their bytes.
//
// Releases 0.3 to 0.5 stored plain NUMERIC as DECIMAL(38,19). Their indexes, zone maps and hash buckets stay valid,
// because a value of that type keeps its key: the coefficient in 16 bytes, big-endian, with the sign flipped.
// The special values have such a head too, outside that type's range.
//
// Any other value has the head of the next lower DECIMAL(38,19), clamped to the range, and then a tail: KeyTail, the
// position of the point in 4 bytes, the significant digits in ASCII, and 0. A negative value inverts the bytes after KeyTail.
const (
	KeyScale = 19
	// KeyTail is above every byte that can follow a value in a composite key. Note that one key can be a prefix of another.
	KeyTail = 0xfe

	keyHeadBytes = 16
	pointOffset  = 1 << 20
)

// AppendKey appends the key of v.
func (v Value) AppendKey(dst []byte) []byte {
	if head, ok := v.Exactly(KeyScale); ok {
		return appendHead(dst, head)
	}
	head, inRange := v.Round(KeyScale, Floor).Small()
	if !inRange {
		head = outerHead(v)
	}
	if dst = appendHead(dst, head); v.form != finite {
		return dst
	}
	dst = append(dst, KeyTail)
	tail := len(dst)
	dst = binary.BigEndian.AppendUint32(dst, uint32(pointOffset+v.Digits()-v.Scale()))
	dst = append(bytes.TrimRight(v.appendDigits(dst), "0"), 0)
	if v.Sign() < 0 {
		invert(dst[tail:])
	}
	return dst
}

// outerHead returns the head of a value outside the range of DECIMAL(38,19).
func outerHead(v Value) i128.Int {
	limit := i128.Pow10[smallDigits]
	if v.Sign() < 0 {
		limit = limit.Neg()
	}
	return limit.Add(i128.From64(int64(v.form)))
}

func appendHead(dst []byte, head i128.Int) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(head.Hi)^1<<63), head.Lo)
}

func invert(p []byte) {
	for i := range p {
		p[i] = ^p[i]
	}
}

// CutKey decodes the key at the start of p, as a value without trailing zeros. It reports false for a malformed key.
func CutKey(p []byte) (v Value, rest []byte, ok bool) {
	if len(p) < keyHeadBytes {
		return Value{}, nil, false
	}
	head := i128.Int{Hi: int64(binary.BigEndian.Uint64(p) ^ 1<<63), Lo: binary.BigEndian.Uint64(p[8:])}
	if rest = p[keyHeadBytes:]; len(rest) > 0 && rest[0] == KeyTail {
		return cutTail(rest[1:], head.Hi < 0)
	}
	for _, special := range [...]Value{Infinity(-1), Infinity(1), NaN()} {
		if head == outerHead(special) {
			return special, rest, true
		}
	}
	return FromInt128(head, KeyScale).Trim(), rest, isSmall(head)
}

func cutTail(p []byte, negative bool) (v Value, rest []byte, ok bool) {
	if len(p) < 4 {
		return Value{}, nil, false
	}
	tail := bytes.Clone(p)
	if negative {
		invert(tail)
	}
	whole := int(binary.BigEndian.Uint32(tail)) - pointOffset
	digits, after, ended := bytes.Cut(tail[4:], []byte{0})
	inRange := whole <= MaxWholeDigits && len(digits)-whole <= MaxScale
	if !ended || !inRange || len(bytes.Trim(digits, "0123456789")) > 0 {
		return Value{}, nil, false
	}
	if v = fromDigits(digits, len(digits)-whole); negative {
		v = v.Neg()
	}
	return v, p[len(p)-len(after):], true
}
