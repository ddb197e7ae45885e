package manifest

import (
	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/internal/base/threshold"
	"skein/internal/types/rowid"
	"skein/storage/internal/segment"
)

// denseSpan bounds the range of ids of a segment that LocateDense visits.
const denseSpan = 16 * segment.MaxRows

// LocateDense is Locate for the segments and sorted runs in which a set has many rows. It returns how many ids within
// these were not found, and the rest of the set. That may be the set itself.
func LocateDense(r IDReader, segments []*Entry, set *rowid.Set,
	visit func(segment int, rows Rows)) (missing int, rest *rowid.Set, _ error) {
	least := threshold.DenseDeleteRows.Int()
	if set.GetCardinality() < uint64(least) {
		return 0, set, nil
	}
	var covered rowid.Set
	low, high := set.Minimum(), set.Maximum()
	for from, to := range Groups(segments) {
		group := segments[from:to]
		if group[0].FirstRow > high || StoredRows(group) < least {
			continue
		}
		first, last := group[0].FirstRow, group[0].LastRow()
		if last < low || group[0].Member == nil && last-first >= denseSpan {
			continue
		}
		n := int(set.Rank(last))
		if first > 0 {
			n -= int(set.Rank(first - 1))
		}
		if n < least {
			continue
		}
		found, err := rowsOfSet(r, group, set, n)
		if err != nil {
			return 0, nil, err
		}
		for i, rows := range found {
			if count := rows.Count(); count > 0 {
				n -= count
				visit(from+i, rows)
			}
		}
		covered.AddRange(first, last+1)
		missing += n
	}
	if covered.IsEmpty() {
		return 0, set, nil
	}
	return missing, roaring64.AndNot(set, &covered), nil
}

// rowsPerSearchedID is how many stored ids are tested against a bitmap in the time in which a runSearch places one.
const rowsPerSearchedID = 32

// rowsOfSet returns the rows in each entry of a Group whose ids are in a set, which has n ids in the group's range.
func rowsOfSet(r IDReader, group []*Entry, set *rowid.Set, n int) (found []Rows, err error) {
	first, end, stored := group[0].FirstRow, group[0].LastRow()+1, StoredRows(group)
	if group[0].Member != nil && (n*rowsPerSearchedID < stored || end-first > maxIDsPerRow*uint64(stored)) {
		return searchSet(r, group, set)
	}
	offsets := Rows(rowid.Window(set, first, int(end-first)))
	if s := group[0]; s.RowIDs != nil {
		return []Rows{s.positions(offsets)}, nil
	} else if s.Member == nil {
		return []Rows{offsets}, nil
	}
	for i := 0; i < len(group) && err == nil; i++ {
		rows := make(Rows, (group[i].Meta.Rows+63)/64)
		found, err = append(found, rows), group[i].eachFrame(r, set.Minimum(), set.Maximum()+1, func(row int, ids []int64) {
			for k, id := range ids {
				offset := uint64(id) - first
				rows[(row+k)>>6] |= offsets[offset>>6] >> (offset & 63) & 1 << ((row + k) & 63)
			}
		})
	}
	return found, err
}

// searchSet is rowsOfSet for a set that has few of the ids of a sorted run.
func searchSet(r IDReader, members []*Entry, set *rowid.Set) ([]Rows, error) {
	var within rowid.Set
	within.AddRange(members[0].FirstRow, members[0].LastRow()+1)
	found := make([]Rows, len(members))
	for ids := range rowid.Chunks(roaring64.And(&within, set), 2*segment.MaxRows) {
		places, err := Places(r, members, ids)
		if err != nil {
			return nil, err
		}
		for _, p := range places {
			if p.Segment >= 0 {
				found[p.Segment].Add(int(p.Row))
			}
		}
	}
	return found, nil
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
