package scan

import (
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/base/simd"
)

// idColumn is the row ids of a scanner's current batch.
type idColumn struct {
	late   bool // see ReadIDsLate
	values []int64
	// The rows whose ids are still to be read. unit is nil if there are none.
	unit     *scanUnit
	from, to int
	kept     []uint64 // if not nil, the batch has only these rows
}

// ReadIDsLate is ReuseMemory, and makes Next read no row ids, which a sorted run has on disk. The caller gets them with ReadIDs.
func (s *Scanner) ReadIDsLate() { s.reuse, s.ids.late = true, true }

// ReadIDs is Read for all row ids of the current batch.
func (s *Scanner) ReadIDs() error {
	if c := &s.ids; c.unit != nil && s.failed == nil {
		_, s.failed = c.unit.segment.ReadIDs(c.unit.scan.reader, c.values[:0], c.from, c.to)
		if c.kept != nil {
			simd.Compress(columnar.Bytes(c.values), columnar.Bytes(c.values), 8, c.kept)
		}
		c.unit = nil
	}
	return s.failed
}

// appendIDs adds the column of ids to the batch of some rows.
func (s *Scanner) appendIDs(b *columnar.Batch, u *scanUnit, w blockRows) error {
	c, rows := &s.ids, w.to-w.from
	if !s.reuse {
		c.values = nil
	}
	c.values, c.unit, c.from, c.to, c.kept = slices.Grow(c.values[:0], rows)[:rows], u, w.from, w.to, nil
	if gapless := b.Len < rows; gapless {
		c.kept = w.bitmap
	}
	b.Cols = append(b.Cols, &columnar.Vector{Type: catalog.BigInt, Len: b.Len, Data: columnar.Bytes(c.values[:b.Len])})
	if c.late {
		return nil
	}
	return s.ReadIDs()
}
