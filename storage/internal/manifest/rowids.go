package manifest

import (
	"math/bits"
	"sort"
)

// IDRun is a run of rows with consecutive RowIDs. It ends where the next run starts.
type IDRun struct {
	Row uint32 // first row of the run
	ID  uint64 // RowID of that row
}

// RowIDs maps the rows of a segment with holes to their RowIDs. It is immutable.
// It holds whichever is smaller: runs, or a bitmap of the ids. After a DELETE of
// every other row, runs alone would take 16 bytes per row.
type RowIDs struct {
	// runs are all runs, or only the last one if the bitmap holds the rows before it.
	runs []IDRun

	first uint64   // the id of bit 0
	words []uint64 // the bitmap
	ranks []uint32 // the number of rows before each word
}

// NewRowIDs builds the mapping from runs, which must start at row 0 and ascend.
func NewRowIDs(runs []IDRun) *RowIDs {
	first, last := runs[0].ID, runs[len(runs)-1]
	words := (last.ID-first)/64 + 1
	if words >= uint64(len(runs)) { // A bitmap would be no smaller.
		return &RowIDs{runs: runs}
	}
	r := &RowIDs{runs: []IDRun{last}, first: first, words: make([]uint64, words), ranks: make([]uint32, words)}
	for i, run := range runs[:len(runs)-1] {
		for k := range uint64(runs[i+1].Row - run.Row) {
			bit := run.ID + k - first
			r.words[bit/64] |= 1 << (bit % 64)
		}
	}
	for w := 1; w < len(r.words); w++ {
		r.ranks[w] = r.ranks[w-1] + uint32(bits.OnesCount64(r.words[w-1]))
	}
	return r
}

// ascending reports whether the ids of runs ascend with the rows.
func ascending(runs []IDRun) bool {
	for i := 1; i < len(runs); i++ {
		if a, b := runs[i-1], runs[i]; b.Row <= a.Row || b.ID < a.ID || b.ID-a.ID < uint64(b.Row-a.Row) {
			return false
		}
	}
	return true
}

// id is the RowID of a row.
func (r *RowIDs) id(row int) uint64 {
	var one [1]int64
	return uint64(r.append(one[:0], row, row+1)[0])
}

// append appends the ids of the rows [from, to).
func (r *RowIDs) append(dst []int64, from, to int) []int64 {
	if end := min(to, int(r.runs[0].Row)); from < end {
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
	i := sort.Search(len(r.runs), func(i int) bool { return int(r.runs[i].Row) > from }) - 1
	for row := from; row < to; row++ {
		for i+1 < len(r.runs) && int(r.runs[i+1].Row) <= row {
			i++
		}
		dst = append(dst, int64(r.runs[i].ID)+int64(row)-int64(r.runs[i].Row))
	}
	return dst
}

// row returns the position of an id in a segment with the given number of rows. The id must not be below the first.
func (r *RowIDs) row(id uint64, rows int) (row int, ok bool) {
	if id < r.runs[0].ID { // The bitmap has the id. Its position is the number of ids before it.
		w, bit := (id-r.first)/64, (id-r.first)%64
		return int(r.ranks[w]) + bits.OnesCount64(r.words[w]&(1<<bit-1)), r.words[w]>>bit&1 != 0
	}
	i := sort.Search(len(r.runs), func(i int) bool { return r.runs[i].ID > id }) - 1
	if i+1 < len(r.runs) {
		rows = int(r.runs[i+1].Row) // An id that would lie beyond the end of its run is in a gap.
	}
	at := uint64(r.runs[i].Row) + id - r.runs[i].ID
	return int(at), at < uint64(rows)
}

// Runs returns the RowIDs in the form that records store. A nil r has no runs.
func (r *RowIDs) Runs() (runs []IDRun) {
	if r == nil {
		return nil
	}
	for row, id := range r.append(nil, 0, int(r.runs[0].Row)) {
		runs = AppendID(runs, uint32(row), uint64(id))
	}
	return append(runs, r.runs...)
}

// AppendID adds a row to runs. The row must follow all rows of the runs.
func AppendID(runs []IDRun, row uint32, id uint64) []IDRun {
	if n := len(runs); n > 0 && runs[n-1].ID+uint64(row-runs[n-1].Row) == id {
		return runs
	}
	return append(runs, IDRun{row, id})
}
