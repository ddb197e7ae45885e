package store

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"skein/internal/exec/mem"
)

const (
	// blockBytes is the unit in which objects are cached, so that overlapping ranges share their bytes.
	blockBytes = 64 << 10
	// entryOverhead is the assumed memory of a cache entry besides its content and its names.
	entryOverhead = 384
	// versionLifetime bounds how long an object stays readable from the cache after access to it is revoked.
	versionLifetime = 5 * time.Minute
	// concurrentPrefetches bounds the prefetch requests of all users of a cache.
	concurrentPrefetches = 32
)

// Cache keeps the blocks of objects that were read last, and the objects' versions. It takes at most half of
// the memory that a budget has left, and shrinks when the budget's users grow. It is safe for concurrent use.
type Cache struct {
	budget     *mem.Budget
	bytes      atomic.Int64
	prefetches mem.Semaphore

	mu      sync.Mutex
	entries simplelru.LRUCache[cacheKey, any]
}

// cacheKey is a blockKey with a *block, or a versionKey with a knownVersion.
type cacheKey interface{ bytes() int64 }

type blockKey struct {
	Entry
	index int64
}

func (k blockKey) length() int64 { return min(blockBytes, k.Size-k.index*blockBytes) }
func (k blockKey) bytes() int64  { return k.length() + int64(entryOverhead+len(k.URL)+len(k.Version)) }

// block enters the cache when its download starts, so that other readers wait for it.
type block struct {
	key   blockKey
	ready chan struct{} // closed when the download has ended
	data  []byte        // nil if the download has failed
}

type versionKey struct{ snapshot, url string }

func (k versionKey) bytes() int64 { return int64(entryOverhead + 2*len(k.url)) }

type knownVersion struct {
	Entry
	seen time.Time
}

// NewCache returns an empty Cache within a budget, which must have a limit.
func NewCache(budget *mem.Budget) *Cache {
	c := &Cache{budget: budget, prefetches: make(mem.Semaphore, concurrentPrefetches)}
	c.entries, _ = simplelru.NewLRU(math.MaxInt, func(k cacheKey, _ any) { c.bytes.Add(-k.bytes()) }) // The size is valid.
	mem.OnGrowth(budget, c.trim)
	return c
}

// Bytes returns the memory that the cache holds.
func (c *Cache) Bytes() int64 { return c.bytes.Load() }

func (c *Cache) capacity() int64 { return max(mem.Headroom(c.budget), 0) / 2 }

func (c *Cache) trim() {
	for c.Bytes() > 0 && c.Bytes() > c.capacity() {
		c.mu.Lock()
		c.entries.RemoveOldest()
		c.mu.Unlock()
	}
}

func (c *Cache) addLocked(key cacheKey, value any) {
	c.entries.Remove(key)
	c.entries.Add(key, value)
	c.bytes.Add(key.bytes())
}

func (c *Cache) remove(key cacheKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries.Remove(key)
}

// claim returns the blocks of an object from first to last. It stops after the first run of blocks
// that the cache lacks, which it also returns as missing. The caller must call finish for each of those.
func (c *Cache) claim(e Entry, first, last int64) (blocks, missing []*block) {
	defer c.trim()
	c.mu.Lock()
	defer c.mu.Unlock()
	for key := (blockKey{e, first}); key.index <= last; key.index++ {
		b, cached := c.entries.Get(key)
		if !cached {
			b = &block{key: key, ready: make(chan struct{})}
			c.addLocked(key, b)
			missing = append(missing, b.(*block))
		} else if missing != nil {
			break
		}
		blocks = append(blocks, b.(*block))
	}
	return blocks, missing
}

// finish ends the download of a block, with or without its data.
func (c *Cache) finish(b *block) {
	if b.data == nil {
		c.remove(b.key)
	}
	close(b.ready)
}

func (c *Cache) version(key versionKey, now time.Time) (Entry, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	value, _ := c.entries.Get(key)
	known, ok := value.(knownVersion)
	return known.Entry, ok && now.Sub(known.seen) < versionLifetime
}

func (c *Cache) putVersion(key versionKey, e Entry, now time.Time) {
	defer c.trim()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addLocked(key, knownVersion{e, now})
}
