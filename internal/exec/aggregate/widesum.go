package aggregate

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vec"
)

// narrowSumDigits is the greatest precision whose sums are kept in 128 bits. An overflow takes more than 17 million
// maximal values.
const narrowSumDigits = 31

// wideSumState returns the state type of a sum whose intermediate values may exceed 128 bits, or nil for other argument
// types. The sum is carry * 2^128 + low.
func wideSumState(dt arrow.DataType) arrow.DataType {
	if d, ok := dt.(*arrow.Decimal128Type); !ok || d.Precision <= narrowSumDigits {
		return nil
	}
	return arrow.StructOf(
		arrow.Field{Name: "low", Type: SumState(dt), Nullable: true},
		arrow.Field{Name: "carry", Type: catalog.BigInt, Nullable: true})
}

// wideSumScale returns the scale of a wideSumState. It reports false for other structs.
func wideSumScale(t *arrow.StructType) (int, bool) {
	if t.NumFields() != 2 || t.Field(1).Type.ID() != arrow.INT64 {
		return 0, false
	}
	low, ok := t.Field(0).Type.(*arrow.Decimal128Type)
	if !ok {
		return 0, false
	}
	return int(low.Scale), true
}

// foldWideStates adds up partial sums that have a carry.
func (s *exactSumState) foldWideStates(v *columnar.Vector, b *columnar.Batch, ids []int32) {
	forEachValue(v, b, ids, func(row int, id int32) {
		low := fixedAt[vec.Word128](v.Children[0], row)
		s.carries[id] += s.sums[id].addWide(int64(low[1]), low[0]) + fixedAt[int64](v.Children[1], row)
	})
}

// emitCarries makes out a wideSumState with the carries of groups [lo, hi). It returns the
// vector for the low parts.
func (s *exactSumState) emitCarries(lo, hi int, out *columnar.Vector) (low *columnar.Vector) {
	ResetVector(out)
	out.Len = hi - lo
	copy(columnar.Values[int64](vec.FixedOutput(out.Children[1], hi-lo)), s.carries[lo:hi])
	return out.Children[0]
}
