package scan

import (
	"slices"
	"sync"

	"skein/storage/internal/bucket"
	"skein/storage/internal/chunks"
	"skein/storage/internal/manifest"
	"skein/storage/internal/segment"
)

const (
	// firstWindow is how many bytes a scan prefetches at its start. The window doubles with each unit, so that a scan that
	// ends early wastes little. One with a bound starts with firstBoundedWindow, because it probably will.
	firstWindow, firstBoundedWindow = 16 << 20, 1 << 20
	// eagerUnits is for how many units the other columns are prefetched, once the filters have let a row through.
	eagerUnits = 8
)

// readAhead prefetches the cold units of a queue before the scanners come to them. It is safe for concurrent use.
//
// A filter may reject all rows of most units, which then need no other column. A scan that reads late therefore prefetches
// only the filters' columns of a large unit, unless a recent unit has needed more.
type readAhead struct {
	queue    *queue
	filtered []bool // by position in the scan's columns: whether a filter tests it

	mu      sync.Mutex
	window  int64
	reached int     // the number of units in reading order up to the last that a scanner has entered
	sums    []int64 // sums[i] is the bytes of the first i of those units; the last element is for all prefetched ones
	eager   int     // see eagerUnits
	ranges  []bucket.Range
}

// The states of a scanUnit's prefetching.
const (
	notFetched = iota
	filtersFetched
	allFetched
)

// newReadAhead returns nil unless the queue has columns to read of a cold segment.
func newReadAhead(q *queue) *readAhead {
	s := q.scans[0]
	if len(s.columns) == 0 || !slices.ContainsFunc(q.units, func(u *scanUnit) bool { return u.segment.Meta.Cold != nil }) {
		return nil
	}
	a := &readAhead{queue: q}
	for _, c := range s.columns {
		a.filtered = append(a.filtered, segment.Mentions(s.filters, c))
	}
	return a
}

// enter notes that a scanner is about to read values of a unit.
func (a *readAhead) enter(s *Scanner, u *scanUnit) {
	if a == nil || u.entered.Load() {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if u.entered.Swap(true) {
		return
	}
	if a.sums == nil {
		a.begin()
	} else {
		a.window = min(2*a.window, u.scan.reader.Window())
	}
	a.eager = max(a.eager-1, 0)
	a.add(u, a.wantsAll(s, u))
	for a.reached = max(a.reached, u.position+1); len(a.sums) <= a.reached; {
		a.sums = append(a.sums, a.sums[len(a.sums)-1])
	}
	if a.ahead() < a.window/2 { // Ranges that are announced together can share requests.
		a.fillWindow(s)
	}
	a.flush(u)
}

// begin runs once the order of the units is final.
func (a *readAhead) begin() {
	q := a.queue
	for i, u := range q.ordered {
		u.position = i
	}
	a.sums, a.window = []int64{0}, firstWindow
	if q.bound != nil {
		a.window = firstBoundedWindow
	}
	a.window = min(a.window, q.scans[0].reader.Window())
}

// ahead returns the prefetched bytes of the units that no scanner has reached.
func (a *readAhead) ahead() int64 { return a.sums[len(a.sums)-1] - a.sums[a.reached] }

func (a *readAhead) fillWindow(s *Scanner) {
	q := a.queue
	for next := len(a.sums) - 1; next < len(q.ordered) && a.ahead() < a.window; next++ {
		u, bytes := q.ordered[next], int64(0)
		unread := u.next.Load() >= u.end || u.standIn != nil || u.row != nil
		if !unread && !q.beaten(u.summary(), segment.AllBlocks) && !s.failsTest(u.segment.Meta, 0) {
			bytes = a.add(u, a.wantsAll(s, u))
		}
		a.sums = append(a.sums, a.sums[next]+bytes)
	}
}

func (a *readAhead) wantsAll(s *Scanner, u *scanUnit) bool {
	return !s.late || u.sparse || a.eager > 0 || !slices.Contains(a.filtered, true)
}

// need notes that a scanner reads a column of its unit.
func (a *readAhead) need(u *scanUnit, column int) {
	if a == nil || a.filtered[column] || u.neededAll.Load() {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	u.neededAll.Store(true)
	a.eager = eagerUnits
	a.add(u, true)
	// The next units may be known already, but only by their filters' columns.
	added := int64(0)
	for i := a.reached; i+1 < len(a.sums); i++ {
		if next := a.queue.ordered[i]; next.fetched == filtersFetched && a.sums[i]-a.sums[a.reached] < a.window {
			added += a.add(next, true)
		}
		a.sums[i+1] += added
	}
	a.flush(u)
}

// add collects the ranges of a unit that are not prefetched yet, and returns about how many bytes their requests fetch.
func (a *readAhead) add(u *scanUnit, all bool) (bytes int64) {
	seg, before := u.segment, len(a.ranges)
	if seg.Meta.Cold == nil || u.fetched == allFetched || u.fetched == filtersFetched && !all {
		return 0
	}
	for i, c := range u.scan.columns {
		if a.filtered[i] && u.fetched == notFetched || !a.filtered[i] && all {
			a.ranges = u.scan.reader.AppendColdRanges(a.ranges, seg.ID, seg.Meta, c, u.fetchedRows())
		}
	}
	u.fetched = filtersFetched
	if all {
		u.fetched = allFetched
	}
	for _, r := range a.ranges[before:] {
		bytes += r.Size
	}
	const leastBytes = 64 << 10 // A request is never smaller.
	return max(bytes, leastBytes)
}

// fetchedRows returns the rows of a unit to prefetch. Unless it is sparse, its reader may load whole columns, and would
// otherwise wait for a further request for each.
func (u *scanUnit) fetchedRows() chunks.Rows {
	if u.sparse {
		return chunks.Rows{From: u.from, To: u.to, Skip: u.skip}
	}
	return chunks.Rows{To: u.segment.Meta.Rows}
}

func (a *readAhead) flush(u *scanUnit) {
	u.scan.reader.Prefetch(a.ranges)
	a.ranges = a.ranges[:0]
}

// zonesAhead is for how many segments at a time the planning of a scan prefetches the zone maps of paths.
const zonesAhead = 64

// prefetchPathZones starts to fetch what metaForFilters needs of some segments.
func prefetchPathZones(r *chunks.Reader, segments []*manifest.Entry, filters []segment.Filter) {
	var ranges []bucket.Range
	for _, seg := range segments {
		if seg.Meta.Cold != nil && !segment.Prune(r.Table(), seg.Meta, filters) {
			ranges = r.AppendZoneRanges(ranges, seg.ID, seg.Meta, func(column int) bool { return segment.Mentions(filters, column) })
		}
	}
	r.Prefetch(ranges)
}
