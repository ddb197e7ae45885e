package scan

import (
	"slices"

	"skein/internal/base/simd"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
)

// This file finds the changes of a sorted run, whose commits are ranges of ids that are scattered over its members.

// The id map finds the inserts of a run if they are fewer than 1/searchedShare of its rows. Otherwise the scan reads the ids
// of each block that may have one. Either way, its cost per insert does not grow with the run.
const searchedShare = 256

// planRunInserts adds units for the inserts among the members of one run.
func (s *scan) planRunInserts(r *chunks.Reader, members []*manifest.Entry) error {
	stored := uint64(manifest.StoredRows(members))
	span, inserts, ids := idRange{first: allIDs.end}, uint64(0), []uint64(nil)
	for first, end := range s.changes(false).InsertedIDs(members[0].Run()) {
		span, inserts = idRange{min(span.first, first), end}, inserts+end-first
		for id := first; id < end && inserts <= stored/searchedShare; id++ {
			ids = append(ids, id)
		}
	}
	if inserts == uint64(len(ids)) {
		units, err := unitsOfRows(r, members, ids)
		for _, u := range units {
			u.inserted, s.units = span, append(s.units, u)
		}
		return err
	}
	for _, seg := range members {
		if span.excludes(seg) {
			continue
		}
		skip, err := span.skipOthers(r, seg, nil)
		if err != nil {
			return err
		}
		u := newScanUnit(seg, 0, seg.Meta.Rows, skip)
		u.inserted, u.sparse = span, u.sparse || inserts*sparseShare < stored
		s.units = append(s.units, u)
	}
	return nil
}

// eachChange is manifest.Changes.Each for the rows [from, to) of the current unit, which may be of a member.
func (s *Scanner) eachChange(r *chunks.Reader, from, to int, visit func(first, end int, micros int64)) (err error) {
	u, seg, changes := s.unit, s.unit.segment, s.scan.changes(s.unit.deletes)
	changes.Packed = len(u.scan.columns) == 0 && (seg.Member == nil || changes.FollowInserts(seg))
	switch {
	case seg.Member == nil:
		changes.Each(seg, from, to, visit)
		return nil
	case u.deletes && changes.FollowInserts(seg):
		changes.Each(seg.OnlyDeletes(), from, to, visit)
		return nil
	}
	s.compared, err = seg.ReadIDs(r, s.compared[:0], from, to)
	if err != nil {
		return err
	}
	check := func(first, end int, _ int64) {
		for row := first; row < end; row++ {
			if micros, ok := changes.OfMember(seg, row, uint64(s.compared[row-from])); ok {
				visit(row, row+1, micros)
			}
		}
	}
	if u.deletes {
		changes.Each(seg.OnlyDeletes(), from, to, check)
		return nil
	}
	s.matches = slices.Grow(s.matches[:0], to-from)[:to-from]
	for _, at := range s.matches[:simd.SelectRange(s.matches, s.compared, nil, int64(u.inserted.first), int64(u.inserted.end-1))] {
		check(from+int(at), from+int(at)+1, 0)
	}
	return nil
}
