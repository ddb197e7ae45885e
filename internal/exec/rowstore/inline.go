package rowstore

import (
	"slices"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/exec/kernel"
	"skein/internal/exec/mem"
	"skein/internal/exec/shorttext"
	"skein/internal/exec/vec"
)

// InlineStrings lets each text column of an empty store hold its values as shorttext.Text, until it gets a long one.
// Reading a row at random then costs one cache miss, and not one for its offset and one for its bytes. Such a store
// cannot be used as a block, with GatherRuns or with KeepConstant.
func (s *Store) InlineStrings() {
	for _, c := range s.Cols {
		c.inlines = c.isText()
	}
}

// isInline reports whether the values are in c.short.
func (c *Column) isInline() bool { return c.inlines && c.dict == nil }

// appendInline stores n rows of v, those at sel or the first n.
func (c *Column) appendInline(v *columnar.Vector, sel []int32, n int) (err error) {
	c.short, err = mem.Grow(c.acct, c.short, n)
	if err != nil {
		return err
	}
	if shorttext.Pack(c.short[c.n:c.n+n], v, vec.Rows(sel, n)[:n]) {
		c.short = c.short[:c.n+n]
		return nil
	}
	if err := c.expandText(); err != nil {
		return err
	}
	return c.appendBytes(v, sel, n)
}

// unpack writes the strings at some positions to out.
func unpack(texts []shorttext.Text, positions []int32, out *columnar.Vector) {
	n := len(positions)
	out.Offsets, out.Data = append(slices.Grow(out.Offsets[:0], n+1), 0)[:n+1], slices.Grow(out.Data[:0], n*shorttext.Size)
	out.Data = out.Data[:shorttext.Unpack(out.Data, out.Offsets[1:], texts, positions)]
}

// markDifferentInline is MarkDifferent for the bytes of an inline column. Several goroutines may call it.
func (c *Column) markDifferentInline(ids []int32, v *columnar.Vector, rows []int32, differs []bool) {
	var packed [128]shorttext.Text
	stored := c.short
	for from := 0; from < len(ids); from += len(packed) {
		to := min(from+len(packed), len(ids))
		simd.Prefetch(stored, ids[from:to])
		shorttext.Pack(packed[:], v, rows[from:to]) // A long string differs from all short ones.
		flags := columnar.Bytes(differs[from:to])
		for i, id := range ids[from:to] {
			a, b := stored[id], packed[i]
			flags[i] |= kernel.BoolToByte((a.Low^b.Low)|(a.High^b.High) != 0)
		}
	}
}
