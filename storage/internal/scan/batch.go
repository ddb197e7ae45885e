package scan

import (
	"skein/columnar"
	"skein/storage/internal/chunks"
	"skein/storage/internal/encoding"
	"skein/storage/internal/segment"
)

// This file makes the batch of a block that a scanner has claimed.

// ReuseMemory makes the scanner's batches valid only until its next call of Next.
func (s *Scanner) ReuseMemory() { s.reuse = true }

// ReadLate is ReuseMemory, and makes Next read no values. The caller gets those that it needs with Read.
func (s *Scanner) ReadLate() { s.reuse, s.late = true, true }

// Read reads the ascending rows sel, or all if sel is nil, of a column of the current batch. The column is a position in
// ScanOptions.Columns. Rows that were filled keep their values, but any field of the column's vector may change.
// After an error the batch must not be used, and Next returns the same error.
func (s *Scanner) Read(column int, sel []int32) error {
	if s.unfilled && s.failed == nil {
		if s.unit != nil && (sel == nil || len(sel) > 0) {
			s.queue.ahead.need(s.unit, column)
		}
		s.failed = s.cursors[column].Fill(sel)
	}
	return s.failed
}

// FillLate is ReuseMemory. Fill cannot report a failed read, so Next reads all columns. ReadLate saves that work.
func (s *Scanner) FillLate() { s.ReuseMemory() }

// Fill is Read for a scanner with FillLate, whose reads have already succeeded.
func (s *Scanner) Fill(column int, sel []int32) { _ = s.Read(column, sel) }

// OnlyLengths lets all scanners of the scan return any bytes in the strings of a column, if their lengths and NULLs are
// right. The column is a position in ScanOptions.Columns. It is called before the first Next.
func (s *Scanner) OnlyLengths(column int) {
	if s.queue.columns != nil { // Otherwise the scan reads only single rows.
		s.queue.columns[column].LengthsOnly = true
	}
}

// fillAll fills all columns.
func (s *Scanner) fillAll(sel []int32) error {
	for i := range s.cursors {
		if err := s.Read(i, sel); err != nil {
			return err
		}
		if !s.reuse {
			s.vectors[i] = s.cursors[i].Detach()
		}
	}
	s.unfilled = false
	return nil
}

// show returns the rows [from, to) of a unit's columns, with room for one more. They are not filled yet.
func (s *Scanner) show(u *scanUnit, from, to int) ([]*columnar.Vector, error) {
	sources, err := s.sourcesOf(u)
	if err != nil {
		return nil, err
	}
	if s.cursors == nil {
		s.cursors = u.scan.reader.NewCursors(u.scan.columns)
	}
	if s.vectors == nil || !s.reuse {
		s.vectors = make([]*columnar.Vector, len(sources), len(sources)+1)
	}
	for i := range sources {
		s.vectors[i] = s.cursors[i].Move(&sources[i], from, to)
	}
	s.unfilled = true
	return s.vectors, nil
}

// A block is compacted to its visible rows if at least 1/gaplessShare of them are visible.
const gaplessShare = 8

// closeGaps replaces the vectors of the cursors by their visible rows, if all columns allow it.
// Operators are much faster without a selection.
func (s *Scanner) closeGaps() bool {
	for i := range s.cursors {
		if !s.late && s.Read(i, nil) != nil { // Only a column that was read shows its encoding.
			return false // The caller's Read repeats the error.
		}
		if !s.cursors[i].CanCloseGaps() {
			return false
		}
	}
	for i := range s.cursors {
		s.vectors[i] = s.cursors[i].CloseGaps(&s.visible)
	}
	return true
}

func (s *Scanner) dropBuffers() { s.cursors, s.vectors, s.unfilled = nil, nil, false }

// pointRows is the most rows of a unit that are decoded in place, as in a point read. That costs less than one block.
const pointRows = 16

func (u *scanUnit) needsSources() bool { return !u.sparse || u.to-u.from > pointRows }

