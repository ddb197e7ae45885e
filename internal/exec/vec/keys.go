package vec

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/coltype"
)

// HasEncodedKey reports whether values of a type are hashed and compared by their key
// encoding (catalog.AppendKey) and not by their bytes in a vector.
func HasEncodedKey(dt arrow.DataType) bool {
	return coltype.IsNested(dt) || dt == coltype.JSONB || coltype.IsNumeric(dt)
}

// AppendKey appends the key encoding of one value.
func AppendKey(dst []byte, v *columnar.Vector, row int) []byte {
	return catalog.AppendKey(dst, []*columnar.Vector{v}, row)
}

// KeyColumn holds the encoded keys of one column. The zero value is ready for use.
type KeyColumn struct{ out, keys columnar.Vector }

// Of returns v, unless its type has encoded keys. It then returns a binary vector with
// the keys of the rows in sel, or of the first n if sel is nil. That vector is valid
// until the next call, and its dictionary must not be cached.
func (k *KeyColumn) Of(v *columnar.Vector, sel []int32, n int) *columnar.Vector {
	if !HasEncodedKey(v.Type) {
		return v
	}
	if v.Const {
		sel, n = nil, 1
	}
	codes := Resize(k.out.Codes, max(v.Len, n))
	data, offsets := k.keys.Data[:0], append(k.keys.Offsets[:0], 0)
	for i := range n {
		row := RowAt(sel, i)
		data = AppendKey(data, v, row)
		offsets = append(offsets, int32(len(data)))
		codes[row] = int32(i)
	}
	k.keys = columnar.Vector{Type: catalog.Bytea, Len: n, Data: data, Offsets: offsets}
	k.out = columnar.Vector{Type: catalog.Bytea, Len: v.Len, Const: v.Const, Valid: v.Valid, Codes: codes, Dict: &k.keys}
	return &k.out
}

// KeyColumns is a KeyColumn for each key of a batch. The zero value is ready for use.
type KeyColumns struct{ keys []KeyColumn }

// Of returns cols with KeyColumn.Of applied at the ordinals in keys. It does not modify cols.
func (k *KeyColumns) Of(cols []*columnar.Vector, keys []int, sel []int32, n int) []*columnar.Vector {
	if !slices.ContainsFunc(keys, func(c int) bool { return HasEncodedKey(cols[c].Type) }) {
		return cols
	}
	if k.keys == nil {
		k.keys = make([]KeyColumn, len(keys))
	}
	cols = slices.Clone(cols)
	for i, c := range keys {
		cols[c] = k.keys[i].Of(cols[c], sel, n)
	}
	return cols
}

// KeyOrder returns a three-way comparison of values by their key encoding. The
// comparison has buffers, so it serves one goroutine.
func KeyOrder() func(a *columnar.Vector, i int, b *columnar.Vector, j int) int {
	var x, y []byte
	return func(a *columnar.Vector, i int, b *columnar.Vector, j int) int {
		x, y = AppendKey(x[:0], a, i), AppendKey(y[:0], b, j)
		return bytes.Compare(x, y)
	}
}
