package tabletscan

import (
	"sync/atomic"

	"skein/internal/exec/operator"
	"skein/internal/exec/querycache"
	"skein/internal/exec/reuse"
	"skein/planner"
	"skein/storage"
	"skein/worker/internal/pushdown"
)

// reusableScan implements reuse.Scan.
type reusableScan struct {
	scan     *Scan
	planned  *planner.TabletScan
	observer *storage.Scanner
	cache    *querycache.Cache
	query    string

	beforeRead     func(reuse.Part)
	taken          atomic.Bool  // a segment was taken out of the scan
	reused, stored atomic.Int64 // segments
}

// AllowReuse lets a query use a cache for the scan, whose plan is given. The snapshots must have no uncommitted writes.
// It is called before the parts run.
func (s *Scan) AllowReuse(planned *planner.TabletScan, cache *querycache.Cache, query string) {
	if own, ok := s.Own().(*storage.Scanner); ok && s.options.Sought == nil {
		s.reusable = &reusableScan{scan: s, planned: planned, observer: own.Observer(), cache: cache, query: query}
	}
}

// Reusable implements reuse.Source.
func (s hintedScan) Reusable() reuse.Scan {
	if s.scan.reusable == nil {
		return nil
	}
	return s.scan.reusable
}

func (r *reusableScan) Cache() (*querycache.Cache, string) { return r.cache, r.query }

func (r *reusableScan) BeforeRead(f func(reuse.Part)) { r.beforeRead = f }

// aboutToRead does nothing for a nil scan.
func (r *reusableScan) aboutToRead(p *part) {
	if r != nil && r.beforeRead != nil {
		r.beforeRead(p)
	}
}

// isActive reports whether the scan leaves segments to the cache. It is false for a nil scan.
func (r *reusableScan) isActive() bool { return r != nil && r.taken.Load() }

func (r *reusableScan) Count(reused, stored int) {
	r.reused.Add(int64(reused))
	r.stored.Add(int64(stored))
}

// Take implements reuse.Part.
func (p *part) Take(segment reuse.Segment) bool {
	scanner, isLocal := p.source.(*storage.Scanner)
	if !isLocal || !scanner.Take(segment.(storage.WholeSegment)) {
		return false
	}
	p.scan.reusable.taken.Store(true)
	return true
}

func (r *reusableScan) Segments(leastRows int) []reuse.Segment {
	stored := r.observer.WholeSegments(leastRows)
	segments := make([]reuse.Segment, len(stored))
	for i, s := range stored {
		segments[i] = s
	}
	return segments
}

func storedSegments(segments []reuse.Segment) []storage.WholeSegment {
	stored := make([]storage.WholeSegment, len(segments))
	for i, s := range segments {
		stored[i] = s.(storage.WholeSegment)
	}
	return stored
}

func (r *reusableScan) Prefetch(segments []reuse.Segment) {
	r.observer.Prefetch(storedSegments(segments))
}

func (r *reusableScan) Open(segments []reuse.Segment, condition planner.Expr) (operator.Operator, error) {
	narrowed := *r.planned
	narrowed.Filter = condition
	scanner, err := r.observer.Over(storedSegments(segments), pushdown.Derived(&narrowed, pushdown.Predicates(&narrowed)))
	if err != nil {
		return nil, r.scan.store.Failed(storedSegments(segments)[0].Tablet(), err)
	}
	scanner.ReuseMemory()
	return hintedScan{&part{scan: r.scan, source: scanner, detached: true}, scanner}, nil
}