// batch returns the rows [from, to) of a unit, nil when none is visible.
func (s *Scanner) batch(u *scanUnit, from, to int) (*columnar.Batch, error) {
	s.ids.unit = nil
	wanted, err := s.wanted(u, from, to)
	if err != nil || wanted.n == 0 {
		return nil, err
	}
	if wanted.sought && wanted.n <= pickedRows && u.standIn == nil {
		u.scan.reader.PrefetchRows(u.segment.ID, u.segment.Meta, u.scan.columns, chunks.Rows{From: from, To: to})
		u.scan.reader.CountScanned(u.segment.Meta, u.scan.columns, wanted.n)
		return s.pick(u, wanted)
	}
	from, to, visible, n := wanted.from, wanted.to, wanted.bitmap, wanted.n
	if !s.reuse {
		s.visible = encoding.Subset{}
	}
	b := &columnar.Batch{Len: to - from}
	if u.standIn == nil && !u.counted {
		u.scan.reader.CountScanned(u.segment.Meta, u.scan.columns, b.Len)
	}
	s.visible.Reset(visible, n, b.Len)
	b.Cols, err = s.columnsOf(u, from, to)
	if err != nil {
		return nil, err
	}
	mostlyVisible := visible != nil && n*gaplessShare >= b.Len
	gapless := mostlyVisible && s.unfilled && s.reuse && s.closeGaps()
	if gapless {
		b.Len = n
	} else if visible != nil {
		b.Sel = s.visible.Rows()
	}
	if s.unfilled && !s.late {
		if err := s.fillAll(b.Sel); err != nil {
			return nil, err
		}
	}
	if s.scan.rowIDs {
		if err := s.appendIDs(b, u, wanted); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// columnsOf returns the rows [from, to) of a unit, with room for one more column. It sets unfilled.
func (s *Scanner) columnsOf(u *scanUnit, from, to int) ([]*columnar.Vector, error) {
	switch s.unfilled = false; {
	case u.row != nil:
		return u.row, nil
	case u.standIn != nil:
		return append(make([]*columnar.Vector, 0, 2), u.standIn.Slice(from, to)), nil
	}
	if s.queue.ahead.enter(s, u); u.needsSources() {
		return s.show(u, from, to)
	}
	database := s.scan.db.NewReader()
	defer database.Close()
	return s.scan.rowsOf(s.scan.reader.Through(database.Read), u, from, to)
}

// rowsOf decodes the rows [from, to) of a unit, with room for one more column.
func (s *scan) rowsOf(r *chunks.Reader, u *scanUnit, from, to int) ([]*columnar.Vector, error) {
	columns := make([]*columnar.Vector, len(s.columns), len(s.columns)+1)
	for i, c := range s.columns {
		var err error
		columns[i], err = r.ColumnRange(u.segment.ID, u.segment.Meta, c, from, to)
		if err != nil {
			return nil, err
		}
	}
	return columns, nil
}

// sourcesOf returns the columns of a unit's segment. They keep what they load until the unit is released.
func (s *Scanner) sourcesOf(u *scanUnit) ([]chunks.Source, error) {
	for {
		if sources := u.sources.Load(); sources != nil {
			return *sources, nil
		}
		sc, sources, extent := u.scan, make([]chunks.Source, len(u.scan.columns)), s.extentOf(u)
		for i, c := range sc.columns {
			if err := sources[i].Open(sc.reader, u.segment.ID, u.segment.Meta, c, &s.queue.columns[i], extent, sc.snap); err != nil {
				return nil, err
			}
		}
		if u.sources.CompareAndSwap(nil, &sources) {
			return sources, nil
		}
	}
}

func (s *Scanner) extentOf(u *scanUnit) chunks.Extent {
	skipsBlocks := s.queue.bound != nil || len(s.tests) > 0
	switch {
	case u.sparse:
		return chunks.FewBlocks
	case s.late || skipsBlocks:
		return chunks.SomeBlocks
	}
	return chunks.MostBlocks
}

// prefetch loads the columns that the scan will probably read whole. The reader of the first block gets any error again.
func (s *Scanner) prefetch(u *scanUnit) {
	sources, _ := s.sourcesOf(u)
	for i := range sources {
		sources[i].Prefetch()
	}
}

// release frees what the sources of a unit hold.
func (u *scanUnit) release() {
	if sources := u.sources.Swap(nil); sources != nil {
		for i := range *sources {
			(*sources)[i].Close()
		}
	}
}

// cachedSize is about how many bytes the blocks of the scan take in the cache.
func (s *scan) cachedSize() (n int64) {
	for _, u := range s.units {
		if !u.needsSources() {
			continue
		}
		meta, whole := u.segment.Meta, int64(0)
		for _, c := range s.columns {
			whole += s.reader.CachedSize(meta, c)
		}
		if u.sparse {
			whole = whole * int64(min(u.blocks()*segment.BlockRows, meta.Rows)) / int64(meta.Rows)
		}
		n += whole
	}
	return n
}
