package sorting

import (
	"math"
	"math/bits"

	"skein/columnar"
	"skein/internal/base/threshold"
	"skein/internal/exec/mem"
	"skein/internal/exec/rowstore"
	"skein/internal/exec/vec"
	"skein/planner"
)

const (
	// A Selector sorts about 1/sortedShare of its rows.
	sortedShare = 16
	// selectionBits is the radix width of one counting pass.
	selectionBits = 12
	// maxSelections is the number of ranks up to which selection is cheaper than a full sort.
	maxSelections = 6
)

// Selector finds the rows of given ranks among stored rows. It selects a few ranks among
// many rows by radix selection, which moves no rows. The column must have ExactPrefixes
// and no NULLs.
type Selector struct {
	values columnar.Vector
	key    planner.SortKey
	space  sortSpace
	sorter entrySorter
	counts []int32

	rows        []int32
	words       []uint64 // the keys of rows
	least, most uint64   // of words
	// space.entries has the ranks [lo, hi) in order. If these have one key, it may hold fewer rows.
	lo, hi int
}

// NewSelector returns a selector over a column, which must not change.
func NewSelector(col *rowstore.Column, key planner.SortKey, acct *mem.Account) *Selector {
	return &Selector{values: columnar.Vector{Type: col.Type(), Data: col.Fixed()}, key: key, space: sortSpace{acct: acct}}
}

func (s *Selector) Free() {
	s.space.free()
	s.words = mem.Free(s.space.acct, s.words)
}

// Load sets the rows to select from, and about how many distant ranks will be asked for.
func (s *Selector) Load(rows []int32, ranks int) error {
	room := len(rows)
	if ranks <= maxSelections {
		room = min(room, sortedRows(room))
	}
	if room > cap(s.space.scratch) {
		s.space.free()
		if err := s.space.alloc(room); err != nil {
			return err
		}
	}
	if len(rows) > cap(s.words) {
		s.words = mem.Free(s.space.acct, s.words)
		var err error
		s.words, err = mem.Grow(s.space.acct, s.words, len(rows))
		if err != nil {
			return err
		}
	}
	s.rows, s.words, s.lo, s.hi = rows, s.words[:len(rows)], 0, 0
	for from := 0; from < len(rows); from += columnar.BatchRows {
		to := min(from+columnar.BatchRows, len(rows))
		Prefixes(s.words[from:to], &s.values, rows[from:to], s.key)
	}
	if room == len(rows) {
		s.sortRange(0, math.MaxUint64, room)
		s.hi = room
	} else {
		least, most := s.words[0], s.words[0]
		for _, word := range s.words {
			least, most = min(least, word), max(most, word)
		}
		s.least, s.most = least, most
	}
	return mem.Interrupted(s.space.acct)
}

// sortedRows is how many of n rows are cheaper to sort than to count again.
func sortedRows(n int) int {
	return min(max(n/sortedShare, 2*threshold.RadixRows.Int()), threshold.SelectionRows.Int())
}

// Nth returns the row of a rank, from 0.
func (s *Selector) Nth(rank int) int32 {
	if rank < s.lo || rank >= s.hi {
		s.narrow(rank)
	}
	return s.space.entries[min(rank-s.lo, len(s.space.entries)-1)].row
}

// narrow counts the keys in ever smaller ranges around a rank, and sorts the last range.
func (s *Selector) narrow(rank int) {
	least, span := s.least, s.most-s.least
	s.lo, s.hi = 0, len(s.rows)
	for s.hi-s.lo > sortedRows(len(s.rows)) && span > 0 {
		shift := max(bits.Len64(span)-min(selectionBits, bits.Len(uint(len(s.rows)))-2), 0)
		counts, bucket := s.count(least, span, shift), uint64(0)
		for ; s.lo+int(counts[bucket]) <= rank; bucket++ {
			s.lo += int(counts[bucket])
		}
		s.hi = s.lo + int(counts[bucket])
		least, span = least+bucket<<shift, min(span-bucket<<shift, 1<<shift-1)
	}
	if span == 0 {
		s.sortRange(least, 0, 1)
	} else {
		s.sortRange(least, span, s.hi-s.lo)
	}
}

// count returns the histogram of the keys in [least, least+span].
func (s *Selector) count(least, span uint64, shift int) []int32 {
	s.counts = vec.Resize(s.counts, int(span>>shift)+1)
	counts := s.counts
	clear(counts)
	for _, word := range s.words {
		if offset := word - least; offset <= span {
			counts[offset>>(shift&63)]++
		}
	}
	return counts
}

// sortRange sorts the first n rows with keys in [least, least+span] into space.entries.
func (s *Selector) sortRange(least, span uint64, n int) {
	entries := s.space.entries[:0]
	for i, word := range s.words {
		if word-least <= span {
			if entries = append(entries, sortEntry{word: word, row: s.rows[i]}); len(entries) == n {
				break
			}
		}
	}
	s.space.entries = entries
	s.sorter.words(entries, s.space.scratch[:n])
}
