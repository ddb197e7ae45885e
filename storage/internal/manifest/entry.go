package manifest

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"

	"skein/storage/internal/segment"
)

// CommitRun is a run of rows with one commit timestamp. It ends where the next run
// starts.
type CommitRun struct {
	Row uint32 // first row of the run
	TS  uint64 // commit timestamp
}

// Entry is a committed segment. It is immutable once readers can see it.
type Entry struct {
	ID       uint64        // the segment's id within the tablet
	Meta     *segment.Meta // nil in the result of DecodeEntry
	FirstRow uint64        // RowID of the first row, or the least of a member's run
	RowIDs   *RowIDs       // nil if the RowIDs are consecutive
	Commits  []CommitRun   // commit timestamps; the first run starts at row 0; nil for a member
	MinTS    uint64        // earliest commit timestamp, or that of a member's run
	MaxTS    uint64        // latest commit timestamp, or that of a member's run
	Dropped  uint64        // timestamp at which all remaining rows were deleted, or 0
	Deletes  *DeleteBitmap // nil if no row is deleted
	Order    *Order        // nil if the rows are in no known order
	Member   *Member       // nil unless the segment belongs to a sorted run
}

// NewEntry returns an entry with consecutive RowIDs and no deleted rows.
func NewEntry(id uint64, meta *segment.Meta, firstRow uint64, runs []CommitRun) *Entry {
	s := &Entry{ID: id, Meta: meta, FirstRow: firstRow, Commits: runs, MinTS: math.MaxUint64}
	for _, r := range runs {
		s.MinTS, s.MaxTS = min(s.MinTS, r.TS), max(s.MaxTS, r.TS)
	}
	return s
}

// RowID returns the RowID of the row at a position.
func (s *Entry) RowID(row int) uint64 {
	if m := s.Member; m != nil {
		return uint64(m.loaded[row-m.loadedFrom])
	}
	if s.RowIDs == nil {
		return s.FirstRow + uint64(row)
	}
	return s.RowIDs.id(row)
}

// LastRow returns the RowID of the last row, or the greatest of a member's run.
func (s *Entry) LastRow() uint64 {
	if s.Member != nil {
		return s.Member.Run.Last
	}
	return s.RowID(s.Meta.Rows - 1)
}

// RowsBelow returns the number of rows whose RowIDs are below one.
func (s *Entry) RowsBelow(id uint64) int {
	s.mustAscend()
	return sort.Search(s.Meta.Rows, func(row int) bool { return s.RowID(row) >= id })
}

// mustAscend guards the methods that would name the wrong rows of a member.
func (s *Entry) mustAscend() {
	if s.Member != nil {
		panic("manifest: the row ids in a sorted run do not ascend")
	}
}

// Row returns the position in the segment of the row with a RowID.
func (s *Entry) Row(id uint64) (row int, ok bool) {
	s.mustAscend()
	if id < s.FirstRow {
		return 0, false
	}
	if s.RowIDs == nil {
		return int(id - s.FirstRow), id-s.FirstRow < uint64(s.Meta.Rows)
	}
	return s.RowIDs.row(id, s.Meta.Rows)
}

// AppendRows appends the positions of the rows that have the ids. The ids must lie between
// FirstRow and LastRow. It skips those that compaction has dropped.
func (s *Entry) AppendRows(dst []uint32, ids []uint64) []uint32 {
	s.mustAscend()
	if s.RowIDs != nil {
		for _, id := range ids {
			if row, ok := s.RowIDs.row(id, s.Meta.Rows); ok {
				dst = append(dst, uint32(row))
			}
		}
		return dst
	}
	dst = slices.Grow(dst, len(ids))
	rows, first := dst[len(dst):][:len(ids)], s.FirstRow
	for i, id := range ids {
		rows[i] = uint32(id - first)
	}
	return dst[:len(dst)+len(ids)]
}

// AppendLeading appends the positions of ids in any order, up to the first that the segment lacks.
func (s *Entry) AppendLeading(dst []int32, ids []uint64) []int32 {
	s.mustAscend()
	dst = slices.Grow(dst, len(ids))
	out, n := dst[len(dst):][:len(ids)], 0
	if first, rows := s.FirstRow, uint64(s.Meta.Rows); s.RowIDs == nil {
		for ; n < len(ids) && ids[n]-first < rows; n++ {
			out[n] = int32(ids[n] - first)
		}
		return dst[:len(dst)+n]
	}
	for ; n < len(ids) && ids[n] >= s.FirstRow; n++ {
		row, ok := s.RowIDs.row(ids[n], s.Meta.Rows)
		if !ok {
			break
		}
		out[n] = int32(row)
	}
	return dst[:len(dst)+n]
}

// LiveRows returns the number of rows that are not deleted at any timestamp.
func (s *Entry) LiveRows() int {
	switch {
	case s.Dropped != 0:
		return 0
	case s.Deletes != nil:
		return s.Meta.Rows - s.Deletes.Count
	}
	return s.Meta.Rows
}

// AppendRowIDs appends the RowIDs of the rows [from, to).
func (s *Entry) AppendRowIDs(dst []int64, from, to int) []int64 {
	if m := s.Member; m != nil {
		return append(dst, slices.Clip(m.loaded)[from-m.loadedFrom:to-m.loadedFrom]...)
	}
	if s.RowIDs == nil {
		for row := from; row < to; row++ {
			dst = append(dst, int64(s.FirstRow)+int64(row))
		}
		return dst
	}
	return s.RowIDs.append(dst, from, to)
}

// Validate checks that the entry's runs are in order and that its RowIDs lie in
// [next, end).
func (s *Entry) Validate(next, end uint64) error {
	rows := uint32(s.Meta.Rows)
	for i, r := range s.Commits {
		if r.Row >= rows || r.TS == 0 || (i > 0 && r.Row <= s.Commits[i-1].Row) {
			return fmt.Errorf("row times are out of order at row %d", r.Row)
		}
	}
	for _, r := range s.RowIDs.Runs() {
		if r.Row >= rows {
			return fmt.Errorf("row ids are out of order at row %d", r.Row)
		}
	}
	if _, stored := s.Meta.RowIDs(); stored != (s.Member != nil) {
		return errors.New("the segment and its record disagree on whether it is in a sorted run")
	}
	if s.FirstRow < next || s.LastRow() >= end {
		return fmt.Errorf("row ids %d to %d lie outside %d to %d", s.FirstRow, s.LastRow(), next, end)
	}
	return nil
}

// Find returns the entry with a Key, or nil.
func Find(manifest []*Entry, key uint64) *Entry {
	i := sort.Search(len(manifest), func(i int) bool { return manifest[i].Key() >= key })
	if i < len(manifest) && manifest[i].Key() == key {
		return manifest[i]
	}
	return nil
}
