package eval

import (
	"skein/columnar"
	"skein/internal/exec/kernel"
	"skein/internal/exec/vec"
)

// openRows is the rows of a selection that no condition has taken yet.
type openRows struct {
	sel       []int32
	n         int     // rows of the batch
	count     int     // of the open rows
	removed   []byte  // by row: 0 or 1
	pending   bool    // rows has removed ones
	rows, own []int32 // the selection, and its memory
	bits      kernel.Mask
}

func (o *openRows) reset(sel []int32, n int) {
	o.sel, o.rows, o.n, o.count, o.pending = sel, sel, n, n, false
	if sel != nil {
		o.count = len(sel)
	}
	o.removed = o.removed[:0]
}

// remove takes some open rows out.
func (o *openRows) remove(rows []int32) {
	if len(rows) == 0 {
		return
	}
	if len(o.removed) == 0 {
		o.removed = kernel.Sized(o.removed, o.n)
		clear(o.removed)
	}
	removed := o.removed
	for _, row := range rows {
		removed[row] = 1
	}
	o.count, o.pending = o.count-len(rows), true
}

// selection returns the open rows, or nil for all rows of the batch. It is valid until the next call.
func (o *openRows) selection() []int32 {
	if o.pending {
		o.own = o.appendRows(vec.Resize(o.own, max(1, o.n))[:0], o.rows, false)
		o.rows, o.pending = o.own, false
	}
	return o.rows
}

// appendRemoved appends the rows that are not open. dst may start where the selection does.
func (o *openRows) appendRemoved(dst []int32) []int32 {
	if len(o.removed) == 0 {
		return dst
	}
	return o.appendRows(dst, o.sel, true)
}

// appendRows appends the rows of sel that are removed, or those that are not.
func (o *openRows) appendRows(dst, sel []int32, removed bool) []int32 {
	if kernel.WorthMasking(sel, o.n) {
		o.bits = o.bits.For(o.n)
		kernel.MaskBooleans(o.bits, &columnar.Vector{Data: o.removed}, o.n, removed)
		return o.bits.AppendRows(dst, sel, o.n)
	}
	rows, k, flip := vec.Rows(sel, o.n), len(dst), kernel.BoolToByte(!removed)
	dst = vec.Extend(dst, len(rows))
	for _, row := range rows {
		dst[k] = row
		k += int(o.removed[row] ^ flip)
	}
	return dst[:k]
}
