package encoding

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/types/coltype"
)

// Assembly builds one flat vector of consecutive blocks, of which the unwanted ones are never decoded. It reuses its
// memory. The zero value is ready for Reset.
type Assembly struct {
	vector  columnar.Vector
	rows    int               // appended so far
	builder *columnar.Builder // of a list's elements, or of values without offsets; nil for strings
	err     error             // of making the builder
}

// Reset begins a vector that will have the given number of rows.
func (a *Assembly) Reset(dt arrow.DataType, rows int) {
	old := a.vector
	a.vector, a.rows = columnar.Vector{Type: dt, Len: rows, Data: old.Data[:0]}, 0
	if a.builder != nil && !arrow.TypeEqual(old.Type, dt) { // A column may have decimals in one segment, and numerics in the next.
		a.builder = nil
	}
	list, isList := dt.(*arrow.ListType)
	if isList || isText(dt) {
		a.vector.Offsets = append(slices.Grow(old.Offsets[:0], rows+1), 0)
	}
	switch {
	case a.builder != nil:
		a.builder.Reset()
	case isList:
		a.builder, a.err = columnar.NewBuilder(list.Elem())
	case !isText(dt):
		a.builder, a.err = columnar.NewBuilder(dt)
	}
}

// SkipTo appends well-formed rows with unspecified values, until there are the given number.
func (a *Assembly) SkipTo(rows int) {
	v := &a.vector
	if v.Offsets == nil {
		for ; a.rows < rows && a.err == nil; a.rows++ {
			a.builder.AppendNull()
		}
		return
	}
	if n := rows - a.rows; n > 0 && coltype.IsNumeric(v.Type) { // No numeric is empty.
		setValid(v, a.rows, make([]byte, columnar.BitmapBytes(n)), n)
	}
	v.Offsets = v.Offsets[:rows+1]
	for same, done := v.Offsets[a.rows:], 1; done < len(same); done *= 2 {
		copy(same[done:], same[:done])
	}
	a.rows = rows
}

// AppendBlock decodes at least the rows sel of a verified block, or all if sel is nil.
func (a *Assembly) AppendBlock(d *Directory, block int, src []byte, sel []int32) error {
	rows := d.rowsIn(block)
	if v := viewPlainLists(d.dt, rows, src); v != nil {
		return a.Append(v, sel)
	}
	if !isText(d.dt) {
		v := &columnar.Vector{Type: d.dt, Len: rows}
		if err := decodeBlock(v, src, d.shared); err != nil {
			return err
		}
		return a.Append(v, sel)
	}
	if coltype.IsNumeric(d.dt) {
		sel = nil
	}
	valid, err := appendTextBlock(&a.vector, rows, src, d.shared, sel)
	if err == nil {
		setValid(&a.vector, a.rows, valid, rows)
		a.rows += rows
	}
	return err
}

// viewPlainLists returns a block of lists of plain floats without NULLs, such as embeddings, with its elements still in src.
// They are not aligned, and serve only to be copied. For any other block, also a malformed one, it returns nil.
func viewPlainLists(dt arrow.DataType, rows int, src []byte) *columnar.Vector {
	list, ok := dt.(*arrow.ListType)
	if !ok || !arrow.IsFloating(list.Elem().ID()) || !bytes.HasPrefix(src, []byte{byte(encList), 0}) {
		return nil
	}
	offsets, child, err := decodeOffsets(rows, src[2:])
	if err != nil {
		return nil
	}
	n := int(offsets[rows])
	size := n * columnar.Width(list.Elem())
	header := [10]byte{8: byte(encPlain)} // as appendChild writes it
	binary.LittleEndian.PutUint32(header[:], uint32(n))
	binary.LittleEndian.PutUint32(header[4:], uint32(2+size))
	data, ok := bytes.CutPrefix(child, header[:])
	if !ok || len(data) != size {
		return nil
	}
	return &columnar.Vector{Type: dt, Len: rows, Offsets: offsets, Children: []*columnar.Vector{{Type: list.Elem(), Len: n, Data: data}}}
}

// Append copies at least the rows sel of a vector, or all if sel is nil.
func (a *Assembly) Append(v *columnar.Vector, sel []int32) error {
	v, err := v.Flatten()
	if err != nil || a.err != nil {
		return errors.Join(err, a.err)
	}
	first := a.rows
	if a.vector.Offsets != nil {
		setValid(&a.vector, first, v.Valid, v.Len)
	}
	if sel == nil || len(sel)*singleCost > v.Len {
		return a.appendRange(v, 0, v.Len)
	}
	for _, row := range sel {
		a.SkipTo(first + int(row))
		if err := a.appendRange(v, int(row), int(row)+1); err != nil {
			return err
		}
	}
	a.SkipTo(first + v.Len)
	return nil
}

func (a *Assembly) appendRange(v *columnar.Vector, from, to int) error {
	out, at := &a.vector, a.rows
	a.rows += to - from
	if out.Offsets == nil {
		return a.builder.AppendRange(v, from, to)
	}
	start, end := v.Offsets[from], v.Offsets[to]
	shift := out.Offsets[at] - start
	if int64(end)+int64(shift) > math.MaxInt32 {
		return fmt.Errorf("lengths overflow at row %d", at)
	}
	for _, o := range v.Offsets[from+1 : to+1] {
		out.Offsets = append(out.Offsets, o+shift)
	}
	if a.builder != nil {
		// Room up to a power of two makes a long batch grow in few steps.
		a.builder.Grow(1<<bits.Len32(uint32(max(end+shift, 1)-1)) - a.builder.Len())
		return a.builder.AppendRange(v.Children[0], int(start), int(end))
	}
	out.Data = append(withRoom(out.Data, int(end-start)), v.Data[start:end]...)
	return nil
}

// Vector skips the remaining rows and returns the vector, which is valid until the next Reset. An append must have succeeded.
func (a *Assembly) Vector() *columnar.Vector {
	a.SkipTo(a.vector.Len)
	switch {
	case a.vector.Offsets == nil:
		return a.builder.Vector()
	case a.builder != nil:
		a.vector.Children = []*columnar.Vector{a.builder.Vector()}
	}
	return &a.vector
}
