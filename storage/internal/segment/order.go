package segment

import (
	"bytes"
	"encoding/binary"
	"math"

	"skein/catalog"
)

// Order ranks blocks by their best value in one column, as a top-k reads them.
type Order struct {
	Column     int // ordinal in the table
	Descending bool
	NullsFirst bool
}

// AllBlocks stands for the whole segment in the place of a block.
const AllBlocks = -1

// nullKey is the key encoding of NULL. That of any value is longer.
const nullKey = "\x02"

// Compare orders two key encodings or results of Best. An empty one is unknown, and comes first.
func (o Order) Compare(a, b []byte) int {
	if len(a) == 0 || len(b) == 0 {
		return len(a) - len(b)
	}
	reversed := o.Descending
	if string(a) == nullKey || string(b) == nullKey {
		reversed = o.NullsFirst
	}
	if reversed {
		return bytes.Compare(b, a)
	}
	return bytes.Compare(a, b)
}

// Later returns the key that sorts after the other.
func (o Order) Later(a, b []byte) []byte {
	if o.Compare(a, b) < 0 {
		return b
	}
	return a
}

// Best returns a key before which no row of a block sorts, or nil. The result is in scratch or in m.
func (o Order) Best(scratch []byte, table *catalog.Table, m *Meta, block int) []byte {
	c := m.column(table, o.Column)
	switch {
	case c == nil:
		return nil
	case c.Nulls == m.Rows, o.NullsFirst && c.hasNulls(block):
		return append(scratch[:0], nullKey...)
	case block == AllBlocks || c.blocks() == nil:
		return o.bestIn(&c.Zone)
	case c.blocks()[block].empty():
		return append(scratch[:0], nullKey...)
	case c.keyZones() != nil:
		return o.bestIn(&c.keyZones()[block])
	}
	dt, word := catalog.PhysicalType(table.Columns[o.Column].Type), c.blocks()[block].min
	if o.Descending {
		word = c.blocks()[block].max
	}
	prefix := append(scratch[:0], c.Zone.min()[:min(c.Zone.sharedBytes(dt), len(c.Zone.min()))]...)
	if wordKeys(dt) {
		return binary.BigEndian.AppendUint64(prefix, word)
	}
	if o.Descending { // The word may be only the start of the value.
		if word == math.MaxUint64 {
			return o.bestIn(&c.Zone)
		}
		word++
	}
	return o.Later(bytes.TrimRight(binary.BigEndian.AppendUint64(prefix, word), "\x00"), o.bestIn(&c.Zone))
}

func (o Order) bestIn(z *ZoneMap) []byte {
	switch {
	case !o.Descending:
		return z.min()
	case string(z.max()) == nullKey: // A truncated maximum was rounded up into its tag.
		return nil
	}
	return z.max()
}

// BestAllowed returns a key before which no row sorts that satisfies the filters, or nil.
func (o Order) BestAllowed(filters []Filter) (best []byte) {
	for i := range filters {
		best = o.Later(best, o.bestAllowedBy(&filters[i]))
	}
	return best
}

func (o Order) bestAllowedBy(f *Filter) (best []byte) {
	for i, branch := range f.branches {
		if own := o.BestAllowed(branch); i == 0 || o.Compare(own, best) < 0 {
			best = own
		}
	}
	listed := f.op == OpEqual || f.op == OpIn
	switch {
	case f.column != o.Column || len(f.keys) == 0:
	case o.Descending && (listed || f.op == OpLess || f.op == OpLessEqual):
		return f.keys[len(f.keys)-1]
	case !o.Descending && (listed || f.op == OpGreater || f.op == OpGreaterEqual):
		return f.keys[0]
	}
	return best
}
