// Package datum converts single values of vectors to the Go values of plan literals.
//
// A list or struct is packed into a byte string, so plans compare, measure and send it
// like a bytea. Every value starts with a uvarint. It is 0 for NULL. Otherwise it is one
// more than the number of elements, fields or bytes that follow. The format is part of
// the wire protocol and is never stored.
package datum

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/columnar"
	"skein/internal/types/coltype"
)

// At returns one value in the form that planner.Literal documents. The result shares no
// memory with v.
func At(v *columnar.Vector, row int) any {
	if v.IsNull(row) {
		return nil
	}
	if v.Const {
		row = 0
	}
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bool:
		return v.Data[row] != 0
	case coltype.Int16:
		return int64(columnar.Values[int16](v)[row])
	case coltype.Int32:
		return int64(columnar.Values[int32](v)[row])
	case coltype.Int64:
		if v.Type.ID() == arrow.DECIMAL64 {
			return decimal128.FromI64(columnar.Values[int64](v)[row])
		}
		return columnar.Values[int64](v)[row]
	case coltype.Int128:
		return columnar.Values[decimal128.Num](v)[row]
	case coltype.Float32:
		return float64(columnar.Values[float32](v)[row])
	case coltype.Float64:
		return columnar.Values[float64](v)[row]
	case coltype.Interval:
		return columnar.Values[arrow.MonthDayNanoInterval](v)[row]
	case coltype.Bytes, coltype.FixedBytes:
		if id := v.Type.ID(); id == arrow.BINARY || id == arrow.FIXED_SIZE_BINARY || coltype.IsNumeric(v.Type) || coltype.IsPacked(v.Type) {
			return append([]byte{}, image(v, row)...)
		}
		return string(v.BytesAt(row))
	case coltype.List, coltype.Struct:
		return Pack(nil, v, row)
	}
	return nil
}

// image returns the bytes of a scalar at a physical position.
func image(v *columnar.Vector, i int) []byte {
	if w := columnar.Width(v.Type); w > 0 {
		return v.Data[i*w : (i+1)*w]
	}
	return v.BytesAt(i)
}

// Pack appends the packed form of one value.
func Pack(dst []byte, v *columnar.Vector, row int) []byte {
	if v.Type.ID() == arrow.NULL || v.IsNull(row) {
		return append(dst, 0)
	}
	if v.Const {
		row = 0
	}
	switch v.Type.ID() {
	case arrow.LIST:
		from, to := v.Elements(row)
		dst = binary.AppendUvarint(dst, uint64(to-from+1))
		if elements := v.Children[0]; columnar.Width(elements.Type) > 0 && !elements.Const {
			return packFixed(dst, elements, from, to)
		}
		for i := from; i < to; i++ {
			dst = Pack(dst, v.Children[0], i)
		}
	case arrow.STRUCT:
		dst = binary.AppendUvarint(dst, uint64(len(v.Children)+1))
		for _, field := range v.Children {
			dst = Pack(dst, field, row)
		}
	default:
		p := image(v, row)
		dst = append(binary.AppendUvarint(dst, uint64(len(p)+1)), p...)
	}
	return dst
}

// packFixed is Pack for a range of values of a fixed width.
func packFixed(dst []byte, v *columnar.Vector, from, to int) []byte {
	width := columnar.Width(v.Type)
	for i := from; i < to; i++ {
		if v.IsNull(i) {
			dst = append(dst, 0)
			continue
		}
		dst = append(binary.AppendUvarint(dst, uint64(width+1)), v.Data[i*width:(i+1)*width]...)
	}
	return dst
}

// EmptyList returns the packed form of a list without elements.
func EmptyList() []byte { return []byte{1} }

// PackedList returns the packed form of a list, given the packed forms of its n elements.
func PackedList(n int, elements []byte) []byte {
	return append(binary.AppendUvarint(nil, uint64(n+1)), elements...)
}

// PackedRow returns the packed form of a struct, given the packed forms of its n fields.
func PackedRow(n int, fields []byte) []byte { return PackedList(n, fields) }

// Len returns the number of elements of a packed list.
func Len(packed []byte) int {
	n, _ := binary.Uvarint(packed)
	return int(max(n, 1) - 1)
}

// WithScalar returns a copy of a packed list of scalars with another packed element at an index, which may be its length.
func WithScalar(packed []byte, index int, element []byte) []byte {
	_, header := binary.Uvarint(packed)
	n, elements := Len(packed), packed[header:]
	from, to := len(elements), len(elements)
	if index < n {
		to = 0
		for range index + 1 {
			length, size := binary.Uvarint(elements[to:])
			from, to = to, to+size+int(max(length, 1)-1)
		}
	}
	return slices.Concat(PackedList(max(n, index+1), nil), elements[:from], element, elements[to:])
}

var errMalformed = errors.New("the packed value does not match its type")

// Unpack returns a packed list or struct as a constant vector of n rows.
func Unpack(dt arrow.DataType, packed []byte, n int) (*columnar.Vector, error) {
	b, err := columnar.NewBuilder(dt)
	if err != nil {
		return nil, err
	}
	if rest, err := unpack(b, packed); err != nil || len(rest) > 0 {
		return nil, errMalformed
	}
	v := b.Finish()
	v.Const, v.Len = true, n
	return v, nil
}

func unpack(b *columnar.Builder, p []byte) (rest []byte, err error) {
	header, size := binary.Uvarint(p)
	if size <= 0 || header > uint64(len(p)-size+1) {
		return nil, errMalformed
	}
	p, n := p[size:], int(header)-1
	row, isStruct := b.Type().(*arrow.StructType)
	switch {
	case n < 0:
		b.AppendNull()
		return p, nil
	case isStruct && n != row.NumFields():
		return nil, errMalformed
	case !isStruct && b.Type().ID() != arrow.LIST:
		return p[n:], b.AppendBytes(p[:n])
	case !isStruct && columnar.Width(b.Child(0).Type()) > 0:
		p, err = unpackScalars(b.Child(0), p, n)
		b.EndValue()
		return p, err
	}
	for i := range n {
		child := b.Child(0)
		if isStruct {
			child = b.Child(i)
		}
		if p, err = unpack(child, p); err != nil {
			return nil, err
		}
	}
	b.EndValue()
	return p, nil
}

// unpackScalars is unpack for n values without parts.
func unpackScalars(b *columnar.Builder, p []byte, n int) (rest []byte, _ error) {
	for range n {
		header, size := binary.Uvarint(p)
		if size <= 0 || header > uint64(len(p)-size+1) {
			return nil, errMalformed
		}
		p = p[size:]
		if header == 0 {
			b.AppendNull()
			continue
		}
		if err := b.AppendBytes(p[:header-1]); err != nil {
			return nil, err
		}
		p = p[header-1:]
	}
	return p, nil
}
