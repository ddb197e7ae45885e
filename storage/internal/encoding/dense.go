package encoding

import (
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/base/simd"
	"skein/internal/types/numeric"
)

// Subset is some of the rows of a block. It reuses its memory. The zero value is ready for Reset.
type Subset struct {
	keep   []uint64
	of, n  int
	list   []int32 // empty until Rows is called
	mapped []int32
}

// Reset sets s to the rows whose bits are set in keep: n rows out of of. It retains the bitmap.
func (s *Subset) Reset(keep []uint64, n, of int) { s.keep, s.n, s.of, s.list = keep, n, of, s.list[:0] }

// allRows has each row of a batch at its own index.
var allRows = func() (rows [columnar.BatchRows]int32) {
	for i := range rows {
		rows[i] = int32(i)
	}
	return rows
}()

// Rows lists the rows. The list is valid until the next Reset.
func (s *Subset) Rows() []int32 {
	if len(s.list) == 0 {
		s.list = slices.Grow(s.list, s.of)[:s.of]
		s.list = s.list[:simd.Compress(columnar.Bytes(s.list), columnar.Bytes(allRows[:s.of]), 4, s.keep)]
	}
	return s.list
}

// Dense shows a Subset of a Window's rows without gaps, so that operators need no selection. The zero
// value is ready.
type Dense struct {
	// Vector is as in Window.
	Vector columnar.Vector

	window *Window // nil once all rows are filled
	rows   *Subset
	width  int
	values []byte           // the memory of Data or Codes
	dict   *columnar.Vector // that the codes in values belong to
	valid  []uint64
}

// FitsDense reports whether the window's values are constant, or have a fixed width.
func (w *Window) FitsDense() bool {
	v := &w.Vector
	return v.Const || v.Dict != nil || w.words || v.Offsets == nil && v.Children == nil && columnar.Width(v.Type) > 0
}

// Move points d at some rows of a window that FitsDense.
func (d *Dense) Move(w *Window, rows *Subset) {
	v := &w.Vector
	if v.Const {
		d.Vector, d.window = *v, nil
		d.Vector.Len = rows.n
		return
	}
	d.window, d.rows, d.width = w, rows, 4
	if w.words {
		d.width = numeric.WordBytes
	} else if v.Dict == nil {
		d.width = columnar.Width(v.Type)
	}
	switch room := v.Len * d.width; {
	case room > len(d.values):
		d.values = columnar.Bytes(make([]uint64, (room+7)/8))
	case v.Dict != d.dict:
		clear(d.values) // Rows that are not filled must have codes inside the dictionary.
	}
	size := rows.n * d.width
	d.Vector, d.dict = columnar.Vector{Type: v.Type, Len: rows.n, Data: d.values[:size:size], Dict: v.Dict}, v.Dict
	if w.words {
		setWordOffsets(&d.Vector)
	}
	if v.Valid != nil {
		d.valid = compressBits(d.valid, v.Valid, rows.keep)
		d.Vector.Valid = columnar.Bytes(d.valid)[:columnar.BitmapBytes(rows.n)]
	}
	if v.Dict != nil {
		d.Vector.Codes, d.Vector.Data = columnar.Values[int32](&d.Vector), nil
	}
}

// Fill is as in Window.
func (d *Dense) Fill(sel []int32) {
	w, rows := d.window, d.rows
	if w == nil {
		return
	}
	if sel == nil || len(sel)*singleCost > rows.n {
		w.Fill(nil)
		simd.Compress(d.values, d.source(), d.width, rows.keep)
		d.window = nil
		return
	}
	if len(sel) == 0 {
		return
	}
	list, mapped := rows.Rows(), rows.mapped[:0]
	for _, at := range sel {
		mapped = append(mapped, list[at])
	}
	rows.mapped = mapped
	w.Fill(mapped)
	source := d.source()
	for i, at := range sel {
		copy(d.values[int(at)*d.width:][:d.width], source[int(mapped[i])*d.width:])
	}
}

// source returns the values or codes of the window.
func (d *Dense) source() []byte {
	v := &d.window.Vector
	if v.Dict != nil {
		return columnar.Bytes(v.Codes[:v.Len])
	}
	return v.Data[:v.Len*d.width]
}

// compressBits returns the bits of src that are set in keep, in the memory of dst.
func compressBits(dst []uint64, src []byte, keep []uint64) []uint64 {
	dst = slices.Grow(dst[:0], len(keep)+1)[:len(keep)+1]
	clear(dst)
	copy(columnar.Bytes(dst[1:]), src) // The result never overtakes the word that is read.
	at := 0
	for k, kept := range keep {
		word := dst[k+1]
		dst[k+1] = 0
		for gaps := ^kept; gaps != 0; {
			below := uint64(1)<<(63-bits.LeadingZeros64(gaps)) - 1
			word, gaps = word&below|word>>1&^below, gaps&below
		}
		dst[at>>6] |= word << (at & 63)
		dst[at>>6+1] |= word >> (64 - at&63)
		at += bits.OnesCount64(kept)
	}
	return dst
}
