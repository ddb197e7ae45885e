package rowstore

import (
	"bytes"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/simd"
	"skein/internal/base/threshold"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// SameBytes reports whether values i and j are both NULL or have the same representation.
func (c *Column) SameBytes(i, j int) bool {
	switch {
	case c.IsNull(i) || c.IsNull(j):
		return c.IsNull(i) == c.IsNull(j)
	case c.width > 0:
		return bytes.Equal(c.fixed[i*c.width:][:c.width], c.fixed[j*c.width:][:c.width])
	case c.isText():
		return bytes.Equal(c.BytesAt(i), c.BytesAt(j))
	case c.typ.ID() == arrow.LIST:
		x, y := c.startOf(i), c.startOf(j)
		for x < c.ends[i] && y < c.ends[j] && c.kids[0].SameBytes(int(x), int(y)) {
			x, y = x+1, y+1
		}
		return x == c.ends[i] && y == c.ends[j]
	}
	return !slices.ContainsFunc(c.kids, func(field *Column) bool { return !field.SameBytes(i, j) })
}

// MarkDifferent sets differs[i] if stored value ids[i] and row rows[i] of v have different
// bytes. NULL equals only NULL. The type must not be nested.
func (c *Column) MarkDifferent(ids []int32, v *columnar.Vector, rows []int32, differs []bool) {
	rows, differs = rows[:len(ids)], differs[:len(ids)]
	if c.valid != nil || v.Valid != nil {
		mask := int32(kernel.RowMask(v))
		for i, id := range ids {
			if (c.valid == nil || bitmap.At(c.valid, id) != 0) != (v.Valid == nil || bitmap.At(v.Valid, rows[i]&mask) != 0) {
				differs[i] = true
			}
		}
	}
	if len(ids) == 0 || vec.AllNull(v) {
		return
	}
	switch c.width {
	case 0:
		c.markDifferentText(ids, v, rows, differs)
	case 1:
		markDifferent(c.fixed, ids, v, rows, differs)
	case 2:
		markDifferent(vec.BytesAs[uint16](c.fixed), ids, v, rows, differs)
	case 4:
		markDifferent(vec.BytesAs[uint32](c.fixed), ids, v, rows, differs)
	case 8:
		markDifferent(vec.BytesAs[uint64](c.fixed), ids, v, rows, differs)
	default:
		markDifferent(vec.BytesAs[vec.Word128](c.fixed), ids, v, rows, differs)
	}
}

func markDifferent[T comparable](stored []T, ids []int32, v *columnar.Vector, rows []int32, differs []bool) {
	values, mask := columnar.Values[T](v), int32(kernel.RowMask(v))
	simd.Prefetch(stored, ids)
	for i, id := range ids {
		if stored[id] != values[rows[i]&mask] && !v.IsNull(int(rows[i])) {
			differs[i] = true
		}
	}
}

func (c *Column) markDifferentText(ids []int32, v *columnar.Vector, rows []int32, differs []bool) {
	text := vec.TextOf(v)
	if d := c.dict; d != nil {
		var remap []int32
		if v.Dict != nil && !v.Const && smallDictionary(v.Dict) {
			d.load(v.Dict)
			remap = d.remap
		}
		for i, id := range ids {
			row := int(rows[i])
			if v.IsNull(row) || remap != nil && remap[v.Codes[row]] == d.codes[id] {
				continue
			}
			if string(c.BytesAt(int(id))) != string(text.At(row)) {
				differs[i] = true
			} else if remap != nil && !c.IsNull(int(id)) {
				remap[v.Codes[row]] = d.codes[id]
			}
		}
		return
	}
	c.prefetchText(ids)
	for i, id := range ids {
		if string(c.data[c.startOf(int(id)):c.ends[id]]) != string(text.At(int(rows[i]))) {
			differs[i] = true
		}
	}
}

// prefetchText reads both ends of stored strings, in a loop whose cache misses overlap.
// The result only keeps the compiler from removing it.
//
//go:noinline
func (c *Column) prefetchText(rows []int32) (sum byte) {
	if last := int64(len(c.data) - 1); last > int64(threshold.CachedTextBytes.Int()) {
		simd.Prefetch(c.ends, rows)
		for _, row := range rows {
			sum += c.data[min(c.startOf(int(row)), last)] + c.data[min(c.ends[row], last)]
		}
	}
	return sum
}
