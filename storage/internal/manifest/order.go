package manifest

import (
	"encoding/binary"
	"math"

	"skein/catalog"
	"skein/internal/base/wire"
)

// Order says what the rows of a segment are sorted by. It is immutable.
type Order struct {
	Key []catalog.SortColumn
	// WindowColumn is the id of a column of times whose windows of the length Window come before Key, or 0.
	WindowColumn int
	Window       int64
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
