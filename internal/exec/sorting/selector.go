package sorting

import (
	"slices"

	"skein/columnar"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

// Selector finds the rows of given ranks among stored rows without sorting them all. The
// column must have ExactPrefixes and no NULLs.
type Selector struct {
	values  columnar.Vector
	key     planner.SortKey
	space   sortSpace
	sorter  entrySorter
	words   []uint64
	lo, hi  int // entries that are in their final place
	retries int
}

// NewSelector returns a selector over a column, which must not change.
func NewSelector(col *rowstore.Column, key planner.SortKey, acct *mem.Account) *Selector {
	return &Selector{values: columnar.Vector{Type: col.Type(), Data: col.Fixed()}, key: key, space: sortSpace{acct: acct}}
}

// Free releases the memory.
func (s *Selector) Free() { s.space.free() }

// Load sets the rows to select from.
func (s *Selector) Load(rows []int32) error {
	if len(rows) > cap(s.space.scratch) {
		s.space.free()
		if err := s.space.alloc(len(rows)); err != nil {
			return err
		}
	}
	entries := s.space.entries[:0]
	for part := range slices.Chunk(rows, columnar.BatchRows) {
		s.words = vec.Resize(s.words, len(part))
		Prefixes(s.words, &s.values, part, s.key)
		for i, row := range part {
			entries = append(entries, sortEntry{word: s.words[i], row: row})
		}
	}
	s.space.entries, s.lo, s.hi, s.retries = entries, 0, 0, 0
	return mem.Interrupted(s.space.acct)
}

// maxSelections is how many ranks of the same rows are selected before they are sorted.
const maxSelections = 3

// Nth returns the row of a rank, from 0. It follows only the bucket that has the rank.
func (s *Selector) Nth(rank int) int32 {
	entries, scratch := s.space.entries, s.space.scratch[:len(s.space.entries)]
	if s.lo <= rank && rank < s.hi {
		return entries[rank].row
	}
	s.lo, s.hi, s.retries = 0, len(entries), s.retries+1
	for s.retries <= maxSelections && s.hi-s.lo > 4*radixMinimum {
		s.sorter.counts = s.sorter.counts[:0]
		ends := s.sorter.distribute(entries[s.lo:s.hi], scratch)
		if ends == nil {
			return entries[rank].row
		}
		bucket, _ := slices.BinarySearch(ends, int32(rank-s.lo+1))
		if s.hi = s.lo + int(ends[bucket]); bucket > 0 {
			s.lo += int(ends[bucket-1])
		}
	}
	s.sorter.words(entries[s.lo:s.hi], scratch)
	return entries[rank].row
}
