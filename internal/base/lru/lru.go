// Package lru has a cache that evicts the values that were used least recently.
package lru

import (
	"math"
	"sync"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

// Cache is an LRU cache, bounded in entries and in bytes. It is safe for concurrent use. All callers that get a value
// share it.
type Cache[K comparable, V any] struct {
	maxEntries int
	maxBytes   int64

	mu    sync.Mutex
	list  simplelru.LRUCache[K, *cached[V]] // an interface, for the reason that package cowtree gives
	stats CacheStats
}

type cached[V any] struct {
	value V
	bytes int64
}

// CacheStats holds the size and the counters of a Cache. Evictions does not count removed or replaced values.
type CacheStats struct {
	Entries, Hits, Misses, Evictions uint64
	Bytes                            int64
}

// New returns an empty cache of at least one entry.
func New[K comparable, V any](maxEntries int, maxBytes int64) *Cache[K, V] {
	// The list is unbounded: Cache enforces the bounds, so that it can count evictions.
	list, err := simplelru.NewLRU[K, *cached[V]](math.MaxInt, nil)
	if err != nil {
		panic(err) // the size is positive
	}
	return &Cache[K, V]{maxEntries: max(maxEntries, 1), maxBytes: maxBytes, list: list}
}

// Get returns the value of a key and counts a hit or a miss.
func (c *Cache[K, V]) Get(key K) (V, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.list.Get(key)
	if !ok {
		c.stats.Misses++
		var zero V
		return zero, false
	}
	c.stats.Hits++
	return e.value, true
}

// Put stores a value of about the given size, replacing any value of the key. A value larger than the cache is not
// stored.
func (c *Cache[K, V]) Put(key K, value V, bytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(key)
	if bytes > c.maxBytes {
		return
	}
	c.list.Add(key, &cached[V]{value, bytes})
	c.stats.Bytes += bytes
	for c.list.Len() > c.maxEntries || c.stats.Bytes > c.maxBytes {
		_, oldest, ok := c.list.RemoveOldest()
		if !ok {
			return
		}
		c.stats.Bytes -= oldest.bytes
		c.stats.Evictions++
	}
}

// Remove forgets a key.
func (c *Cache[K, V]) Remove(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeLocked(key)
}

// Clear forgets all keys.
func (c *Cache[K, V]) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list.Purge()
	c.stats.Bytes = 0
}

func (c *Cache[K, V]) removeLocked(key K) {
	if e, ok := c.list.Peek(key); ok {
		c.list.Remove(key)
		c.stats.Bytes -= e.bytes
	}
}

// Stats returns the counters.
func (c *Cache[K, V]) Stats() CacheStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats
	s.Entries = uint64(c.list.Len())
	return s
}
