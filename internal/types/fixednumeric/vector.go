// Package fixednumeric converts the decimals as which releases 0.3 to 0.5 stored plain NUMERIC.
//
// Finalizing the upgrade gives such a column a coltype.NumericType whose Fixed type is the old one. No row is rewritten,
// so segments, backups and archives can have the column in either form.
package fixednumeric

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericvec"
)

// NumericType returns the type that replaces a decimal, or an array of decimals. It returns any other type as it is.
func NumericType(dt arrow.DataType) arrow.DataType {
	leaf, dims := coltype.Leaf(dt)
	if !arrow.IsDecimal(leaf.ID()) {
		return dt
	}
	return coltype.ArrayOf(coltype.NumericOf(0, 0).WithFixed(catalog.PublicType(leaf)), dims)
}

// Replaces reports whether the type now is the NumericType of the type was.
func Replaces(now, was arrow.DataType) bool {
	return coltype.HasNumeric(now) && arrow.TypeEqual(coltype.FixedType(now), catalog.PublicType(was))
}

// SameKeys reports whether a column's values have the same keys in both forms. dt is the type of either form.
func SameKeys(dt arrow.DataType) bool {
	leaf, _ := coltype.Leaf(coltype.FixedType(dt))
	d, ok := leaf.(*arrow.Decimal128Type)
	return ok && d.Scale == numeric.KeyScale
}

// Trims reports whether a decimal loses its trailing zeros when it becomes a numeric. The releases printed it without them.
func Trims(dt arrow.DataType) bool {
	d, ok := dt.(*arrow.Decimal128Type)
	return ok && d.Precision == catalog.MaxDecimalPrecision && d.Scale >= numeric.KeyScale
}

// ToNumerics converts decimals, or arrays of them, to the type that replaces theirs. The result shares memory with v.
func ToNumerics(v *columnar.Vector, to arrow.DataType) *columnar.Vector {
	out := *v
	out.Type = to
	if to.ID() == arrow.LIST {
		out.Children = []*columnar.Vector{ToNumerics(v.Children[0], to.(*arrow.ListType).Elem())}
		return &out
	}
	n, trims := storedValues(v), Trims(v.Type)
	out.Data, out.Offsets = make([]byte, 0, n*numeric.WordBytes), make([]int32, n+1)
	for row := range n {
		var value numeric.Value
		if !v.IsNull(row) {
			value = numericvec.At(v, row)
		}
		if trims {
			value = value.Trim()
		}
		out.Data = value.Append(out.Data)
		out.Offsets[row+1] = int32(len(out.Data))
	}
	return &out
}

// ToDecimals reverses ToNumerics. It reports false if the physical type to cannot hold some value exactly.
func ToDecimals(v *columnar.Vector, to arrow.DataType) (_ *columnar.Vector, exact bool) {
	out := &columnar.Vector{Type: to, Len: v.Len, Const: v.Const, Valid: v.Valid}
	if list, ok := to.(*arrow.ListType); ok {
		elements, exact := ToDecimals(v.Children[0], list.Elem())
		out.Offsets, out.Children = v.Offsets, []*columnar.Vector{elements}
		return out, exact
	}
	n, width := storedValues(v), columnar.Width(to)
	out.Data = make([]byte, n*width)
	for row := range n {
		if v.IsNull(row) {
			continue
		}
		x, ok := Coefficient(numericvec.At(v, row), to.(arrow.DecimalType))
		if !ok {
			return nil, false
		}
		copy(out.Data[row*width:][:width], columnar.Bytes([]i128.Int{x}))
	}
	return out, true
}

// Coefficient returns a value as a decimal of some type, if that is exact.
func Coefficient(v numeric.Value, to arrow.DecimalType) (i128.Int, bool) {
	x, ok := v.Exactly(int(to.GetScale()))
	return x, ok && x.Abs().Less(i128.Pow10[to.GetPrecision()])
}

func storedValues(v *columnar.Vector) int {
	if v.Const {
		return 1
	}
	return v.Len
}
