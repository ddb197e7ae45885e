package flightproto

import (
	"encoding/binary"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/flightproto/internal/wire"
	bytewire "skein/internal/base/wire"
)

// A few rows travel inside a request or a response, where the metadata of an Arrow message would cost more than they do.
// The encoding is the number of rows, and then the values of each column in turn. Both ends know the types. A value is a
// zero byte for NULL, or a one followed by:
//
//	fixed width   its bytes
//	text, bytes   the length, and the bytes
//	list          the length, and the elements
//	struct        the fields
//
// Numbers and lengths are varints.

// maxEncodedRows bounds rows without columns, which take no bytes.
const maxEncodedRows = 1 << 20

// EncodeRows encodes the selected rows of a batch. It returns nil if they take more than limit bytes.
func EncodeRows(b *columnar.Batch, limit int) []byte {
	dst := binary.AppendUvarint(make([]byte, 0, 128), uint64(b.Rows()))
	for _, v := range b.Cols {
		if width := columnar.Width(v.Type); width > 0 && v.Valid == nil && !v.Const {
			if len(dst)+b.Rows()*(1+width) > limit {
				return nil
			}
			dst = appendFixed(dst, b, v.Data, width)
			continue
		}
		for i := range b.Rows() {
			if dst = appendValue(dst, v, rowAt(b.Sel, i)); len(dst) > limit {
				return nil
			}
		}
	}
	return dst
}

// appendFixed is appendValue for all selected rows of a fixed-width column without NULLs.
func appendFixed(dst []byte, b *columnar.Batch, data []byte, width int) []byte {
	dst = slices.Grow(dst, b.Rows()*(1+width))
	for i := range b.Rows() {
		dst = append(append(dst, 1), data[rowAt(b.Sel, i)*width:][:width]...)
	}
	return dst
}

func appendValue(dst []byte, v *columnar.Vector, row int) []byte {
	if v.IsNull(row) {
		return append(dst, 0)
	}
	if dst = append(dst, 1); v.Const {
		row = 0
	}
	switch width := columnar.Width(v.Type); {
	case width > 0:
		dst = append(dst, v.Data[row*width:][:width]...)
	case v.Type.ID() == arrow.LIST:
		dst = binary.AppendUvarint(dst, uint64(v.Offsets[row+1]-v.Offsets[row]))
		for at := v.Offsets[row]; at < v.Offsets[row+1]; at++ {
			dst = appendValue(dst, v.Children[0], int(at))
		}
	case v.Type.ID() == arrow.STRUCT:
		for _, field := range v.Children {
			dst = appendValue(dst, field, row)
		}
	default:
		dst = bytewire.AppendBytes(dst, v.BytesAt(row))
	}
	return dst
}

// DecodeRows reverses EncodeRows. The types may be public or physical. The batch shares no memory with data.
func DecodeRows(data []byte, types []arrow.DataType) (*columnar.Batch, error) {
	r := bytewire.NewReader(data)
	b := &columnar.Batch{Len: r.Count(maxEncodedRows), Cols: make([]*columnar.Vector, len(types))}
	for i, dt := range types {
		b.Cols[i] = emptyVector(catalog.PhysicalType(dt))
		readValues(r, b.Cols[i], b.Len)
	}
	if err := r.Done(); err != nil {
		return nil, wire.Malformed("rows in a message: %v", err)
	}
	return b, nil
}

// DecodeTableRows is DecodeRows for all columns of a table.
func DecodeTableRows(data []byte, table *catalog.Table) (*columnar.Batch, error) {
	types := make([]arrow.DataType, len(table.Columns))
	for i := range types {
		types[i] = table.Columns[i].Type
	}
	return DecodeRows(data, types)
}

func emptyVector(dt arrow.DataType) *columnar.Vector {
	v := &columnar.Vector{Type: dt}
	if nested, ok := dt.(arrow.NestedType); ok {
		for _, f := range nested.Fields() {
			v.Children = append(v.Children, emptyVector(f.Type))
		}
	}
	if columnar.Width(dt) == 0 && dt.ID() != arrow.STRUCT {
		v.Offsets = make([]int32, 1, 2)
	}
	return v
}

func readValues(r *bytewire.Reader, v *columnar.Vector, n int) {
	width := columnar.Width(v.Type)
	v.Data = slices.Grow(v.Data, min(n*width, r.Len()))
	for ; n > 0 && r.Err() == nil; n-- {
		switch r.Byte() {
		case 0:
			appendNull(v)
		case 1:
			readValue(r, v, width)
		default:
			r.Fail()
		}
	}
}

func readValue(r *bytewire.Reader, v *columnar.Vector, width int) {
	switch {
	case width > 0:
		v.Data = append(v.Data, r.Take(uint64(width))...)
	case v.Type.ID() == arrow.LIST:
		readValues(r, v.Children[0], r.Count(uint64(r.Len())))
		v.Offsets = append(v.Offsets, int32(v.Children[0].Len))
	case v.Type.ID() == arrow.STRUCT:
		for _, field := range v.Children {
			readValues(r, field, 1)
		}
	default:
		v.Data = append(v.Data, r.Bytes()...)
		v.Offsets = append(v.Offsets, int32(len(v.Data)))
	}
	v.Len++
	if v.Valid != nil {
		extendValidity(v)
	}
}

func appendNull(v *columnar.Vector) {
	if v.Offsets != nil {
		v.Offsets = append(v.Offsets, v.Offsets[v.Len])
	} else {
		v.Data = append(v.Data, make([]byte, columnar.Width(v.Type))...)
		for _, field := range v.Children {
			appendNull(field)
		}
	}
	v.Len++
	extendValidity(v)
	columnar.ClearBit(v.Valid, v.Len-1)
}

// extendValidity gives the bitmap a bit for each value. New bits are set.
func extendValidity(v *columnar.Vector) {
	for len(v.Valid) < columnar.BitmapBytes(v.Len) {
		v.Valid = append(v.Valid, 0xff)
	}
}
