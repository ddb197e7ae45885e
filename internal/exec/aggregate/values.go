package aggregate

import (
	"encoding/binary"
	"math"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/i128"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// The append functions build a result vector one value at a time. Unlike a
// columnar.Builder, they write into the caller's vector and reuse its buffers.

// ResetVector empties out, so that results can be appended to it.
func ResetVector(out *columnar.Vector) {
	*out = columnar.Vector{Type: out.Type, Data: out.Data[:0], Offsets: out.Offsets[:0], Children: out.Children}
	if layout := coltype.LayoutOf(out.Type); layout == coltype.Bytes || layout == coltype.List {
		out.Offsets = append(out.Offsets, 0)
	}
	if list, ok := out.Type.(*arrow.ListType); ok { // Fields would allocate.
		out.Children = vec.ChildVectors(out.Children, 1)
		out.Children[0].Type = list.Elem()
		ResetVector(out.Children[0])
	} else if nested, ok := out.Type.(arrow.NestedType); ok {
		out.Children = vec.ChildVectors(out.Children, nested.NumFields())
		for i, f := range nested.Fields() {
			out.Children[i].Type = f.Type
			ResetVector(out.Children[i])
		}
	}
}

// endValue completes a value whose bytes, elements or fields were appended.
func endValue(out *columnar.Vector) {
	switch coltype.LayoutOf(out.Type) {
	case coltype.Bytes:
		out.Offsets = append(out.Offsets, int32(len(out.Data)))
	case coltype.List:
		out.Offsets = append(out.Offsets, int32(out.Children[0].Len))
	}
	if out.Valid != nil {
		if out.Len%8 == 0 {
			out.Valid = append(out.Valid, 0)
		}
		columnar.SetBit(out.Valid, out.Len)
	}
	out.Len++
}

func appendNull(out *columnar.Vector) {
	if out.Type.ID() == arrow.STRUCT {
		for _, field := range out.Children {
			appendNull(field)
		}
	}
	out.Data = append(out.Data, make([]byte, columnar.Width(out.Type))...)
	endValue(out)
	vec.SetNull(out, out.Len-1)
}

// appendBytes appends a string, or the image of a fixed-width value.
func appendBytes(out *columnar.Vector, value []byte) {
	out.Data = append(out.Data, value...)
	endValue(out)
}

func appendFixed[T any](out *columnar.Vector, value T) { appendBytes(out, columnar.Bytes([]T{value})) }

func appendNumeric(out *columnar.Vector, value numeric.Value) {
	out.Data = value.Append(out.Data)
	endValue(out)
}

// appendInteger appends to a vector of any integer layout. The value must fit.
func appendInteger(out *columnar.Vector, value i128.Int) {
	appendBytes(out, columnar.Bytes([]i128.Int{value})[:columnar.Width(out.Type)])
}

// integerAt reads value i of data, which holds integers of the given width.
func integerAt(data []byte, width, i int) i128.Int {
	switch width {
	case 1:
		return i128.From64(int64(data[i]))
	case 2:
		return i128.From64(int64(vec.BytesAs[int16](data)[i]))
	case 4:
		return i128.From64(int64(vec.BytesAs[int32](data)[i]))
	case 8:
		return i128.From64(vec.BytesAs[int64](data)[i])
	}
	return vec.BytesAs[i128.Int](data)[i]
}

// truncate converts a float whose magnitude is below 2^127 to an integer.
func truncate(x float64) i128.Int {
	if x < 0 {
		return truncate(-x).Neg()
	}
	hi := math.Floor(x / 0x1p64)
	return i128.Int{Hi: int64(hi), Lo: uint64(x - hi*0x1p64)}
}

// appendStored appends one value of a column.
func appendStored(out *columnar.Vector, col *rowstore.Column, row int32) {
	switch width := col.Width(); {
	case col.Type().ID() == arrow.DECIMAL64: // a list holds it in 128 bits
		appendInteger(out, integerAt(col.Fixed(), width, int(row)))
	case width > 0:
		appendBytes(out, col.Fixed()[int(row)*width:][:width])
	case coltype.LayoutOf(col.Type()) == coltype.Bytes:
		appendBytes(out, col.BytesAt(int(row)))
	default:
		var nested columnar.Vector
		col.Gather([]int32{row}, &nested)
		appendPacked(out, pack(nil, &nested, 0))
	}
}

// pack appends a value of any type to dst. The encoding never leaves the process.
func pack(dst []byte, v *columnar.Vector, row int) []byte {
	if v.Type.ID() == arrow.NULL || v.IsNull(row) {
		return append(dst, 0)
	}
	dst = append(dst, 1)
	if v.Const {
		row = 0
	}
	switch d := coltype.Of(v.Type); d.Layout {
	case coltype.Bytes:
		value := v.BytesAt(row)
		dst = append(binary.LittleEndian.AppendUint32(dst, uint32(len(value))), value...)
	case coltype.List:
		dst = binary.LittleEndian.AppendUint32(dst, uint32(v.Offsets[row+1]-v.Offsets[row]))
		for i := v.Offsets[row]; i < v.Offsets[row+1]; i++ {
			dst = pack(dst, v.Children[0], int(i))
		}
	case coltype.Struct:
		for _, field := range v.Children {
			dst = pack(dst, field, row)
		}
	default:
		dst = append(dst, v.Data[row*d.Width:][:d.Width]...)
	}
	return dst
}

// appendPacked appends the first value of src, or NULL if src is empty. It returns the
// rest of src.
func appendPacked(out *columnar.Vector, src []byte) []byte {
	if len(src) == 0 || src[0] == 0 {
		appendNull(out)
		return src[min(1, len(src)):]
	}
	src = src[1:]
	d := coltype.Of(out.Type)
	size := d.Width
	if d.Layout == coltype.Bytes || d.Layout == coltype.List {
		size, src = int(binary.LittleEndian.Uint32(src)), src[4:]
	}
	switch d.Layout {
	case coltype.List:
		for range size {
			src = appendPacked(out.Children[0], src)
		}
	case coltype.Struct:
		for _, field := range out.Children {
			src = appendPacked(field, src)
		}
	default:
		out.Data, src = append(out.Data, src[:size]...), src[size:]
	}
	endValue(out)
	return src
}
