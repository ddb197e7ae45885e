package cache

import (
	"sync/atomic"
)

// Scan is the access of one scan to one column. It is safe for concurrent use.
//
// A scan is large if it may read more than half of the budget. Plain LRU would evict each of its values before the next run
// needs it. Such a value therefore replaces only an entry that was not used between two requests for the value.
type Scan struct {
	cache *Cache
	began uint64
	// allowance is how many more bytes count as those of a small scan. Filters often leave little of a wide column.
	allowance atomic.Int64
}

// The allowances of a large scan add up to 1/allowanceShare of the budget.
const allowanceShare = 8

// NewScans returns a Scan for each column of a scan that would take the given bytes if it cached all its rows.
func (c *Cache) NewScans(columns int, bytes int64) []Scan {
	scans, began := make([]Scan, columns), c.clock.Add(1)
	for i := range scans {
		s := &scans[i]
		s.cache, s.began = c, began
		if bytes > c.budget/2 {
			s.allowance.Store(c.budget / allowanceShare / int64(columns))
		} else {
			s.allowance.Store(c.budget / 2) // The estimate may be too low.
		}
	}
	return scans
}

// Large reports whether the scan has used up its allowance.
func (s *Scan) Large() bool { return s.allowance.Load() < 0 }

// Peek returns the value of a key, or nil.
func (s *Scan) Peek(k Key) any {
	e := s.cache.peek(k, reader{s.began, s.Large()})
	if e == nil {
		return nil
	}
	s.allowance.Add(-e.size)
	return e.value
}

// Candidate is a value that a scan could add.
type Candidate struct {
	Key  Key
	Size int64 // an estimate
	// Decompressed says that the cache could hold the same rows in a much smaller form.
	Decompressed bool
}

// Load is Cache.Get if the cache admits the candidate, and otherwise returns nil without calling load. If the value turns out
// too large, unkept is its size, which the scan should pass to Charge.
func (s *Scan) Load(v Candidate, load func() (any, int64, error)) (value any, unkept int64, err error) {
	by := reader{s.began, s.allowance.Load() < v.Size}
	if !s.cache.fits(v.Size) || !s.cache.makeRoom(v, by) {
		if !v.Decompressed { // Otherwise the scan offers the smaller form next.
			s.allowance.Add(-v.Size)
			s.Missed(v.Key)
		}
		return nil, 0, nil
	}
	class := probation
	if v.Decompressed && (by.large || v.Key.Block != 0) {
		class = spare
	} else if by.large {
		class = scanned
	}
	e := s.cache.entry(v.Key, by, class, load)
	if s.allowance.Add(-e.size); !e.kept {
		unkept = e.size
	}
	return e.value, unkept, e.err
}

// Missed counts a value that the scan reads without caching it.
func (s *Scan) Missed(k Key) {
	shard := s.cache.shard(k)
	shard.mu.Lock()
	defer shard.mu.Unlock()
	shard.misses++
}

// makeRoom evicts the entries that are worth less than a candidate, and reports whether it is to be added.
func (c *Cache) makeRoom(v Candidate, by reader) bool {
	full := func() bool { return c.used.Load()+v.Size > c.budget }
	decompressedBlock := v.Decompressed && v.Key.Block != 0
	if !full() || !by.large && !decompressedBlock {
		return true
	}
	last, beforeLast := c.recordRequest(v.Key, by)
	lessFrequent := func(e *entry) bool { return e.used < last || last > 0 && e.large && !by.large }
	abandoned := func(e *entry) bool { return e.used < beforeLast }
	for full() {
		switch {
		case last > 0 && c.evict(spare, c.evictable(), lessFrequent):
		case beforeLast > 0 && c.evict(protected, protected, abandoned):
		case !v.Decompressed && c.evict(spare, spare, nil):
		default:
			return false
		}
	}
	return true
}

func (c *Cache) recordRequest(k Key, by reader) (last, beforeLast uint64) {
	s := c.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if by.large && k.Block != 0 {
		return s.refusedBlocks.record(k, by.began, c.budget)
	}
	return s.refused.record(k, by.began, c.budget)
}
