package exchange

import (
	"bytes"
	"slices"
	"sort"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/vec"
)

// divider routes rows by a table's layout instead of the partition hash.
type divider interface {
	// divide appends the partition of every selected row of a batch.
	divide(b *columnar.Batch, parts []int32) []int32
}

// newDivider returns nil if a hash of the keys divides the rows.
func newDivider(by Partitioning) divider {
	switch {
	case by.Ranges != nil:
		return newMapDivider(by)
	case len(by.Owners) > 0:
		return newBucketDivider(by)
	case by.RunRows > 0:
		return &runDivider{partitions: int32(by.Partitions), length: by.RunRows, once: by.InOrder}
	case len(by.KeyLows) > 0:
		return newRangeDivider(by)
	}
	return nil
}

// runBytes ends a run of wide rows early.
const runBytes = 64 << 20

// runDivider sends runs of consecutive rows to the partitions round-robin.
type runDivider struct {
	partitions, current int32
	length              int
	rows, bytes         int  // of the current run
	once                bool // see Partitioning.InOrder
}

func (d *runDivider) runEnds() bool {
	if d.once {
		return d.rows == d.length && d.current < d.partitions-1
	}
	return d.rows == d.length || d.bytes >= runBytes
}

func (d *runDivider) divide(b *columnar.Batch, parts []int32) []int32 {
	for range b.Rows() {
		if d.runEnds() {
			d.current, d.rows, d.bytes = (d.current+1)%d.partitions, 0, 0
		}
		d.rows++
		parts = append(parts, d.current)
	}
	d.bytes += vec.VariableBytes(b)
	return parts
}

// rangeDivider sends each row to the partition whose key range has it.
type rangeDivider struct {
	lows    [][]byte // by range
	owners  []int32  // by range: its partition; nil if it has the same number
	order   []int32  // the ranges by their lowest keys
	keys    []int
	columns []*columnar.Vector
	key     []byte
}

// keyRangesFit reports whether each key range has a partition.
func (p Partitioning) keyRangesFit() bool {
	if p.KeyOwners == nil {
		return len(p.KeyLows) <= p.Partitions
	}
	return len(p.KeyOwners) == len(p.KeyLows) && !slices.ContainsFunc(p.KeyOwners, func(owner int32) bool { return owner < 0 || int(owner) >= p.Partitions })
}

func newRangeDivider(by Partitioning) *rangeDivider {
	d := &rangeDivider{lows: by.KeyLows, owners: by.KeyOwners, keys: by.Keys, columns: make([]*columnar.Vector, len(by.Keys))}
	for p := range d.lows {
		d.order = append(d.order, int32(p))
	}
	slices.SortFunc(d.order, func(a, b int32) int { return bytes.Compare(d.lows[a], d.lows[b]) })
	return d
}

func (d *rangeDivider) divide(b *columnar.Batch, parts []int32) []int32 {
	for i, k := range d.keys {
		d.columns[i] = b.Cols[k]
	}
	above := func(i int) bool { return bytes.Compare(d.lows[d.order[i]], d.key) > 0 }
	for i := range b.Rows() {
		d.key = catalog.AppendKey(d.key[:0], d.columns, vec.RowAt(b.Sel, i))
		part := d.order[max(sort.Search(len(d.order), above)-1, 0)]
		if d.owners != nil {
			part = d.owners[part]
		}
		parts = append(parts, part)
	}
	return parts
}
