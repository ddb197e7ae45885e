package rowstore

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/bitmap"
	"skein/internal/base/simd"
	"skein/internal/exec/mem"
	"skein/internal/exec/vec"
)

// Gather writes the values at rows to out, reusing its buffers.
func (c *Column) Gather(rows []int32, out *columnar.Vector) {
	n := len(rows)
	if c.IsConstant() {
		c.gatherConstant(n, out)
		return
	}
	codes := out.Codes
	out.Type, out.Len, out.Const, out.Dict, out.Codes = c.typ, n, false, nil, nil
	c.gatherValidity(rows, out)
	switch {
	case c.width > 0:
		out.Data = mem.ReuseBytes(out.Data, n*c.width)
		src := columnar.Vector{Data: c.fixed}
		copyFixed(out.Data, &src, rows, n, c.width)
	case c.typ.ID() == arrow.LIST:
		c.gatherList(rows, out)
	case c.typ.ID() == arrow.STRUCT:
		out.Children = vec.ChildVectors(out.Children, len(c.kids))
		for i, k := range c.kids {
			k.Gather(rows, out.Children[i])
		}
	case c.typ.ID() == arrow.NULL:
	case c.dict != nil:
		c.dict.gatherCodes(rows, codes, out)
	case c.inlines:
		simd.Prefetch(c.short, rows)
		unpack(c.short, rows, out)
	default:
		c.gatherBytes(rows, out)
	}
}

func (c *Column) gatherValidity(rows []int32, out *columnar.Vector) {
	if c.valid == nil && c.typ.ID() != arrow.NULL {
		out.Valid = nil
		return
	}
	out.Valid = mem.ReuseBytes(out.Valid, (len(rows)+7)/8)
	if c.typ.ID() == arrow.NULL {
		clear(out.Valid)
		return
	}
	bitmap.Gather(out.Valid, 0, c.valid, rows)
}

// gatherBytes finds the values in a loop of its own, in which cache misses overlap.
func (c *Column) gatherBytes(rows []int32, out *columnar.Vector) {
	offsets, total := append(slices.Grow(out.Offsets[:0], len(rows)+1), 0)[:len(rows)+1], int64(0)
	ends, stored := c.ends, c.data
	c.prefetchText(rows)
	for i, row := range rows {
		total += ends[row] - c.startOf(int(row))
		offsets[i+1] = int32(total)
	}
	data := slices.Grow(out.Data[:0], int(total))[:total]
	for i, row := range rows {
		at, n := int(offsets[i]), int(offsets[i+1]-offsets[i])
		if from := int(ends[row]) - n; !copyWord(data, at, stored, from, n) {
			copyString(data[at:], stored[from:from+n])
		}
	}
	out.Offsets, out.Data = offsets, data
}

// wordText is the length of the strings that one load and one store can copy.
const wordText = 16

// copyWord copies n bytes if they fit wordText, and reports whether it has. It may overwrite the bytes of dst that follow.
// copyString would often read a second cache line for them.
func copyWord(dst []byte, at int, src []byte, from, n int) bool {
	if n > wordText || at+wordText > len(dst) || from+wordText > len(src) {
		return false
	}
	word := [wordText]byte(src[from : from+wordText])
	*(*[wordText]byte)(dst[at : at+wordText]) = word
	return true
}

// copyString is copy without a call for a short string. It may overwrite the bytes of out that follow.
func copyString(out, s []byte) {
	const short = 48
	if len(s) <= short && cap(s) >= short && len(out) >= short {
		*(*[16]byte)(out) = [16]byte(s[:short])
		*(*[16]byte)(out[16:]) = [16]byte(s[16:short])
		*(*[16]byte)(out[32:]) = [16]byte(s[32:short])
		return
	}
	copy(out, s)
}

func (c *Column) gatherList(rows []int32, out *columnar.Vector) {
	out.Offsets = append(out.Offsets[:0], 0)
	out.Children = vec.ChildVectors(out.Children, 1)
	elems := make([]int32, 0, len(rows))
	for _, row := range rows {
		for e := c.startOf(int(row)); e < c.ends[row]; e++ {
			elems = append(elems, int32(e))
		}
		out.Offsets = append(out.Offsets, int32(len(elems)))
	}
	c.kids[0].Gather(elems, out.Children[0])
}

// View makes out show values [lo, hi). Fixed-width values are shared with the
// store, the rest is copied.
func (c *Column) View(lo, hi int, out *columnar.Vector) {
	switch {
	case c.IsConstant():
		out.Data = nil // may be shared with the store since an earlier view
		c.gatherConstant(hi-lo, out)
		return
	case c.isText():
		c.viewText(lo, hi, out)
		return
	case c.width == 0:
		rows := c.tmp[:0]
		for i := lo; i < hi; i++ {
			rows = append(rows, int32(i))
		}
		c.tmp = rows
		c.Gather(rows, out)
		return
	}
	*out = columnar.Vector{Type: c.typ, Len: hi - lo, Data: c.fixed[lo*c.width : hi*c.width : hi*c.width]}
	switch {
	case c.valid == nil:
	case lo&7 == 0:
		out.Valid = c.valid[lo>>3 : (hi+7)>>3 : (hi+7)>>3]
	default:
		out.Valid = make([]byte, (hi-lo+7)/8)
		columnar.CopyBits(out.Valid, 0, c.valid, lo, hi-lo)
	}
}

// Lend is View that also shares the bytes of texts. out must not be used for anything else.
func (c *Column) Lend(lo, hi int, out *columnar.Vector) {
	switch {
	case !c.isText() || c.IsConstant():
		c.View(lo, hi, out)
	case c.dict != nil || c.inlines:
		out.Data = c.lent[:0]
		c.View(lo, hi, out)
		c.lent = out.Data
	default:
		c.viewValidity(lo, hi, out)
		out.Data = c.viewOffsets(lo, hi, out)
	}
}

// viewValidity begins a view of texts.
func (c *Column) viewValidity(lo, hi int, out *columnar.Vector) {
	n := hi - lo
	out.Type, out.Len, out.Const, out.Dict, out.Codes = c.typ, n, false, nil, nil
	if c.valid == nil {
		out.Valid = nil
	} else {
		out.Valid = mem.ReuseBytes(out.Valid, (n+7)/8)
		clear(out.Valid)
		columnar.CopyBits(out.Valid, 0, c.valid, lo, n)
	}
}

func (c *Column) viewText(lo, hi int, out *columnar.Vector) {
	n, codes := hi-lo, out.Codes
	c.viewValidity(lo, hi, out)
	if c.dict != nil {
		out.Dict, out.Codes = c.dict.pool, append(codes[:0], c.dict.codes[lo:hi]...)
		return
	}
	if c.inlines {
		unpack(c.short[lo:hi], vec.Rows(nil, n), out)
		return
	}
	out.Data = append(out.Data[:0], c.viewOffsets(lo, hi, out)...)
}

// viewOffsets gives out the offsets of plain texts, and returns their bytes.
func (c *Column) viewOffsets(lo, hi int, out *columnar.Vector) []byte {
	n := hi - lo
	start, offsets := c.startOf(lo), append(slices.Grow(out.Offsets[:0], n+1), 0)[:n+1]
	for i, end := range c.ends[lo:hi] {
		offsets[i+1] = int32(end - start)
	}
	out.Offsets = offsets
	return slices.Clip(c.data[start:c.startOf(hi)])
}

func gather[T any](out, values []T, rows []int32) {
	out = out[:len(rows)]
	for i, row := range rows {
		out[i] = values[row]
	}
}
