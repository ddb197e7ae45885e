package manifest

import (
	"encoding/binary"
	"math"
	"slices"

	"skein/catalog"
	"skein/internal/base/wire"
)

// Order says what the rows of a segment are sorted by. It is immutable.
type Order struct {
	Key []catalog.SortColumn
	// WindowColumn is the id of a column of times whose windows of the length Window come before Key, or 0.
	WindowColumn int
	Window       int64 // in the unit of that column
}

// Never stands for a time that is NULL or unknown.
const Never = math.MaxInt64

// Equal reports whether two orders are the same, or both nil.
func (o *Order) Equal(other *Order) bool {
	if o == nil || other == nil {
		return o == other
	}
	return slices.Equal(o.Key, other.Key) && o.WindowColumn == other.WindowColumn && o.Window == other.Window
}

// Columns returns the ordinals of the key's columns in a table, followed by that of WindowColumn if there is one.
func (o *Order) Columns(table *catalog.Table) (ordinals []int) {
	for _, c := range o.Key {
		ordinals = append(ordinals, table.ColumnByID(c.Column))
	}
	if o.Window != 0 {
		ordinals = append(ordinals, table.ColumnByID(o.WindowColumn))
	}
	return ordinals
}

// WindowOf returns the number of a time's window. Window 0 begins in 1970.
func (o *Order) WindowOf(time int64) int64 {
	if time < 0 {
		return (time+1)/o.Window - 1
	}
	return time / o.Window
}

func (o *Order) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(o.Key)))
	for _, c := range o.Key {
		tag := uint64(c.Column) << 1
		if c.Descending {
			tag |= 1
		}
		dst = binary.AppendUvarint(dst, tag)
	}
	return binary.AppendVarint(binary.AppendUvarint(dst, uint64(o.WindowColumn)), o.Window)
}

func readOrder(r *wire.Reader) *Order {
	o := &Order{Key: make([]catalog.SortColumn, r.Count(uint64(r.Len())))}
	for i := range o.Key {
		tag := r.Count(math.MaxInt32)
		o.Key[i] = catalog.SortColumn{Column: tag >> 1, Descending: tag&1 != 0}
	}
	o.WindowColumn, o.Window = r.Count(math.MaxInt32), r.Varint()
	return o
}
