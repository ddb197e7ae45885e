package rowstore

import (
	"math"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// Rows that wait to be sent are kept in their wire format, with frame-of-reference encoding of integers. They are
// packed while they are copied and still in the CPU cache. Each column starts with the packing of its previous rows,
// because most messages of an exchange have values of similar size.

// Pack sets whether an empty store packs integers. A packing store can be read only
// through PackedBatch.
func (s *Store) Pack(packs bool) {
	for _, c := range s.Cols {
		c.packs = packs && columnar.Packable(c.typ)
		if !c.packs {
			c.packed, c.width = columnar.Packing{}, columnar.Width(c.typ)
		}
	}
}

// PackedBatch is like Batch, for a store that may pack integers.
func (s *Store) PackedBatch() columnar.PackedBatch {
	b := columnar.PackedBatch{Batch: *s.Batch()}
	for i, c := range s.Cols {
		if c.packed.Width == 0 {
			continue
		}
		if b.Packed == nil {
			b.Packed = make([]columnar.Packing, len(s.Cols))
		}
		b.Packed[i] = c.packed
	}
	return b
}

// appendPacked is appendFixed for a column that packs.
func (c *Column) appendPacked(v *columnar.Vector, sel []int32, n int) error {
	if v.Const { // a constant has one value for all rows
		c.tmp = vec.Resize(c.tmp, n)
		clear(c.tmp)
		sel = c.tmp
	}
	if columnar.Width(c.typ) == 4 {
		return appendPackedAs(c, v, columnar.Values[int32](v), sel, n)
	}
	return appendPackedAs(c, v, columnar.Values[int64](v), sel, n)
}

func appendPackedAs[T int32 | int64](c *Column, v *columnar.Vector, values []T, sel []int32, n int) error {
	if sel == nil {
		values = values[:n]
	}
	if c.n == 0 {
		c.choosePacking(columnar.Range(values, sel))
	}
	for c.packed.Width > 0 {
		old := len(c.fixed)
		var err error
		c.fixed, err = mem.Grow(c.acct, c.fixed, n*c.width)
		if err != nil {
			return err
		}
		if columnar.Pack(c.fixed[old:old+n*c.width], values, sel, c.packed) {
			c.fixed = c.fixed[:old+n*c.width]
			return nil
		}
		if err := repack(c, values, sel); err != nil {
			return err
		}
	}
	return c.appendFixed(v, sel, n)
}

// choosePacking picks a packing for integers in [low, high] that is no narrower than the last one, or none. It centres
// the range, which leaves room for later rows on both sides.
func (c *Column) choosePacking(low, high int64) {
	size := columnar.Width(c.typ)
	c.packed.Width = max(c.packed.Width, columnar.PackedWidth(low, high))
	if c.packed.Width*2 > size {
		c.packed, c.width = columnar.Packing{}, size
		return
	}
	c.width = c.packed.Width
	room := uint64(math.MaxUint64)>>(64-8*c.width) - (uint64(high) - uint64(low))
	c.packed.Base = low - int64(room/2)
}

// repack makes room for values that do not fit the packing of those before.
func repack[T int32 | int64](c *Column, values []T, sel []int32) error {
	kept := make([]T, c.n)
	columnar.Unpack(kept, c.fixed, c.packed)
	low, high := columnar.Range(values, sel)
	keptLow, keptHigh := columnar.Range(kept, nil)
	c.choosePacking(min(low, keptLow), max(high, keptHigh))
	var err error
	c.fixed, err = mem.Grow(c.acct, c.fixed[:0], c.n*c.width)
	if err != nil {
		return err
	}
	c.fixed = c.fixed[:c.n*c.width]
	if c.packed.Width > 0 {
		columnar.Pack(c.fixed, kept, nil, c.packed)
	} else {
		copy(c.fixed, columnar.Bytes(kept))
	}
	return nil
}
