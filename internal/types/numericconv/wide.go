package numericconv

import (
	"math/big"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// IsWide reports whether dt is an Arrow decimal that only a numeric can hold.
func IsWide(dt arrow.DataType) bool {
	d, ok := dt.(arrow.DecimalType)
	if !ok || dt.ID() != arrow.DECIMAL128 && dt.ID() != arrow.DECIMAL256 {
		return false
	}
	precision, scale := int(d.GetPrecision()), int(d.GetScale())
	declarable := max(precision, scale, -scale) <= numeric.MaxPrecision
	return declarable && (precision > catalog.MaxDecimalPrecision || scale < 0 || scale > precision)
}

// FromBigEndian returns the numeric with a coefficient in two's complement, as Parquet and Avro store it.
func FromBigEndian(p []byte, scale int) (numeric.Value, error) {
	x := new(big.Int).SetBytes(p)
	if len(p) > 0 && p[0] >= 0x80 {
		x.Sub(x, new(big.Int).Lsh(big.NewInt(1), uint(8*len(p))))
	}
	if x.BitLen() > 4*numeric.MaxPrecision { // A digit takes less than 4 bits.
		return numeric.Value{}, numeric.Overflow()
	}
	return numeric.FromBig(x, scale), nil
}

// EncodeWide replaces the wide decimals in a valid array with encoded numerics, where the type want has numerics.
func EncodeWide(arr arrow.Array, want arrow.DataType) arrow.Array {
	if !coltype.HasNumeric(want) {
		return arr
	}
	switch a := arr.(type) {
	case array.ExtensionArray:
		return EncodeWide(a.Storage(), want)
	case *array.Dictionary:
		values := EncodeWide(a.Dictionary(), want)
		dt := &arrow.DictionaryType{IndexType: a.Indices().DataType(), ValueType: values.DataType()}
		return array.NewDictionaryArray(dt, a.Indices(), values)
	case *array.RunEndEncoded:
		return array.NewRunEndEncodedArray(a.RunEndsArr(), EncodeWide(a.Values(), want), a.Len(), a.Offset())
	case *array.Decimal128:
		return encodeDecimals(a, func(i int) *big.Int { return a.Value(i).BigInt() })
	case *array.Decimal256:
		return encodeDecimals(a, func(i int) *big.Int { return a.Value(i).BigInt() })
	}
	data, parts := arr.Data(), coltype.Parts(want)
	nested, ok := arr.DataType().(arrow.NestedType)
	if !ok || len(parts) != len(data.Children()) {
		return arr
	}
	fields, children := nested.Fields(), make([]arrow.ArrayData, len(parts))
	for i, child := range data.Children() {
		children[i] = EncodeWide(array.MakeFromData(child), parts[i]).Data()
		fields[i].Type = children[i].DataType()
	}
	return array.MakeFromData(array.NewData(withFields(nested, fields), data.Len(), data.Buffers(), children, data.NullN(), data.Offset()))
}

func encodeDecimals(arr arrow.Array, coefficient func(i int) *big.Int) arrow.Array {
	b, scale := array.NewBinaryBuilder(memory.DefaultAllocator, arrow.BinaryTypes.Binary), arr.DataType().(arrow.DecimalType).GetScale()
	var value []byte
	for i := range arr.Len() {
		if arr.IsNull(i) {
			b.AppendNull()
			continue
		}
		value = numeric.FromBig(coefficient(i), int(scale)).Append(value[:0])
		b.Append(value)
	}
	return b.NewArray()
}

// withFields returns a type with the layout of dt and other children.
func withFields(dt arrow.NestedType, fields []arrow.Field) arrow.DataType {
	switch t := dt.(type) {
	case *arrow.StructType:
		return arrow.StructOf(fields...)
	case *arrow.LargeListType:
		return arrow.LargeListOfField(fields[0])
	case *arrow.FixedSizeListType:
		return arrow.FixedSizeListOfField(t.Len(), fields[0])
	case *arrow.ListViewType:
		return arrow.ListViewOfField(fields[0])
	case *arrow.LargeListViewType:
		return arrow.LargeListViewOfField(fields[0])
	}
	return arrow.ListOfField(fields[0]) // also for a map
}
