package store

import (
	"bytes"
	"context"
	"io"
	"math"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"skein/internal/exec/mem"
)

const (
	// rangeOverhead is the assumed memory of a cached range besides its content and its names.
	rangeOverhead = 256
	// One range may take one in rangeShare of the cache.
	rangeShare = 4
)

// Cache keeps the ranges of objects that were read last. It takes at most half of the memory that
// a budget has left, and shrinks when the budget's users grow. It is safe for concurrent use.
type Cache struct {
	budget *mem.Budget
	bytes  atomic.Int64

	mu     sync.Mutex
	ranges *simplelru.LRU[fileRange, []byte]
}

// fileRange is a range of one version of an object.
type fileRange struct {
	Entry
	offset, length int64
}

func (r fileRange) bytes() int64 { return r.length + int64(rangeOverhead+len(r.URL)+len(r.Version)) }

// NewCache returns an empty Cache within a budget, which must have a limit.
func NewCache(budget *mem.Budget) *Cache {
	c := &Cache{budget: budget}
	c.ranges, _ = simplelru.NewLRU(math.MaxInt, func(r fileRange, _ []byte) { c.bytes.Add(-r.bytes()) }) // The size is valid.
	mem.OnGrowth(budget, c.trim)
	return c
}

// Cached returns the store with a cache of the objects that have an ETag. A cached range is read
// without a request. So an entry for File must come from a fresh Stat, which proves the object's
// version and the right to read it.
func (s *Store) Cached(c *Cache) *Store {
	if s == nil {
		return nil
	}
	cached := *s
	cached.cache = c
	return &cached
}

// Bytes returns the memory that the cache holds.
func (c *Cache) Bytes() int64 { return c.bytes.Load() }

func (c *Cache) capacity() int64 { return max(mem.Headroom(c.budget), 0) / 2 }

func (c *Cache) trim() {
	for c.Bytes() > 0 && c.Bytes() > c.capacity() {
		c.mu.Lock()
		c.ranges.RemoveOldest()
		c.mu.Unlock()
	}
}

func (c *Cache) get(r fileRange) ([]byte, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// The request for the footer of a small file covers all of it.
	if whole, ok := c.ranges.Get(fileRange{r.Entry, 0, r.Size}); ok {
		return whole[r.offset:][:r.length], true
	}
	return c.ranges.Get(r)
}

func (c *Cache) put(r fileRange, data []byte) {
	c.mu.Lock()
	if !c.ranges.Contains(r) {
		c.ranges.Add(r, data)
		c.bytes.Add(r.bytes())
	}
	c.mu.Unlock()
	c.trim()
}

// cachedBucket is a backend that reads through a Cache.
type cachedBucket struct {
	backend
	cache *Cache
}

func (b cachedBucket) open(ctx context.Context, e Entry, offset, length int64) (io.ReadCloser, error) {
	r := fileRange{e, offset, length}
	data, ok := b.cache.get(r)
	if !ok {
		body, err := b.backend.open(ctx, e, offset, length)
		if err != nil || r.bytes() > b.cache.capacity()/rangeShare {
			return body, err
		}
		defer body.Close()
		data = make([]byte, length)
		if _, err := io.ReadFull(body, data); err != nil {
			return nil, err
		}
		b.cache.put(r, data)
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}
