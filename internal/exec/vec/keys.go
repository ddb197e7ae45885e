package vec

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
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
// until the next call, and so is its dictionary, which has a new address each time.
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
	k.out = columnar.Vector{Type: catalog.Bytea, Len: v.Len, Const: v.Const, Valid: v.Valid, Codes: codes, Dict: new(k.keys)}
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
	return new(keyOrder).compare
}

// keyOrder encodes one pair of leaves at a time, because the key of a whole list may be large.
type keyOrder struct{ x, y []byte }

func (o *keyOrder) compare(a *columnar.Vector, i int, b *columnar.Vector, j int) int {
	sameShape := len(a.Children) > 0 && len(a.Children) == len(b.Children) && a.Type.ID() == b.Type.ID()
	switch {
	case !sameShape:
		o.x, o.y = AppendKey(o.x[:0], a, i), AppendKey(o.y[:0], b, j)
		return bytes.Compare(o.x, o.y)
	case a.IsNull(i) && b.IsNull(j):
		return 0
	case a.IsNull(i): // NULL sorts last.
		return 1
	case b.IsNull(j):
		return -1
	case a.Type.ID() == arrow.LIST:
		return o.compareLists(a, i, b, j)
	}
	if a.Const {
		i = 0
	}
	if b.Const {
		j = 0
	}
	for k, field := range a.Children {
		if order := o.compare(field, i, b.Children[k], j); order != 0 {
			return order
		}
	}
	return 0
}

// compareLists sorts a list before the longer ones that begin with it.
func (o *keyOrder) compareLists(a *columnar.Vector, i int, b *columnar.Vector, j int) int {
	i, aEnd := a.Elements(i)
	j, bEnd := b.Elements(j)
	for ; i < aEnd && j < bEnd; i, j = i+1, j+1 {
		if order := o.compare(a.Children[0], i, b.Children[0], j); order != 0 {
			return order
		}
	}
	return cmp.Compare(aEnd-i, bEnd-j)
}

// KeyBytes returns about the size of the keys of rows [lo, hi).
func KeyBytes(v *columnar.Vector, lo, hi int) int {
	n := hi - lo
	if n == 0 || AllNull(v) {
		return n
	}
	if v.Const {
		one := *v
		one.Const = false
		return n * KeyBytes(&one, 0, 1)
	}
	total := n // a tag for each value
	switch width := columnar.Width(v.Type); {
	case width > 1:
		total += n * max(width, 8)
	case v.Type.ID() == arrow.LIST:
		total += n + KeyBytes(v.Children[0], int(v.Offsets[lo]), int(v.Offsets[hi]))
	case v.Type.ID() == arrow.STRUCT:
		for _, field := range v.Children {
			total += KeyBytes(field, lo, hi)
		}
	default:
		total += CopiedBytes(v, lo, hi)
	}
	return total
}
