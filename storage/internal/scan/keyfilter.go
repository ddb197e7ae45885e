package scan

import (
	"math/bits"
	"slices"

	"skein/columnar"
	"skein/internal/base/keyrange"
	"skein/internal/base/simd"
	"skein/storage/internal/segment"
)

// This file applies ScanOptions.Keys. Zone maps decide most blocks, and only the others have their keys read.

// edgeBlocks is how many blocks a segment in key order shares with its neighbours. So few are decoded one by one.
const edgeBlocks = 2

// keysIn reports whether a block may have rows that the key filter keeps, and rows that it drops.
func (s *scan) keysIn(meta *segment.Meta, block int) (kept, dropped bool) {
	table, f := s.reader.Table(), s.keys
	if low, high := meta.IntegerBounds(table, f.Column, block); low <= high {
		at := f.Bounds.Find(low)
		if !f.Bounds.Holds(at, high) {
			return true, true
		}
		kept, dropped = f.HasRange(at), !f.HasRange(at)
	}
	if meta.MayHaveNulls(table, f.Column, block) {
		kept, dropped = kept || f.First, dropped || !f.First
	}
	return kept, dropped
}

// skipOtherKeys takes the blocks without a wanted key out of the units.
func (s *scan) skipOtherKeys() (err error) {
	if s.keys == nil {
		return nil
	}
	s.units = slices.DeleteFunc(s.units, func(u *scanUnit) bool {
		before, meta := u.blocks(), u.segment.Meta
		if kept, dropped := s.keysIn(meta, 0); kept && dropped && err == nil {
			meta, err = s.reader.Detailed(u.segment.ID, meta)
		}
		if err != nil {
			return false
		}
		for b := u.from / segment.BlockRows; b < int(u.end); b++ {
			if kept, _ := s.keysIn(meta, b); !kept {
				if u.skip == nil {
					u.skip = make([]bool, u.end)
				}
				u.skip[b] = true
			}
		}
		left := u.blocks()
		u.sparse = u.sparse || left < before && left <= edgeBlocks
		return left == 0
	})
	return err
}

// blockRows is the rows of one block that a scan returns.
type blockRows struct {
	from, to int
	bitmap   []uint64 // bit 0 is the row from; nil for all rows
	n        int
	sought   bool // an index has found them, and Scanner.matches lists them
}

// wanted returns those of the rows [from, to) of a block that are visible and pass the key filter. The bitmap is valid
// until the next call.
func (s *Scanner) wanted(u *scanUnit, from, to int) (blockRows, error) {
	w := blockRows{from: from, to: to}
	matches, all, err := s.matchKeys(u, from, to)
	if err != nil || !all && len(matches) == 0 {
		return w, err
	}
	if !all {
		w.sought = s.scan.keys == nil
		w.from, w.to = from+int(matches[0]), from+int(matches[len(matches)-1])+1
	}
	w.bitmap, w.n, err = s.visibleInRange(u, w.from, w.to)
	if err != nil || all || len(matches) == w.to-w.from {
		return w, err
	}
	visible := w.bitmap
	w.bitmap, w.n = make([]uint64, (w.to-w.from+63)/64), 0
	for _, row := range matches {
		row -= matches[0]
		w.bitmap[row>>6] |= 1 << (row & 63)
	}
	for i := range w.bitmap {
		if visible != nil {
			w.bitmap[i] &= visible[i]
		}
		w.n += bits.OnesCount64(w.bitmap[i])
	}
	return w, nil
}

// matchKeys lists those of the rows [from, to) that pass the key filter, counted from from. If all is set, there is no list.
func (s *Scanner) matchKeys(u *scanUnit, from, to int) (matches []int32, all bool, err error) {
	f := s.scan.keys
	if f == nil {
		return s.matchSought(u, from, to)
	}
	if _, dropped := s.scan.keysIn(s.meta.Meta, from/segment.BlockRows); !dropped {
		return nil, true, nil
	}
	v, err := s.scan.reader.ColumnRange(u.segment.ID, u.segment.Meta, f.Column, from, to)
	if err != nil {
		return nil, false, err
	}
	s.matches = slices.Grow(s.matches[:0], to-from)
	if columnar.Width(v.Type) == 4 {
		return selectMembers[int32](s.matches, v, to-from, f.Set), false, nil
	}
	return selectMembers[int64](s.matches, v, to-from, f.Set), false, nil
}

// selectMembers lists those of n rows whose value is in a set. rows is empty, and has room for all.
func selectMembers[T simd.Integer](rows []int32, v *columnar.Vector, n int, set keyrange.Set) []int32 {
	keys, stride, at := columnar.Values[T](v), 1, 0
	if v.Const {
		stride = 0
	} else if v.Valid == nil {
		// Most blocks have only one bound inside.
		low, high := simd.MinMax(keys[:n])
		if at = set.Bounds.Find(int64(low)); at < len(set.Bounds) && set.Bounds.Holds(at+1, int64(high)) {
			if bound := T(set.Bounds[at]); set.HasRange(at) {
				high = bound - 1
			} else {
				low = bound
			}
			return rows[:simd.SelectRange(rows[:n], keys[:n], nil, low, high)]
		}
	}
	for row := range n {
		if v.Valid != nil && v.IsNull(row) {
			at = 0
		} else if key := int64(keys[row*stride]); !set.Bounds.Holds(at, key) {
			at = set.Bounds.Find(key)
		}
		if set.HasRange(at) {
			rows = append(rows, int32(row))
		}
	}
	return rows
}
