package rowsum

import (
	"encoding/binary"
	"math/bits"

	"github.com/cespare/xxhash/v2"

	"skein/columnar"
	"skein/internal/types/coltype"
)

// Quick is a faster Sum of one column, for two sets of rows in the same process. Its definition may change. The zero
// value is the sum of no rows.
type Quick struct {
	sum    uint64
	buffer []byte
}

// Value returns the sum.
func (q *Quick) Value() uint64 { return q.sum }

// Add adds the listed rows of a vector. ids has the row id of each position of the vector.
func (q *Quick) Add(v *columnar.Vector, rows []int32, ids []int64) {
	hash := q.hasherOf(v)
	for _, row := range rows {
		const null = 0x6e756c6c2076616c
		value, at := uint64(null), int(row)
		if !v.IsNull(at) {
			if v.Const {
				at = 0
			}
			value = hash(at)
		}
		q.sum += mix(mix(uint64(ids[row])) ^ value)
	}
}

// hasherOf returns the hash of a value that is not NULL. A short value is its own.
func (q *Quick) hasherOf(v *columnar.Vector) func(row int) uint64 {
	switch width := columnar.Width(v.Type); {
	case v.NullCount() == v.Len: // Such a vector may have no data and no children.
		return nil
	case coltype.LayoutOf(v.Type) == coltype.Bytes:
		return func(row int) uint64 { return xxhash.Sum64(v.BytesAt(row)) }
	case width == 8:
		return func(row int) uint64 { return binary.LittleEndian.Uint64(v.Data[8*row:]) }
	case width == 4:
		return func(row int) uint64 { return uint64(binary.LittleEndian.Uint32(v.Data[4*row:])) }
	}
	encode := nonNullEncoderOf(v)
	return func(row int) uint64 {
		q.buffer = encode(q.buffer[:0], row)
		return xxhash.Sum64(q.buffer)
	}
}

// mix spreads each bit of a word over all others.
func mix(x uint64) uint64 {
	high, low := bits.Mul64(x^0x9e3779b97f4a7c15, 0xd6e8feb86659fd93)
	return high ^ low
}
