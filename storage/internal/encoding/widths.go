package encoding

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/alloc"
	"skein/internal/types/widening"
)

// A column's type can become wider while its chunks stay (package widening). Packed integers and cascades do not depend on
// the width that they were written from. So a chunk of integers decodes as any integer type that holds its values, and one
// of short decimals decodes as long ones too. This file has the two cases that need more than the usual loops.

// resizedConstant returns the value of a constant chunk that was written with another width than dt has. It returns nil if
// no such chunk has these bytes.
func resizedConstant(dt arrow.DataType, src []byte) []byte {
	isInteger := arrow.IsSignedInteger(dt.ID()) && (len(src) == 2 || len(src) == 4 || len(src) == 8)
	wasShortDecimal := dt.ID() == arrow.DECIMAL128 && len(src) == 8
	if !isInteger && !wasShortDecimal {
		return nil
	}
	value := make([]byte, columnar.Width(dt))
	if !widening.ResizeInteger(value, src) {
		return nil
	}
	return value
}

// extendSigns turns short decimals into long ones. out has two words for each, and may begin with short.
func extendSigns(out, short []int64) {
	out = out[:2*len(short)]
	for i := len(short) - 1; i >= 0; i-- {
		x := short[i]
		out[2*i], out[2*i+1] = x, x>>63
	}
}

// longDecimals returns the Data of long decimals, given that of short ones.
func longDecimals(data []byte) []byte {
	short := columnar.Values[int64](&columnar.Vector{Data: data})
	out := alloc.Uncleared[int64](2 * len(short))
	extendSigns(out, short)
	return columnar.Bytes(out)
}
