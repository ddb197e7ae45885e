package sortmerge

import (
	"encoding/binary"
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/coltype"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// Keys is a list of rows with byte strings that compare in an order: by time window, then by sort key, and then by row id.
// The zero value is empty.
type Keys struct {
	rows []Row
	data []byte
	ends []int
}

func (k *Keys) reset() { k.rows, k.data, k.ends = k.rows[:0], k.data[:0], k.ends[:0] }

func (k *Keys) key(i int) []byte {
	if i == 0 {
		return k.data[:k.ends[0]]
	}
	return k.data[k.ends[i-1]:k.ends[i]]
}

// Append adds a row for each id, starting at a position of a segment. values has a vector for each of order.Columns.
func (k *Keys) Append(order *manifest.Order, values []*columnar.Vector, ids []int64, segment, from int) {
	const signBit, windowAndID = 1 << 63, 16
	encoded, numeric := make([]*catalog.Keys, len(order.Key)), make([]bool, len(order.Key))
	size := windowAndID * len(ids)
	for c := range encoded {
		encoded[c], numeric[c] = catalog.EncodeKeys(values[c:c+1], len(ids)), coltype.IsNumeric(values[c].Type)
		size += encoded[c].Size()
	}
	k.rows, k.ends = slices.Grow(k.rows, len(ids)), slices.Grow(k.ends, len(ids))
	data := slices.Grow(k.data, size)
	for i, id := range ids {
		row := Row{Segment: int32(segment), At: int32(from + i), ID: id}
		if order.Window != 0 {
			row.Window = order.WindowOf(timeAt(values[len(order.Key)], i))
			data = binary.BigEndian.AppendUint64(data, uint64(row.Window)^signBit)
		}
		for c, column := range order.Key {
			start := len(data)
			if data = append(data, encoded[c].Key(i)...); numeric[c] {
				data = append(data, 0) // The key of a numeric can be a prefix of a greater one.
			}
			for at := start; column.Descending && at < len(data); at++ {
				data[at] = ^data[at]
			}
		}
		data = binary.BigEndian.AppendUint64(data, uint64(id))
		k.rows, k.ends = append(k.rows, row), append(k.ends, len(data))
	}
	k.data = data
}

// timeAt returns a date or a timestamp in the unit of its type.
func timeAt(v *columnar.Vector, row int) int64 {
	if v.IsNull(row) {
		return manifest.Never
	}
	if v.Const {
		row = 0
	}
	if coltype.LayoutOf(v.Type) == coltype.Int32 {
		return int64(columnar.Values[int32](v)[row])
	}
	return columnar.Values[int64](v)[row]
}

// Sort returns the rows in the order of their keys. It calls yield between its steps.
func Sort(k *Keys, yield func()) []Row {
	sorted := make([]Row, len(k.rows))
	for i, at := range segment.SortDistinct(len(k.rows), k.key, yield) {
		sorted[i] = k.rows[at]
	}
	return sorted
}
