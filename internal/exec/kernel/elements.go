package kernel

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
)

// This file copies values between columns and the elements of lists, a vector at a time.

// Place gives the k-th row of Sel the element at[k], which is not NULL. All other rows become NULL.
func (f *Frame) Place(elements *columnar.Vector, at []int32) error {
	valid, k := f.WritableValid(), -1
	clear(valid)
	for _, row := range f.Sel {
		columnar.SetBit(valid, int(row))
	}
	width := columnar.Width(f.Out.Type)
	if err := f.Scratch.hold(f.N * width); err != nil { // A few elements may become thousands of columns.
		return err
	}
	switch {
	case width == 1:
		placeFixed[uint8](f, elements, at)
	case width == 2:
		placeFixed[uint16](f, elements, at)
	case width == 4:
		placeFixed[uint32](f, elements, at)
	case width == 8:
		placeFixed[uint64](f, elements, at)
	case width == 16:
		placeFixed[vec.Word128](f, elements, at)
	case coltype.LayoutOf(f.Out.Type) == coltype.Bytes:
		return f.Text(func(dst []byte, _ int) ([]byte, error) { k++; return append(dst, elements.BytesAt(int(at[k]))...), nil })
	default:
		return f.Build(func(b *columnar.Builder, _ int) error { k++; return b.AppendRow(elements, int(at[k])) })
	}
	return nil
}

func placeFixed[T any](f *Frame, elements *columnar.Vector, at []int32) {
	out, values := FixedOut[T](f), columnar.Values[T](elements)
	// A short decimal is the low half of its element.
	stride := columnar.Width(elements.Type) / columnar.Width(f.Out.Type) & RowMask(elements)
	clear(out)
	for k, row := range f.Sel {
		out[row] = values[int(at[k])*stride]
	}
}

// Interleaver makes a list of the arguments for each row. The zero value is ready.
type Interleaver struct {
	elements columnar.Vector
	children [1]*columnar.Vector
	valid    []byte
	texts    []vec.Text
}

// Run computes the result for arguments that have the type of its elements, which is not nested.
func (x *Interleaver) Run(f *Frame) error {
	dt, rows := f.Out.Type.(*arrow.ListType).Elem(), vec.Rows(f.Sel, f.N)
	width, n := columnar.Width(dt), len(rows)*len(f.Args)
	size := n*width + vec.RowsBytes(f.Args, rows)
	held := size + 4*(f.N+n*BoolToInt(width == 0))
	f.room = f.textRoom()
	if held > f.room {
		return f.noRoomForNested()
	}
	if err := f.Scratch.hold(held); err != nil {
		return err
	}
	if f.Scratch.quota != nil && f.N > 1 {
		f.Scratch.quota.used += held
	}
	x.elements = columnar.Vector{Type: dt, Len: n, Data: ScratchBytes(x.elements.Data, size), Offsets: x.elements.Offsets}
	switch width {
	case 0:
		x.copyTexts(f.Args, rows)
	case 1:
		interleave[uint8](&x.elements, f.Args, rows)
	case 2:
		interleave[uint16](&x.elements, f.Args, rows)
	case 4:
		interleave[uint32](&x.elements, f.Args, rows)
	case 8:
		interleave[uint64](&x.elements, f.Args, rows)
	default:
		interleave[vec.Word128](&x.elements, f.Args, rows)
	}
	x.copyNulls(f.Args, rows)
	offsets := Sized(f.Scratch.offsets, f.N+1)
	clear(offsets)
	for _, row := range rows {
		offsets[row+1] = int32(len(f.Args))
	}
	for i := range f.N {
		offsets[i+1] += offsets[i]
	}
	x.children[0], f.Scratch.offsets = &x.elements, offsets
	f.Out.Offsets, f.Out.Children = offsets, x.children[:]
	return nil
}

func interleave[T any](elements *columnar.Vector, args []*columnar.Vector, rows []int32) {
	for k, v := range args {
		mask := RowMask(v)
		if v.Type.ID() == arrow.DECIMAL64 { // A list holds it in 128 bits.
			out, values := columnar.Values[[2]int64](elements), columnar.Values[int64](v)
			for i, row := range rows {
				short := values[int(row)&mask]
				out[i*len(args)+k] = [2]int64{short, short >> 63}
			}
			continue
		}
		out, values := columnar.Values[T](elements), columnar.Values[T](v)
		for i, row := range rows {
			out[i*len(args)+k] = values[int(row)&mask]
		}
	}
}

func (x *Interleaver) copyTexts(args []*columnar.Vector, rows []int32) {
	x.texts = x.texts[:0]
	for _, v := range args {
		x.texts = append(x.texts, vec.TextOf(v))
	}
	data, offsets := x.elements.Data[:0], append(Sized(x.elements.Offsets, x.elements.Len+1)[:0], 0)
	for _, row := range rows {
		for k := range x.texts {
			data = vec.AppendString(data, x.texts[k].At(int(row)))
			offsets = append(offsets, int32(len(data)))
		}
	}
	x.elements.Data, x.elements.Offsets = data, offsets
}

func (x *Interleaver) copyNulls(args []*columnar.Vector, rows []int32) {
	for k, v := range args {
		if v.Valid == nil {
			continue
		}
		if x.elements.Valid == nil {
			x.valid = columnar.ResizeBitmap(x.valid, x.elements.Len)
			x.elements.Valid = x.valid
		}
		out, valid, mask := x.valid, v.Valid, RowMask(v)
		for i, row := range rows {
			from, to := int(row)&mask, i*len(args)+k
			out[to>>3] &^= (^valid[from>>3] >> (from & 7) & 1) << (to & 7)
		}
	}
}
