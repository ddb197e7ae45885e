package scan

import (
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
)

// This file plans the inserts of a sorted run, whose commits are ranges of ids that are scattered over its members.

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
		s.units = append(s.units, units...)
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
		u.sparse, s.units = u.sparse || inserts*sparseShare < stored, append(s.units, u)
	}
	return nil
}
