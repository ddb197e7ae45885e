package scan

import (
	"slices"
	"sync/atomic"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

// queue is the units that some scanners share. They may be of several tablets of one table.
type queue struct {
	scans   []*scan
	units   []*scanUnit  // in the order of the scans and their segments
	ordered []*scanUnit  // in reading order
	next    atomic.Int64 // index in ordered of the first unstarted unit
	cursor  orderedCursor
	columns []chunks.Scan
	ahead   *readAhead // nil unless a unit is cold
	// Set by ReadBestFirst.
	order ranking
	bound func() [][]byte
}

// newScanners returns at least one scanner of the planned units of some scans.
func newScanners(scans []*scan, parallelism int) []*Scanner {
	q := &queue{scans: scans}
	batches, size := 0, int64(0)
	for _, s := range scans {
		for _, u := range s.units {
			u.scan = s
			if s.keys == nil || !u.sparse { // The edges of key ranges have too few rows for a further scanner.
				batches += (u.wanted() + segment.BlockRows - 1) / segment.BlockRows
			}
		}
		q.units, size = append(q.units, s.units...), size+s.cachedSize()
	}
	q.ordered, q.ahead = q.units, newReadAhead(q)
	if s := scans[0]; slices.ContainsFunc(q.units, (*scanUnit).needsSources) {
		admissions := s.cache.NewScans(len(s.columns), size)
		q.columns = make([]chunks.Scan, len(s.columns))
		for i := range q.columns {
			q.columns[i].Cache, q.columns[i].Once = &admissions[i], s.once && size >= int64(threshold.UncachedSourceBytes.Int())
		}
	}
	scanners := make([]*Scanner, max(1, min(parallelism, batches)))
	for i := range scanners {
		scanners[i] = &Scanner{queue: q, scan: scans[0]}
	}
	return scanners
}

// Join returns scanners that share the rows of several scans, and that replace all scanners of those.
// It takes one unused scanner of each. The scans must have the same Table, Columns, Predicates and RowIDs.
func Join(scanners []*Scanner, parallelism int) []*Scanner {
	scans := make([]*scan, len(scanners))
	for i, s := range scanners {
		scans[i] = s.scan
	}
	return newScanners(scans, parallelism)
}

// Tablet returns the tablet from which the last batch or error came.
func (s *Scanner) Tablet() catalog.TabletID { return s.scan.snap.Tablet() }

// Continue lets a scanner that has reached its end share the rows of another one. The scans must
// have the same Table, Columns and RowIDs.
func (s *Scanner) Continue(other *Scanner) { s.queue = other.queue }

// take returns an unstarted unit, or else one that still has unclaimed rows. It passes over the units that the bound rules out.
func (q *queue) take() *scanUnit {
	for i := q.next.Add(1) - 1; i < int64(len(q.units)); i = q.next.Add(1) - 1 {
		u := q.ordered[i]
		if !u.keep() {
			continue
		}
		if !q.beaten(u.summary(), segment.AllBlocks) || !u.claim() {
			return u
		}
		u.skipped.Store(int64(u.blocks()))
	}
	q.next.Store(int64(len(q.units))) // keeps the counter from growing without bound
	for i := len(q.units) - 1; i >= 0; i-- {
		if u := q.ordered[i]; u.next.Load() < u.end && u.keep() {
			return u
		}
	}
	return nil
}

// claim takes a whole unit away from the scanners. It fails if one of them has started it.
func (u *scanUnit) claim() bool {
	return u.keep() && u.next.CompareAndSwap(int64(u.from/segment.BlockRows), u.end)
}

// ScanStats counts the part of a snapshot that a scan reads. Zone maps and key indexes have pruned the rest.
type ScanStats struct {
	Segments, SegmentsRead int
	Blocks, BlocksRead     int // of a few thousand rows
	// CacheHits and StoreReads are those of chunks.Tally.
	CacheHits, StoreReads uint64
	// BucketRequests and BucketBytes count what the scan has fetched of cold rows, and DiskCacheHits the pages that it did not have to.
	BucketRequests, BucketBytes, DiskCacheHits uint64
}

// ScanStats is that of the whole scan, of which the scanner returns a part. It omits the segments that
// were left to other replicas. The snapshots must not be released yet.
func (s *Scanner) ScanStats() ScanStats {
	var stats ScanStats
	count := func(sc *scan, seg *manifest.Entry, sign int) {
		if from, to := sc.ids.rowsIn(seg); from < to {
			stats.Segments += sign
			stats.Blocks += sign * ((to+segment.BlockRows-1)/segment.BlockRows - from/segment.BlockRows)
		}
	}
	for _, sc := range s.queue.scans {
		stats.CacheHits += sc.tally.CacheHits.Load()
		stats.StoreReads += sc.tally.StoreReads.Load()
		stats.BucketRequests += sc.tally.Bucket.Requests.Load()
		stats.BucketBytes += sc.tally.Bucket.Bytes.Load()
		stats.DiskCacheHits += sc.tally.Bucket.CacheHits.Load()
		for _, seg := range sc.snap.Segments() {
			count(sc, seg, 1)
		}
	}
	var last *scanUnit
	for _, u := range s.queue.units {
		if u.given.Load() {
			count(u.scan, u.segment, -1)
			continue
		}
		read := u.blocks() - max(int(u.skipped.Load()), 0) // Over may read a block twice.
		if read > 0 && (last == nil || u.segment != last.segment) {
			last = u
			stats.SegmentsRead++
		}
		stats.BlocksRead += read
	}
	stats.BlocksRead = min(stats.BlocksRead, stats.Blocks) // single rows may share one
	return stats
}

// Progress returns how many blocks the whole scan has started, and how many it reads in all. Any goroutine may call it
// at any time, unless Continue is used.
func (s *Scanner) Progress() (done, blocks int) {
	for _, u := range s.queue.units {
		first := int64(u.from / segment.BlockRows)
		blocks += int(u.end - first)
		done += int(min(max(u.next.Load(), first), u.end) - first)
	}
	return done, blocks
}

// Parts returns the number of units in the whole scan. A unit is part of a segment, or a single row in a point lookup.
func (s *Scanner) Parts() int { return len(s.queue.units) }

// Observer returns a scanner of the same rows that serves only for statistics and for Give. Any goroutine may use it
// while the other scanners run.
func (s *Scanner) Observer() *Scanner { return &Scanner{queue: s.queue, scan: s.scan} }
