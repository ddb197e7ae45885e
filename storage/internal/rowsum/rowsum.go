// Package rowsum computes a checksum of logical rows.
//
// The checksum depends only on each row's id and values. It depends neither on the order of the rows, which replicas sort
// at different times, nor on a vector's layout, nor on the bytes behind a NULL. Replicas of different releases compare it, so a
// change of its definition needs a gate.
package rowsum

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/types/coltype"
)

// Sum is the checksum of the rows so far.
type Sum struct {
	columns []uint64 // the sums of the hashes of each value with its row id
	buffer  []byte
}

// New returns the Sum of no rows.
func New(columns int) *Sum { return &Sum{columns: make([]uint64, columns)} }

// Add adds the listed rows of a vector to a column. ids has the row id of each position of the vector.
func (s *Sum) Add(column int, v *columnar.Vector, rows []int32, ids []int64) {
	encode := encoderOf(v)
	for _, row := range rows {
		s.buffer = encode(binary.LittleEndian.AppendUint64(s.buffer[:0], uint64(ids[row])), int(row))
		s.columns[column] += xxhash.Sum64(s.buffer)
	}
}

// Value returns the checksum of all columns.
func (s *Sum) Value() uint64 {
	var all []byte
	for i := range s.columns {
		all = binary.LittleEndian.AppendUint64(all, s.columns[i])
	}
	return xxhash.Sum64(all)
}

// encoder appends the canonical form of one row's value. No form is a prefix of another.
type encoder func(dst []byte, row int) []byte

func encoderOf(v *columnar.Vector) encoder {
	if v.NullCount() == v.Len { // Such a vector may have no data and no children.
		return func(dst []byte, _ int) []byte { return append(dst, 0) }
	}
	encode := nonNullEncoderOf(v)
	return func(dst []byte, row int) []byte {
		if v.IsNull(row) {
			return append(dst, 0)
		}
		if v.Const {
			row = 0
		}
		return encode(append(dst, 1), row)
	}
}

func nonNullEncoderOf(v *columnar.Vector) encoder {
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bytes:
		return func(dst []byte, row int) []byte {
			value := v.BytesAt(row)
			return append(binary.AppendUvarint(dst, uint64(len(value))), value...)
		}
	case coltype.List:
		element := encoderOf(v.Children[0])
		return func(dst []byte, row int) []byte {
			at, end := v.Elements(row)
			for dst = binary.AppendUvarint(dst, uint64(end-at)); at < end; at++ {
				dst = element(dst, at)
			}
			return dst
		}
	case coltype.Struct:
		fields := make([]encoder, len(v.Children))
		for i, child := range v.Children {
			fields[i] = encoderOf(child)
		}
		return func(dst []byte, row int) []byte {
			for _, field := range fields {
				dst = field(dst, row)
			}
			return dst
		}
	}
	width := columnar.Width(v.Type)
	return func(dst []byte, row int) []byte { return append(dst, v.Data[row*width:][:width]...) }
}
