package scan

import (
	"slices"

	"skein/storage/internal/chunks"
	"skein/storage/internal/idlist"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// This file loads the zone maps of a segment's blocks where its summary does not decide.

// metaForFilters returns the metadata by which filters skip the blocks of a segment.
func metaForFilters(r *chunks.Reader, seg *manifest.Entry, filters []segment.Filter) (*segment.Meta, error) {
	for i := range filters {
		if !filters[i].HoldsFor(r.Table(), seg.Meta) {
			meta, err := r.Detailed(seg.ID, seg.Meta)
			if err != nil {
				return nil, err
			}
			return r.WithPathZones(seg.ID, meta, func(column int) bool { return segment.Mentions(filters, column) })
		}
	}
	return seg.Meta, nil
}

// unitMeta is the metadata by which a scanner tests the blocks of one unit.
type unitMeta struct {
	*segment.Meta
	unit *scanUnit
	ids  []idlist.Zone // by block, if the scan ranks by row ids
}

func (u *scanUnit) summary() unitMeta { return unitMeta{Meta: u.segment.Meta, unit: u} }

// idBounds bounds the row ids of a block, or of segment.AllBlocks.
func (m unitMeta) idBounds(block int) (least, most uint64) {
	if block == segment.AllBlocks {
		all := idsOf(m.unit.segment)
		return all.first, all.end - 1
	}
	return m.ids[block].Min, m.ids[block].Max
}

// testsColumn reports whether a hint needs the zone maps of a column of the table.
func (s *Scanner) testsColumn(ordinal int) bool {
	return slices.Contains(s.tested, ordinal) || slices.ContainsFunc(s.queue.order, func(k rankKey) bool { return k.Column == ordinal })
}

// loadMeta sets s.meta for s.unit.
func (s *Scanner) loadMeta() error {
	u := s.unit
	if s.meta.unit == u {
		return nil
	}
	meta, err := s.metaForTests(u)
	if err != nil {
		return err
	}
	var ids []idlist.Zone
	if slices.ContainsFunc(s.queue.order, func(k rankKey) bool { return k.Column == ByRowID }) {
		if ids, err = u.segment.ReadIDZones(u.scan.reader); err != nil {
			return err
		}
	}
	s.meta = unitMeta{meta, u, ids}
	return nil
}

// metaForTests returns the metadata by which the hints skip the blocks of a unit.
func (s *Scanner) metaForTests(u *scanUnit) (_ *segment.Meta, err error) {
	meta := u.segment.Meta
	testsBlocks := len(s.tests) > 0 || s.queue.order != nil || u.scan.keys != nil
	// What a summary says of one block holds for all.
	if testsBlocks && meta.Partial() && !s.failsTest(meta, 0) {
		if meta, err = u.scan.reader.Detailed(u.segment.ID, meta); err != nil {
			return nil, err
		}
	}
	return u.scan.reader.WithPathZones(u.segment.ID, meta, s.testsColumn)
}
