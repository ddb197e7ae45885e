package scan

import (
	"encoding/binary"
	"slices"

	"skein/catalog"
	"skein/storage/internal/bucket"
	"skein/storage/internal/chunks"
	"skein/storage/internal/segment"
)

// This file lets the query cache take segments out of a scan, and read them one by one.

// WholeSegment is a segment of which a scan returns every visible row that may satisfy its predicates.
type WholeSegment struct{ unit *scanUnit }

// WholeSegments lists those that no scanner has begun, and that have at least so many rows to read. It leaves out history
// segments, and those with rows that were committed after the snapshot. The snapshot must have no uncommitted writes.
func (s *Scanner) WholeSegments(leastRows int) (whole []WholeSegment) {
	for _, u := range s.queue.units {
		sc := u.scan
		unstarted := u.next.Load() == int64(u.from/segment.BlockRows)
		complete := u.whole && sc.keys == nil && sc.ids.covers(idsOf(u.segment)) && u.segment.MaxTS <= sc.ts
		if unstarted && complete && u.wanted() >= leastRows && !slices.Contains(sc.snap.Past(), u.segment) {
			whole = append(whole, WholeSegment{u})
		}
	}
	return whole
}

// Rows returns how many rows the scan would read of the segment, and how many it has.
func (w WholeSegment) Rows() (read, stored int) { return w.unit.wanted(), w.unit.segment.Meta.Rows }

// Tablet returns the tablet that has the segment.
func (w WholeSegment) Tablet() catalog.TabletID { return w.unit.scan.snap.Tablet() }

// ID numbers the segment within its tablet.
func (w WholeSegment) ID() uint64 { return w.unit.segment.ID }

// AppendIdentity appends bytes that are equal for two segments of this process only if they have the same visible rows.
func (w WholeSegment) AppendIdentity(dst []byte) []byte {
	sc, seg := w.unit.scan, w.unit.segment
	store, instance := sc.snap.Instance()
	for _, n := range [...]uint64{store, instance, seg.ID} {
		dst = binary.LittleEndian.AppendUint64(dst, n)
	}
	deleted := seg.Deletes.DigestAt(sc.ts)
	return append(dst, deleted[:]...)
}

// IntegerRange bounds the values that are not NULL in a column of the table, which is stored as an integer.
func (w WholeSegment) IntegerRange(column int) (low, high int64, known bool) {
	return w.unit.segment.Meta.IntegerRange(w.unit.scan.reader.Table(), column)
}

// A segment stays in the scan if the hints leave less than 1/takenShare of its blocks.
const takenShare = 4

// Take takes a segment out of the scan, and counts it as scanned. It fails if a scanner has begun to read the segment, or if
// that was given away. It also fails if this scanner's hints skip most of it: its states would cost far more than the scan.
func (s *Scanner) Take(w WholeSegment) bool {
	u := w.unit
	blocks, err := s.blocksAfterHints(u)
	skipsMost := blocks*takenShare < u.blocks()
	if err != nil || skipsMost || !u.claim() { // The scan gets any error again.
		return false
	}
	u.skipped.Store(int64(u.blocks()))
	if u.standIn == nil {
		u.scan.reader.CountScanned(u.segment.Meta, u.scan.columns, u.wanted()*blocks/u.blocks())
	}
	return true
}

// blocksAfterHints returns how many blocks of a unit the scanner would read. Rows that an index has found count as none.
func (s *Scanner) blocksAfterHints(u *scanUnit) (blocks int, _ error) {
	if _, indexed, err := s.soughtRows(u); indexed || err != nil {
		return 0, err
	}
	if len(s.tests) == 0 {
		return u.blocks(), nil
	}
	meta, err := s.metaForTests(u)
	if err != nil {
		return 0, err
	}
	for block := u.from / segment.BlockRows; block < int(u.end); block++ {
		if !u.skips(block) && !s.failsTest(meta, block) {
			blocks++
		}
	}
	return blocks, nil
}

// Over returns a new scanner of some segments that were taken out of this scan. Further predicates let it skip more rows.
// Its reads count in the statistics of this scan. Any goroutine may call Over on an Observer.
func (s *Scanner) Over(segments []WholeSegment, predicates []segment.Predicate) (*Scanner, error) {
	filters, err := segment.CompilePredicates(s.scan.reader.Table(), predicates)
	if err != nil {
		return nil, err
	}
	q := &queue{scans: s.queue.scans}
	for _, w := range segments {
		u, err := w.unit.narrowed(filters)
		if err != nil {
			return nil, err
		}
		q.units = append(q.units, u)
		w.unit.skipped.Add(-int64(u.blocks()))
	}
	q.ordered, q.ahead = q.units, newReadAhead(q)
	q.columns = make([]chunks.Scan, len(s.scan.columns))
	for i := range q.columns {
		if s.queue.columns == nil { // The scan had only a few rows of each segment to read.
			q.columns[i].Cache = &s.scan.cache.NewScans(1, 0)[0]
		} else {
			q.columns[i].Cache, q.columns[i].Once = s.queue.columns[i].Cache, s.queue.columns[i].Once
		}
	}
	return &Scanner{queue: q, scan: s.scan}, nil
}

// narrowed returns an unstarted copy of a unit, without the blocks that some filters rule out.
func (u *scanUnit) narrowed(filters []segment.Filter) (*scanUnit, error) {
	meta, err := metaForFilters(u.scan.reader, u.segment, filters)
	if err != nil {
		return nil, err
	}
	skip, _ := segment.PruneBlocks(u.scan.reader.Table(), meta, filters)
	for block := range skip {
		skip[block] = skip[block] || u.skips(block)
	}
	if skip == nil {
		skip = u.skip
	}
	narrowed := newScanUnit(u.segment, u.from, u.to, skip)
	narrowed.scan, narrowed.counted = u.scan, true
	return narrowed, nil
}

// Prefetch starts to fetch those of some taken segments that are cold. Any goroutine may call it on an Observer.
func (s *Scanner) Prefetch(segments []WholeSegment) {
	var ranges []bucket.Range
	for _, w := range segments {
		u := w.unit
		if u.segment.Meta.Cold == nil {
			continue
		}
		for _, c := range u.scan.columns {
			ranges = u.scan.reader.AppendColdRanges(ranges, u.segment.ID, u.segment.Meta, c, u.fetchedRows())
		}
	}
	s.scan.reader.Prefetch(ranges)
}
