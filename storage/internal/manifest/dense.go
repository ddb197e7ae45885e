package manifest

import (
	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/internal/base/threshold"
	"skein/internal/rowid"
	"skein/storage/internal/segment"
)

// denseSpan bounds the range of ids of a segment that LocateDense visits.
const denseSpan = 16 * segment.MaxRows

// LocateDense is Locate for the segments in which a set has many rows. It returns how many ids within these
// segments were not found, and the rest of the set. That may be the set itself.
func LocateDense(segments []*Entry, set *rowid.Set, visit func(segment int, rows Rows)) (missing int, rest *rowid.Set) {
	least := threshold.DenseDeleteRows.Int()
	if set.GetCardinality() < uint64(least) {
		return 0, set
	}
	var covered rowid.Set
	low, high := set.Minimum(), set.Maximum()
	for i, s := range segments {
		if s.Meta.Rows < least || s.FirstRow > high {
			continue
		}
		first, last := s.FirstRow, s.LastRow()
		if last < low || last-first >= denseSpan {
			continue
		}
		n := int(set.Rank(last))
		if first > 0 {
			n -= int(set.Rank(first - 1))
		}
		if n < least {
			continue
		}
		rows := Rows(rowid.Window(set, first, int(last-first+1)))
		if s.RowIDs != nil {
			rows = s.positions(rows)
		}
		covered.AddRange(first, last+1)
		missing += n - rows.Count()
		visit(i, rows)
	}
	if covered.IsEmpty() {
		return 0, set
	}
	return missing, roaring64.AndNot(set, &covered)
}

// positions converts offsets from FirstRow to positions in the segment.
func (s *Entry) positions(offsets Rows) Rows {
	rows := make(Rows, (s.Meta.Rows+63)/64)
	for offset := range offsets.All() {
		if row, ok := s.RowIDs.row(s.FirstRow+uint64(offset), s.Meta.Rows); ok {
			rows[row>>6] |= 1 << (row & 63)
		}
	}
	return rows
}
