package scan

import (
	"encoding/binary"
	"slices"
	"sync/atomic"

	"skein/storage/internal/segment"
)

// This file lets a top-k read the most promising blocks first, and skip those that cannot beat its k-th row.
//
// The best value of each column in a block makes a tuple before which no row of the block sorts. That holds for rows in any
// order. In a sorted run the tuple is close to the block's first or last row, so the scan stops after a few blocks.

// OrderKey is one key of the order in which a query wants rows.
type OrderKey struct {
	Column     int // a position in ScanOptions.Columns, ByTablet or ByRowID
	Descending bool
	NullsFirst bool
}

// The columns of an OrderKey that are not stored. Both are BIGINT.
const (
	ByTablet = -1
	ByRowID  = -2
)

// ReadBestFirst makes all scanners begin with the blocks that sort first by some keys. If bound is not nil, they skip the
// blocks that sort wholly after a row. bound returns the key encoding of each of that row's keys, or nil while there is none.
// ReadBestFirst must be called before the first Next of any scanner.
func (s *Scanner) ReadBestFirst(keys []OrderKey, bound func() [][]byte) {
	q := s.queue
	if q.order != nil {
		return
	}
	for _, key := range keys {
		k := rankKey{Order: segment.Order(key)}
		if key.Column >= 0 {
			k.Column = s.scan.columns[key.Column]
			k.allowed = k.BestAllowed(s.scan.filters)
		}
		q.order = append(q.order, k)
	}
	q.bound, q.ordered = bound, slices.Clone(q.units)
	slices.SortStableFunc(q.ordered, func(a, b *scanUnit) int {
		return q.order.compare(a.summary(), b.summary(), segment.AllBlocks, segment.AllBlocks)
	})
}

// ReadInOrder is ReadBestFirst with one key.
func (s *Scanner) ReadInOrder(column int, descending, nullsFirst bool, bound *atomic.Pointer[[]byte]) {
	s.ReadBestFirst([]OrderKey{{column, descending, nullsFirst}}, func() [][]byte {
		if bound == nil || bound.Load() == nil {
			return nil
		}
		return [][]byte{*bound.Load()}
	})
}

// ranking orders blocks by several keys.
type ranking []rankKey

type rankKey struct {
	segment.Order
	allowed []byte // the best value that the scan's predicates allow
}

// keyScratch has room for the bound that a block's zone map gives.
type keyScratch [48]byte

// best returns a key before which no wanted row of a block sorts.
func (k *rankKey) best(scratch *keyScratch, m unitMeta, block int) []byte {
	var hidden uint64
	switch k.Column {
	case ByTablet:
		hidden = uint64(m.unit.scan.snap.Tablet())
	case ByRowID:
		least, most := m.idBounds(block)
		if hidden = least; k.Descending {
			hidden = most
		}
	default:
		return k.Later(k.Best(scratch[:], m.unit.scan.reader.Table(), m.Meta, block), k.allowed)
	}
	// This is catalog's key encoding of a BIGINT.
	return binary.BigEndian.AppendUint64(append(scratch[:0], 1), hidden^1<<63)
}

// compare returns a negative number if the block x of a is more promising than the block y of b.
func (r ranking) compare(a, b unitMeta, x, y int) (c int) {
	var first, second keyScratch
	for i := 0; i < len(r) && c == 0; i++ {
		c = r[i].Compare(r[i].best(&first, a, x), r[i].best(&second, b, y))
	}
	return c
}

// beaten reports whether all wanted rows of a block sort after the bound.
func (q *queue) beaten(m unitMeta, block int) bool {
	if q.bound == nil {
		return false
	}
	var scratch keyScratch
	bound, c := q.bound(), 0
	for i := 0; i < min(len(q.order), len(bound)) && c == 0; i++ {
		c = q.order[i].Compare(q.order[i].best(&scratch, m, block), bound[i])
	}
	return c > 0
}

// blockAt returns the block that is read at a position of a unit.
func (q *queue) blockAt(m unitMeta, position int) int {
	if q.order == nil {
		return position
	}
	u := m.unit
	first := u.from / segment.BlockRows
	u.ordering.Do(func() {
		var skipped []int32
		for b := int32(first); b < int32(u.end); b++ {
			if u.skips(int(b)) {
				skipped = append(skipped, b)
			} else {
				u.order = append(u.order, b)
			}
		}
		slices.SortStableFunc(u.order, func(x, y int32) int { return q.order.compare(m, m, int(x), int(y)) })
		u.order = append(u.order, skipped...)
	})
	return int(u.order[position-first])
}
