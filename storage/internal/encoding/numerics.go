package encoding

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// A chunk of numerics has the first of these encodings that holds it:
//
//	encPacked    words of one scale, like BIGINT
//	encNumerics  values of up to 38 digits, as three runs of packed integers: scales, low halves and high halves
//	as strings   any values
//
// A high half is stored without the sign extension of the low one, so it takes no bits unless a value exceeds 64.
// A special value has the scale specialScale, and its one byte as the low half.
const specialScale = -1

// appendNumerics appends the body for a flat vector. It reports false, and appends nothing, if a value is too wide.
func (e *Encoder) appendNumerics(dst []byte, v *columnar.Vector) (encoding, []byte, bool) {
	if words := e.wordsOf(v); len(words) > 0 {
		if _, _, ok := numericvec.OneScale(words); ok {
			return encPacked, AppendPacked(dst, words), true
		}
	}
	scales, lows, highs := make([]int16, v.Len), make([]int64, v.Len), make([]int64, v.Len)
	source := firstValue(v)
	for row := range v.Len {
		if !v.IsNull(row) {
			source = row
		}
		value := numericvec.At(v, source)
		switch x, small := value.Small(); {
		case small:
			scales[row], lows[row], highs[row] = int16(value.Scale()), int64(x.Lo), x.Hi^int64(x.Lo)>>63
		case value.IsFinite():
			return 0, dst, false
		default:
			scales[row], lows[row] = specialScale, int64(v.BytesAt(source)[0])
		}
	}
	return encNumerics, AppendPacked(AppendPacked(AppendPacked(dst, scales), lows), highs), true
}

// wordsOf returns the values as words, with a neighbour's in each NULL row. It returns nil if one is no word.
func (e *Encoder) wordsOf(v *columnar.Vector) []int64 {
	if v.Valid == nil {
		return numericvec.Words(v, v.Len)
	}
	e.integers = slices.Grow(e.integers[:0], v.Len)[:v.Len]
	source := firstValue(v)
	for row := range e.integers {
		if !v.IsNull(row) {
			source = row
		}
		p := v.BytesAt(source)
		if len(p) != numeric.WordBytes {
			return nil
		}
		e.integers[row] = int64(binary.LittleEndian.Uint64(p))
	}
	return e.integers
}

func decodeNumerics(v *columnar.Vector, src []byte) error {
	var runs [3][]int64
	for i := range runs {
		var err error
		runs[i], src, err = DecodePacked[int64](v.Len, src)
		if err != nil {
			return err
		}
	}
	if len(src) > 0 {
		return fmt.Errorf("%d bytes after numerics", len(src))
	}
	return joinNumerics(v, runs[0], runs[1], runs[2])
}

func numericsRange(v *columnar.Vector, rows int, src *Buffer, at, from, to int) error {
	var runs [3][]int64
	for i := range runs {
		size, err := packedSize(rows, src, at)
		if err != nil {
			return err
		}
		runs[i], err = unpackRange[int64](rows, src, at, from, to)
		if err != nil {
			return err
		}
		at += size
	}
	return joinNumerics(v, runs[0], runs[1], runs[2])
}

// joinNumerics sets the values of v from the runs of encNumerics.
func joinNumerics(v *columnar.Vector, scales, lows, highs []int64) error {
	if !coltype.IsNumeric(v.Type) {
		return fmt.Errorf("numerics of type %s", v.Type)
	}
	v.Data, v.Offsets = make([]byte, 0, v.Len*numeric.WordBytes), make([]int32, v.Len+1)
	for row, scale := range scales {
		switch low := lows[row]; {
		case scale == specialScale:
			v.Data = append(v.Data, byte(low))
		case scale < 0 || scale > numeric.MaxScale:
			return fmt.Errorf("a numeric of scale %d", scale)
		default:
			v.Data = numeric.FromInt128(i128.Int{Lo: uint64(low), Hi: highs[row] ^ low>>63}, int(scale)).Append(v.Data)
		}
		v.Offsets[row+1] = int32(len(v.Data))
	}
	return nil
}

// packedLayout returns the layout of the integers in an encPacked chunk of a type.
func packedLayout(dt arrow.DataType) coltype.Layout {
	if coltype.IsNumeric(dt) {
		return coltype.Int64
	}
	return coltype.LayoutOf(dt)
}

// setWordOffsets completes a vector whose Data are unpacked integers, if those are the words of numerics.
func setWordOffsets(v *columnar.Vector) {
	if coltype.IsNumeric(v.Type) && len(v.Data) == v.Len*numeric.WordBytes {
		v.Offsets = numericvec.WordOffsets(v.Len)
	}
}
