package scan

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
)

// This file applies ScanOptions.FirstRow and EndRow. In a plain segment those ids are a range of rows. In a member of a sorted
// run they are scattered, so the scan compares the stored ids.

// idRange is the row ids in [first, end).
type idRange struct{ first, end uint64 }

var allIDs = idRange{0, math.MaxUint64}

func (o *ScanOptions) idRange() idRange { return idRange{o.FirstRow, cmp.Or(o.EndRow, allIDs.end)} }

// idsOf returns the least range that has the ids of a segment.
func idsOf(seg *manifest.Entry) idRange {
	if m := seg.Member; m != nil {
		return idRange{m.MinID, m.MaxID + 1}
	}
	return idRange{seg.FirstRow, seg.LastRow() + 1}
}

func (r idRange) intersect(o idRange) idRange {
	return idRange{max(r.first, o.first), min(r.end, o.end)}
}

func (r idRange) overlaps(o idRange) bool { return max(r.first, o.first) < min(r.end, o.end) }

func (r idRange) covers(o idRange) bool { return r.intersect(o) == o }

func (r idRange) excludes(seg *manifest.Entry) bool { return r != allIDs && !r.overlaps(idsOf(seg)) }

// rowsIn bounds the rows of a segment that are in the range.
func (r idRange) rowsIn(seg *manifest.Entry) (from, to int) {
	switch {
	case r.excludes(seg):
		return 0, 0
	case r == allIDs || seg.Member != nil:
		return 0, seg.Meta.Rows
	}
	return seg.RowsBelow(r.first), seg.RowsBelow(r.end)
}

// skipOthers marks the blocks of a segment that have no id in the range. skip may be nil.
func (r idRange) skipOthers(reader *chunks.Reader, seg *manifest.Entry, skip []bool) ([]bool, error) {
	zones, err := seg.ReadIDZones(reader)
	if err != nil {
		return nil, err
	}
	if skip == nil {
		skip = make([]bool, len(zones))
	}
	for b, z := range zones {
		skip[b] = skip[b] || !r.overlaps(idRange{z.Min, z.Max + 1})
	}
	return skip, nil
}

// trim leaves only the blocks and rows that may be in the scan's range of ids.
func (s *scan) trim(r *chunks.Reader) (err error) {
	if s.ids == allIDs {
		return nil
	}
	kept := s.units[:0]
	for _, u := range s.units {
		from, to := s.ids.rowsIn(u.segment)
		if from, to = max(from, u.from), min(to, u.to); from >= to {
			continue
		}
		if s.comparesIDs(u.segment) {
			u.skip, err = s.ids.skipOthers(r, u.segment, u.skip)
			if err != nil {
				return err
			}
		}
		trimmed := newScanUnit(u.segment, from, to, u.skip)
		trimmed.found, trimmed.whole, kept = u.found, u.whole, append(kept, trimmed)
	}
	s.units = kept
	return nil
}

// comparesIDs reports whether only the stored ids tell which rows of a segment are in the scan's range.
func (s *scan) comparesIDs(seg *manifest.Entry) bool {
	return seg.Member != nil && !s.ids.covers(idsOf(seg))
}

// visibleInRange is manifest.Selector.ReadVisible for the rows in the scan's range of ids.
func (s *Scanner) visibleInRange(u *scanUnit, from, to int) (bitmap []uint64, n int, err error) {
	sc := u.scan
	bitmap, n, err = s.rows.ReadVisible(sc.reader, u.segment, sc.ts, from, to)
	if err != nil || n == 0 || !sc.comparesIDs(u.segment) {
		return bitmap, n, err
	}
	s.compared, err = u.segment.ReadIDs(sc.reader, s.compared[:0], from, to)
	if err != nil {
		return nil, 0, err
	}
	s.inRange, n = s.inRange[:0], 0
	for ids := range slices.Chunk(s.compared, 64) {
		word := sc.ids.bitmap(ids)
		if bitmap != nil {
			word &= bitmap[len(s.inRange)]
		}
		s.inRange, n = append(s.inRange, word), n+bits.OnesCount64(word)
	}
	if n == to-from {
		return nil, n, nil
	}
	return s.inRange, n, nil
}

// bitmap marks those of up to 64 ids that are in the range, which is not empty.
func (r idRange) bitmap(ids []int64) (word uint64) {
	for i, id := range ids {
		_, inside := bits.Sub64(uint64(id)-r.first, r.end-r.first, 0)
		word |= inside << (i & 63)
	}
	return word
}
