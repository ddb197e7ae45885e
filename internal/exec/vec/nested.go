package vec

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
)

// Narrow returns the child of a list or struct in its physical type. Children hold
// short decimals in 128 bits.
func Narrow(v *columnar.Vector) *columnar.Vector {
	dt := catalog.PhysicalType(v.Type)
	if dt.ID() == v.Type.ID() {
		return v
	}
	wide := columnar.Values[[2]int64](v)
	short := make([]int64, len(wide))
	for i, x := range wide {
		short[i] = x[0]
	}
	return &columnar.Vector{Type: dt, Len: v.Len, Const: v.Const, Valid: v.Valid, Data: columnar.Bytes(short)}
}

// Widen reverses Narrow.
func Widen(v *columnar.Vector) *columnar.Vector {
	if v.Type.ID() != arrow.DECIMAL64 {
		return v
	}
	short := columnar.Values[int64](v)
	wide := make([][2]int64, len(short))
	for i, x := range short {
		wide[i] = [2]int64{x, x >> 63}
	}
	return &columnar.Vector{Type: catalog.PublicType(v.Type), Len: v.Len, Const: v.Const, Valid: v.Valid, Data: columnar.Bytes(wide)}
}
