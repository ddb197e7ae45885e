package constraint

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/internal/types/fixednumeric"
	"skein/internal/types/numericvec"
)

// A foreign key can link a numeric and a decimal, whose keys differ. Checks and locks then use the parent's keys.

// valueAs returns a vector and its row with the value of a row of v, in a type that is linked to v's.
// It reports false if that type has no such value.
func valueAs(v *columnar.Vector, row int, dt arrow.DataType) (_ *columnar.Vector, _ int, exists bool) {
	switch {
	case coltype.IsNumeric(v.Type) == coltype.IsNumeric(dt) || v.IsNull(row):
		return v, row, true
	case coltype.IsNumeric(dt):
		return columnar.NewConst(dt, numericvec.At(v, row).Append(nil), 1), 0, true
	}
	v, exists = fixednumeric.ToDecimals(v.Slice(row, row+1), catalog.PhysicalType(dt))
	return v, 0, exists
}

// noParent precedes a value that the parent's type cannot hold. No key of a parent has it in that place.
const noParent = 0xff

// appendParentKey appends the key that the parent of a row has. The foreign key is in the first columns of the batch.
func appendParentKey(dst []byte, r catalog.Reference, b *columnar.Batch, row int) []byte {
	for i, id := range r.Key.ParentColumns {
		v, at, exists := valueAs(b.Cols[i], row, r.Parent.Columns[r.Parent.ColumnByID(id)].Type)
		if !exists {
			dst, v, at = append(dst, noParent), b.Cols[i], row
		}
		if ignoresSpaces(r, i) && !v.IsNull(at) {
			v, at = trimmedAt(v, at), 0
		}
		dst = catalog.AppendKey(dst, []*columnar.Vector{v}, at)
	}
	return dst
}

// OfParents is Encoded for values of either side of a foreign key, and returns the keys that their parents have.
func (k *Keys) OfParents(r catalog.Reference) (keys [][]byte) {
	for _, b := range k.batches {
		for row := range b.Len {
			if !HasNull(b.Cols, row) {
				keys = append(keys, appendParentKey(nil, r, b, row))
			}
		}
	}
	return keys
}

// hashedAsParents returns Keys with the Hashes of the parents of some children.
func (k *Keys) hashedAsParents(r catalog.Reference) *Keys {
	sameKeys := slices.EqualFunc(r.ChildOrdinals(), r.ParentOrdinals(), func(child, parent int) bool {
		return coltype.IsNumeric(r.Child.Columns[child].Type) == coltype.IsNumeric(r.Parent.Columns[parent].Type)
	})
	switch {
	case sameKeys && !IgnoresSpaces(r):
		return k
	case !k.Listed():
		return Many()
	}
	out := &Keys{many: true}
	for _, key := range k.OfParents(r) {
		out.hashes = append(out.hashes, Hash(key))
	}
	return out
}
