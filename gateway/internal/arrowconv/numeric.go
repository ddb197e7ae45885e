package arrowconv

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/numericvec"
)

// FixedSchema returns a schema with the types that Flight clients see in place of numerics.
// Packed types are text.
func FixedSchema(schema *arrow.Schema) *arrow.Schema {
	fields := schema.Fields()
	for i := range fields {
		fields[i].Type = coltype.PackedAsText(coltype.FixedType(fields[i].Type))
	}
	return arrow.NewSchema(fields, new(schema.Metadata()))
}

// ComparedType returns the type for an argument whose scale does not matter. For numerics that is the narrowest decimal
// that holds them, if there is one, because a decimal or integer key is then compared without a cast.
func (a *Argument) ComparedType() arrow.DataType {
	leaf, dims := coltype.Leaf(a.Type)
	if !coltype.IsNumeric(leaf) {
		return a.Type
	}
	var whole, scale int
	for _, v := range a.chunks {
		for range dims {
			v = v.Children[0]
		}
		for row := range v.Len {
			if v.IsNull(row) {
				continue
			}
			x := numericvec.At(v, row)
			if !x.IsFinite() {
				return a.Type
			}
			whole, scale = max(whole, x.Digits()-x.Scale()), max(scale, x.Scale())
		}
	}
	if whole+scale > catalog.MaxDecimalPrecision {
		return a.Type
	}
	return coltype.ArrayOf(catalog.Decimal(max(whole+scale, 1), scale), dims)
}
