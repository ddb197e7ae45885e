package numeric

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/big"

	"skein/internal/base/i128"
)

// In vectors, plans and segments, a value has the first of these encodings that holds it. The length tells them apart.
//
//	1 byte    NaN (2), Infinity (1) or -Infinity (255)
//	8 bytes   a word: Bias(scale) + coefficient, little-endian
//	18 bytes  the scale in 2 bytes and a coefficient of up to 38 digits in 16, both little-endian
//	more      the scale in 2 bytes, a byte that is 1 for a negative number, and the magnitude, big-endian
//
// Words of one scale are consecutive integers. A batch or chunk of them is therefore compared and packed like one of BIGINT.
const (
	WordBytes    = 8
	MaxWordScale = 31
	// WordLimit bounds the magnitude of a word's coefficient, exclusively.
	WordLimit = 1 << (wordShift - 1)

	wordShift  = 58
	smallBytes = 18
)

// Bias returns the word of zero at a scale.
func Bias(scale int) int64 { return int64(scale) << wordShift }

// SplitWord returns the parts of a word.
func SplitWord(word int64) (coefficient int64, scale int) {
	return word << (64 - wordShift) >> (64 - wordShift), int(uint64(word+WordLimit) >> wordShift)
}

// Word returns v as a word, if it fits one.
func (v Value) Word() (int64, bool) {
	n, short := v.small.Int64()
	inRange := short && -WordLimit < n && n < WordLimit
	return Bias(v.Scale()) + n, inRange && v.isSmall() && v.scale <= MaxWordScale
}

// Append appends the encoding of v.
func (v Value) Append(dst []byte) []byte {
	if word, ok := v.Word(); ok {
		return binary.LittleEndian.AppendUint64(dst, uint64(word))
	}
	if v.form != finite {
		return append(dst, byte(v.form))
	}
	dst = binary.LittleEndian.AppendUint16(dst, uint16(v.scale))
	if v.wide == nil {
		return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(dst, v.small.Lo), uint64(v.small.Hi))
	}
	return append(append(dst, byte(max(-v.Sign(), 0))), v.wide.Bytes()...)
}

// Decode reverses Append. It returns some value for any bytes, because those of a NULL are unspecified.
func Decode(p []byte) Value {
	switch {
	case len(p) == WordBytes:
		return FromInt64(SplitWord(int64(binary.LittleEndian.Uint64(p))))
	case len(p) == 1:
		return Value{form: min(max(form(p[0]), minusInfinity), notANumber)}
	case len(p) < smallBytes:
		return Value{}
	}
	scale := int(binary.LittleEndian.Uint16(p))
	if len(p) == smallBytes {
		return FromInt128(i128.Int{Lo: binary.LittleEndian.Uint64(p[2:]), Hi: int64(binary.LittleEndian.Uint64(p[10:]))}, scale)
	}
	wide := new(big.Int).SetBytes(p[3:])
	if p[2] != 0 {
		wide.Neg(wide)
	}
	return FromBig(wide, scale)
}

// Valid reports whether p is the encoding of a value within the limits.
func Valid(p []byte) bool {
	if len(p) > MaxWholeDigits {
		return false
	}
	var buffer [smallBytes]byte
	v, err := Decode(p).Checked()
	return err == nil && bytes.Equal(v.Append(buffer[:0]), p)
}

// Compare orders two encoded values.
func Compare(a, b []byte) int {
	if len(a) == WordBytes && len(b) == WordBytes {
		x, xScale := SplitWord(int64(binary.LittleEndian.Uint64(a)))
		y, yScale := SplitWord(int64(binary.LittleEndian.Uint64(b)))
		if xScale == yScale {
			return cmp.Compare(x, y)
		}
	}
	return Decode(a).Cmp(Decode(b))
}
