package flightserver

import (
	"container/list"
	"sync"
	"time"
)

// cacheBytes bounds the SQL text and parameters that one cache holds.
const cacheBytes = 256 << 20

// cache is an LRU cache of state that can be rebuilt from a self-contained handle. Unlike handles, it never refuses an
// entry. It is safe for concurrent use.
type cache[T any] struct {
	limit int // entries in all
	each  int // entries of one owner
	ttl   time.Duration
	now   func() time.Time

	mu      sync.Mutex
	entries map[string]*cacheEntry[T]
	order   list.List             // least recently used first
	owned   map[string]*list.List // the same order for each owner
	bytes   int
}

type cacheEntry[T any] struct {
	id, owner        string
	value            T
	bytes            int
	used             time.Time
	inOrder, inOwned *list.Element
}

func newCache[T any](limit, each int, ttl time.Duration) *cache[T] {
	return &cache[T]{limit: limit, each: each, ttl: ttl, now: time.Now, entries: map[string]*cacheEntry[T]{}, owned: map[string]*list.List{}}
}

// put adds or replaces an entry of the given size. The owner may be empty.
func (c *cache[T]) put(id, owner string, value T, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.entries[id]; old != nil {
		c.removeLocked(old)
	}
	e := &cacheEntry[T]{id: id, owner: owner, value: value, bytes: bytes, used: c.now()}
	c.entries[id], e.inOrder = e, c.order.PushBack(e)
	c.bytes += bytes
	if owner != "" {
		if c.owned[owner] == nil {
			c.owned[owner] = list.New()
		}
		own := c.owned[owner]
		e.inOwned = own.PushBack(e)
		if own.Len() > c.each {
			c.removeLocked(own.Front().Value.(*cacheEntry[T]))
		}
	}
	for c.order.Len() > 1 {
		oldest := c.order.Front().Value.(*cacheEntry[T])
		if c.order.Len() <= c.limit && c.bytes <= cacheBytes && e.used.Sub(oldest.used) <= c.ttl {
			break
		}
		c.removeLocked(oldest)
	}
}

// get returns a value and renews it.
func (c *cache[T]) get(id string) (value T, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, now := c.entries[id], c.now()
	if e == nil || now.Sub(e.used) > c.ttl {
		return value, false
	}
	e.used = now
	c.order.MoveToBack(e.inOrder)
	if e.owner != "" {
		c.owned[e.owner].MoveToBack(e.inOwned)
	}
	return e.value, true
}

// take removes an entry and returns its value.
func (c *cache[T]) take(id string) (value T, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[id]
	if e == nil {
		return value, false
	}
	c.removeLocked(e)
	return e.value, true
}

// contains reports whether a value passes a test.
func (c *cache[T]) contains(test func(T) bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.entries {
		if test(e.value) {
			return true
		}
	}
	return false
}

// takeOwned removes the entries of an owner and returns their ids.
func (c *cache[T]) takeOwned(owner string) (ids []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.owned[owner] != nil {
		e := c.owned[owner].Front().Value.(*cacheEntry[T])
		c.removeLocked(e)
		ids = append(ids, e.id)
	}
	return ids
}

func (c *cache[T]) removeLocked(e *cacheEntry[T]) {
	delete(c.entries, e.id)
	c.order.Remove(e.inOrder)
	c.bytes -= e.bytes
	if own := c.owned[e.owner]; own != nil {
		if own.Remove(e.inOwned); own.Len() == 0 {
			delete(c.owned, e.owner)
		}
	}
}
