package querycache

import (
	"math"
	"sync"
	"sync/atomic"

	"skein/internal/base/lru"
)

const (
	// rememberedSightings bounds the digests that were seen once, and again those that have repeated.
	rememberedSightings = 1 << 14
	// pausedRuns is for how many runs a computation stays out of the cache after GiveUp. Its rows may have changed by then.
	pausedRuns = 256
)

// Sighting records how often queries have asked for one computation. It is safe for concurrent use.
type Sighting struct {
	first    string // the id of the first query
	repeats  atomic.Int64
	pausedTo atomic.Int64 // a value of repeats
}

// Wanted reports whether the computation should go through the cache. It may turn true while the first query runs.
func (s *Sighting) Wanted() bool { return s.repeats.Load() > s.pausedTo.Load() }

// GiveUp records that the computation has too many groups to gain from the cache.
func (s *Sighting) GiveUp() { s.pausedTo.Store(s.repeats.Load() + pausedRuns) }

// sightings keeps the digests that have repeated apart, so that a flood of unique queries cannot evict them.
type sightings struct {
	mu             sync.Mutex
	once, repeated *lru.Cache[Digest, *Sighting]
}

func newSightings() *sightings {
	return &sightings{
		once:     lru.New[Digest, *Sighting](rememberedSightings, math.MaxInt64),
		repeated: lru.New[Digest, *Sighting](rememberedSightings, math.MaxInt64),
	}
}

// Sight records that a query asks for a computation. Several fragments of the first query count once.
func (c *Cache) Sight(computation Digest, query string) *Sighting {
	all := c.sightings
	all.mu.Lock()
	defer all.mu.Unlock()
	s, known := all.repeated.Get(computation)
	if known {
		s.repeats.Add(1)
		return s
	}
	s, known = all.once.Get(computation)
	switch {
	case !known:
		s = &Sighting{first: query}
		all.once.Put(computation, s, 0)
	case s.first != query:
		s.repeats.Add(1)
		all.once.Remove(computation)
		all.repeated.Put(computation, s, 0)
	}
	return s
}
