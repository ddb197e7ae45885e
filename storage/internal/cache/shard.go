package cache

import (
	"math"
	"sync"
	"sync/atomic"
)

// class says how readily an entry is evicted.
type class uint8

const (
	spare     class = iota // decompressed by a scan, and evicted to make room for compressed values
	scanned                // used only by large scans
	probation              // used once
	protected              // used again by a small read
	classes
)

// never is later than any time of Cache.clock.
const never = math.MaxUint64

// reader describes who uses an entry.
type reader struct {
	began uint64 // by Cache.clock
	large bool
}

// pointRead is any reader that is not a scan.
var pointRead = reader{began: never}

type entry struct {
	key     Key
	loading chan struct{} // closed, and then nil, when value, size, err and kept are set
	value   any
	size    int64
	err     error
	kept    bool

	class       class
	large       bool   // only large scans have used it
	added, used uint64 // by Cache.clock
	prev, next  *entry
}

// lruList is a ring of entries, with the most recently used one after the root.
type lruList struct {
	root   entry
	oldest atomic.Uint64 // when the back was used, or never. It is read without the shard's lock.
}

func (l *lruList) back() *entry {
	if l.root.prev == &l.root {
		return nil
	}
	return l.root.prev
}

func (l *lruList) push(e *entry) {
	e.prev, e.next = &l.root, l.root.next
	e.prev.next, e.next.prev = e, e
	if e.next == &l.root {
		l.oldest.Store(e.used)
	}
}

func (l *lruList) unlink(e *entry) {
	e.prev.next, e.next.prev = e.next, e.prev
	if e.next == &l.root {
		l.oldest.Store(e.prev.used)
	}
	e.prev, e.next = nil, nil
}

// groups lists the entries that are dropped together.
type groups map[Key]map[*entry]struct{}

func (g groups) add(k Key, e *entry) {
	if g[k] == nil {
		g[k] = map[*entry]struct{}{}
	}
	g[k][e] = struct{}{}
}

func (g groups) remove(k Key, e *entry) {
	if delete(g[k], e); len(g[k]) == 0 {
		delete(g, k)
	}
}

// shard is the entries under one lock, which the callers of its methods hold.
type shard struct {
	cache        *Cache
	mu           sync.Mutex
	entries      map[Key]*entry
	blocks       groups           // the entries of single blocks, by their chunk
	parts        groups           // the entries with a Part, by their column
	lists        [classes]lruList // the kept entries
	hits, misses uint64
	// The many blocks of large scans have their own history, so that they do not erase that of other values.
	refused, refusedBlocks history
}

func (s *shard) init(c *Cache) {
	s.cache, s.entries, s.blocks, s.parts = c, map[Key]*entry{}, groups{}, groups{}
	for i := range s.lists {
		l := &s.lists[i]
		l.root = entry{used: never, prev: &l.root, next: &l.root}
		l.oldest.Store(never)
	}
}

// register adds an entry that is not loaded yet.
func (s *shard) register(e *entry) {
	s.entries[e.key] = e
	if e.key.Block != 0 {
		s.blocks.add(e.key.chunk(), e)
	}
	if e.key.Part != (Part{}) {
		s.parts.add(e.key.column(), e)
	}
}

// keep counts a loaded entry against the budget.
func (s *shard) keep(e *entry) {
	now := s.cache.clock.Add(1)
	e.kept, e.added, e.used = true, now, now
	s.lists[e.class].push(e)
	s.cache.used.Add(e.size)
}

// hit records a use. Further uses by the scan that has added an entry do not protect it.
func (s *shard) hit(e *entry, by reader) {
	s.hits++
	if !e.kept {
		return
	}
	s.lists[e.class].unlink(e)
	if e.class != protected && !by.large && by.began > e.added {
		e.class, e.large = protected, false
		s.cache.protected.Add(e.size)
	}
	e.used = s.cache.clock.Load()
	s.lists[e.class].push(e)
}

func (s *shard) remove(e *entry) {
	delete(s.entries, e.key)
	if e.key.Block != 0 {
		s.blocks.remove(e.key.chunk(), e)
	}
	if e.key.Part != (Part{}) {
		s.parts.remove(e.key.column(), e)
	}
	if !e.kept {
		return
	}
	s.lists[e.class].unlink(e)
	if s.cache.used.Add(-e.size); e.class == protected {
		s.cache.protected.Add(-e.size)
	}
}
