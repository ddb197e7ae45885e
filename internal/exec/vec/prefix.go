package vec

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/types/coltype"
)

// HasPrefixes reports whether Prefixes handles a physical type.
func HasPrefixes(dt arrow.DataType) bool {
	return ExactPrefixes(dt) || dt.ID() == arrow.DECIMAL128 || coltype.LayoutOf(dt) == coltype.Bytes && !HasEncodedKey(dt)
}

// ExactPrefixes reports whether different values of a type have different prefixes.
func ExactPrefixes(dt arrow.DataType) bool {
	width := columnar.Width(dt)
	return width > 0 && width <= 8
}

// Prefixes writes a number for each of len(dst) selected rows of v. A row with a lower number
// sorts earlier. The number of a NULL is unspecified. Strings are read from byte skip on.
func Prefixes(dst []uint64, v *columnar.Vector, sel []int32, descending bool, skip int) {
	const sign = 1 << 63
	if AllNull(v) || len(dst) == 0 {
		return
	}
	if v.Const && (len(dst) > 1 || sel != nil) {
		Prefixes(dst[:1], v, nil, descending, skip)
		for i := range dst {
			dst[i] = dst[0]
		}
		return
	}
	var flip uint64
	if descending {
		flip = math.MaxUint64
	}
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bool:
		integerPrefixes(dst, columnar.Values[uint8](v), sel, sign^flip)
	case coltype.Int16:
		integerPrefixes(dst, columnar.Values[int16](v), sel, sign^flip)
	case coltype.Int32:
		integerPrefixes(dst, columnar.Values[int32](v), sel, sign^flip)
	case coltype.Float32:
		floatPrefixes(dst, columnar.Values[float32](v), sel, flip)
	case coltype.Float64:
		floatPrefixes(dst, columnar.Values[float64](v), sel, flip)
	case coltype.Int128:
		values := columnar.Values[Word128](v)
		for i, row := range Rows(sel, len(dst)) {
			lo, hi := values[row][0], int64(values[row][1])
			dst[i] = lo ^ sign ^ flip
			if hi != int64(lo)>>63 {
				dst[i] = ^uint64(hi>>63) ^ flip
			}
		}
	case coltype.Bytes:
		text := TextOf(v)
		for i, row := range Rows(sel, len(dst)) {
			dst[i] = WordAt(text.At(int(row)), skip) ^ flip
		}
	default:
		integerPrefixes(dst, columnar.Values[int64](v), sel, sign^flip)
	}
}

func integerPrefixes[T uint8 | int16 | int32 | int64](dst []uint64, values []T, sel []int32, flip uint64) {
	if sel == nil {
		for i, x := range values[:len(dst)] {
			dst[i] = uint64(x) ^ flip
		}
		return
	}
	for i, row := range sel[:len(dst)] {
		dst[i] = uint64(values[row]) ^ flip
	}
}

// floatPrefixes gives both zeros one prefix, and all NaNs the highest.
func floatPrefixes[T float32 | float64](dst []uint64, values []T, sel []int32, flip uint64) {
	for i, row := range Rows(sel, len(dst)) {
		x := float64(values[row])
		if x != x {
			x = math.NaN()
		}
		bits := math.Float64bits(x)
		if bits == 1<<63 {
			bits = 0
		}
		dst[i] = bits ^ (uint64(int64(bits)>>63) | 1<<63) ^ flip
	}
}

// WordAt returns the 8 bytes of s from at on as a big-endian number, padded with zeros.
func WordAt(s []byte, at int) uint64 {
	if at+8 <= len(s) {
		return binary.BigEndian.Uint64(s[at:])
	}
	if at < len(s) && at+8 <= cap(s) {
		return binary.BigEndian.Uint64(s[at:at+8]) &^ (math.MaxUint64 >> (8 * (len(s) - at)))
	}
	var tail [8]byte
	if at < len(s) {
		copy(tail[:], s[at:])
	}
	return binary.BigEndian.Uint64(tail[:])
}
