package sorting

import (
	"bytes"
	"sync/atomic"

	"skein/columnar"
	"skein/internal/exec/operator"
	"skein/internal/exec/vec"
	"skein/planner"
)

// Bound is the best k-th row that a part of a top-k has found. It bounds the k-th row of all parts, so a scan below them may
// skip what sorts after it. The zero value has no row. It is safe for concurrent use.
type Bound struct{ row atomic.Pointer[boundRow] }

type boundRow struct {
	rank   []byte   // all keys, as a KeyEncoder gives them
	values [][]byte // the key encoding of each key that the scan knows
}

// maxBoundKeys keeps a bound cheap where all columns of a wide row break ties.
const maxBoundKeys = 18

// offerTo gives the bound to the scan below an operator, and returns the leading keys that are columns of that scan.
func (b *Bound) offerTo(input operator.Operator, keys []planner.SortKey) []planner.SortKey {
	var scan operator.Scan
	var scanned []planner.SortKey
	for _, key := range keys[:min(len(keys), maxBoundKeys)] {
		below, column := operator.ScanBelow(input, key.Column)
		if below == nil {
			break
		}
		key.Column = column
		scan, scanned = below, append(scanned, key)
	}
	if scan != nil {
		scan.ReadBestFirst(scanned, b.values)
	}
	return keys[:len(scanned)]
}

func (b *Bound) values() [][]byte {
	if row := b.row.Load(); row != nil {
		return row.values
	}
	return nil
}

// tighten takes the first row of some columns, if it sorts before the bound. A race may keep the looser of two rows, which is harmless.
func (b *Bound) tighten(rank []byte, columns []*columnar.Vector, keys []planner.SortKey) {
	if old := b.row.Load(); old != nil && bytes.Compare(rank, old.rank) >= 0 {
		return
	}
	row := &boundRow{rank: bytes.Clone(rank), values: make([][]byte, len(keys))}
	for i, key := range keys {
		row.values[i] = vec.AppendKey(nil, columns[key.Column], 0)
	}
	b.row.Store(row)
}
