// Package widening describes the changes of a column's type that rewrite no row.
//
// Such a change keeps the integer that stands for each value, and only gives it more room. Segments store integers
// regardless of their width, so neither they nor the catalog record the former type. The catalog only marks a
// decimal whose keys have changed.
package widening

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
)

// Widens reports whether now is a larger integer type than was, or a decimal with more digits and the same scale.
func Widens(now, was arrow.DataType) bool {
	if arrow.IsSignedInteger(now.ID()) && arrow.IsSignedInteger(was.ID()) {
		return columnar.Width(now) > columnar.Width(was)
	}
	to, isDecimal := now.(arrow.DecimalType)
	from, wasDecimal := was.(arrow.DecimalType)
	return isDecimal && wasDecimal && to.GetScale() == from.GetScale() && to.GetPrecision() > from.GetPrecision()
}

// IsLongDecimal reports whether the values of a type are decimals of 16 bytes. Their keys differ from those of the short ones.
func IsLongDecimal(dt arrow.DataType) bool {
	d, ok := dt.(*arrow.Decimal128Type)
	return ok && d.Precision > catalog.ShortDecimalPrecision
}

// KeepsKeys reports whether a widening leaves the key encoding of each value as it is.
func KeepsKeys(now, was arrow.DataType) bool { return IsLongDecimal(now) == IsLongDecimal(was) }

// Resize gives integers or decimals a wider or a narrower physical type. It truncates the values that lack room, and then
// reports false.
func Resize(v *columnar.Vector, to arrow.DataType) (_ *columnar.Vector, exact bool) {
	from, width, values := columnar.Width(v.Type), columnar.Width(to), v.Len
	if v.Const {
		values = 1
	}
	aligned := columnar.Bytes(make([]uint64, (values*width+7)/8))
	out := &columnar.Vector{Type: to, Len: v.Len, Const: v.Const, Valid: v.Valid, Data: aligned[:values*width]}
	exact = true
	for row := range values {
		if !v.IsNull(row) {
			exact = ResizeInteger(out.Data[row*width:][:width], v.Data[row*from:][:from]) && exact
		}
	}
	return out, exact
}

// ResizeInteger copies a signed little-endian integer into more or fewer bytes, and reports whether it fits.
func ResizeInteger(dst, src []byte) (fits bool) {
	n := copy(dst, src)
	sign := byte(int8(src[n-1]) >> 7)
	for i := n; i < len(dst); i++ {
		dst[i] = sign
	}
	for _, b := range src[n:] {
		if b != sign {
			return false
		}
	}
	return true
}
