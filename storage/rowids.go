package storage

import (
	"math/bits"
	"sort"
)

// idRun says that rows from row on, up to the next run, have the RowIDs from id
// on.
type idRun struct {
	row uint32
	id  uint64
}

// rowIDs maps the rows of a segment with holes to their RowIDs. It is immutable.
// It holds whichever is smaller: runs, or a bitmap of the ids. After a DELETE of
// every other row, runs alone would take 16 bytes per row.
type rowIDs struct {
	// runs are all runs, or only the last one if the bitmap holds the rows before it.
	runs []idRun

	first uint64   // the id of bit 0
	words []uint64 // the bitmap
	ranks []uint32 // the number of rows before each word
}

// newRowIDs takes runs that start at row 0 and ascend.
func newRowIDs(runs []idRun) *rowIDs {
	first, last := runs[0].id, runs[len(runs)-1]
	words := (last.id-first)/64 + 1
	if words >= uint64(len(runs)) {
		return &rowIDs{runs: runs}
	}
	r := &rowIDs{runs: []idRun{last}, first: first, words: make([]uint64, words), ranks: make([]uint32, words)}
	for i, run := range runs[:len(runs)-1] {
		for k := range uint64(runs[i+1].row - run.row) {
			bit := run.id + k - first
			r.words[bit/64] |= 1 << (bit % 64)
		}
	}
	for w := 1; w < len(r.words); w++ {
		r.ranks[w] = r.ranks[w-1] + uint32(bits.OnesCount64(r.words[w-1]))
	}
	return r
}

// ascending reports whether the ids of runs ascend with the rows.
func ascending(runs []idRun) bool {
	for i := 1; i < len(runs); i++ {
		if a, b := runs[i-1], runs[i]; b.row <= a.row || b.id < a.id || b.id-a.id < uint64(b.row-a.row) {
			return false
		}
	}
	return true
}

// id is the RowID of a row.
func (r *rowIDs) id(row int) uint64 {
	var one [1]int64
	return uint64(r.append(one[:0], row, row+1)[0])
}

// append appends the ids of the rows [from, to).
func (r *rowIDs) append(dst []int64, from, to int) []int64 {
	if end := min(to, int(r.runs[0].row)); from < end {
		w := sort.Search(len(r.ranks), func(w int) bool { return int(r.ranks[w]) > from }) - 1
		for row := int(r.ranks[w]); row < end; w++ {
			for word := r.words[w]; word != 0 && row < end; word, row = word&(word-1), row+1 {
				if row >= from {
					dst = append(dst, int64(r.first)+int64(64*w+bits.TrailingZeros64(word)))
				}
			}
		}
		from = end
	}
	i := sort.Search(len(r.runs), func(i int) bool { return int(r.runs[i].row) > from }) - 1
	for row := from; row < to; row++ {
		for i+1 < len(r.runs) && int(r.runs[i+1].row) <= row {
			i++
		}
		dst = append(dst, int64(r.runs[i].id)+int64(row)-int64(r.runs[i].row))
	}
	return dst
}

// row finds, among so many rows, the one with an id that is not below the first.
func (r *rowIDs) row(id uint64, rows int) (row int, ok bool) {
	if id < r.runs[0].id {
		w, bit := (id-r.first)/64, (id-r.first)%64
		return int(r.ranks[w]) + bits.OnesCount64(r.words[w]&(1<<bit-1)), r.words[w]>>bit&1 != 0
	}
	i := sort.Search(len(r.runs), func(i int) bool { return r.runs[i].id > id }) - 1
	if i+1 < len(r.runs) {
		rows = int(r.runs[i+1].row)
	}
	at := uint64(r.runs[i].row) + id - r.runs[i].id
	return int(at), at < uint64(rows)
}

// asRuns returns the ids as manifest records store them. A nil r has no runs.
func (r *rowIDs) asRuns() (runs []idRun) {
	if r == nil {
		return nil
	}
	for row, id := range r.append(nil, 0, int(r.runs[0].row)) {
		runs = appendID(runs, uint32(row), uint64(id))
	}
	return append(runs, r.runs...)
}

// appendID adds a row to runs that end before it.
func appendID(runs []idRun, row uint32, id uint64) []idRun {
	if n := len(runs); n > 0 && runs[n-1].id+uint64(row-runs[n-1].row) == id {
		return runs
	}
	return append(runs, idRun{row, id})
}
