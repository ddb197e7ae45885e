// Package querycache holds a worker's partial aggregates between queries, and counts which queries repeat.
//
// A key is a digest of everything that its states depend on, so an entry is never wrong and never invalidated. It only
// falls out of use. Package reuse makes the keys and computes the states.
package querycache

import (
	"container/list"
	"context"
	"crypto/sha256"
	"sync"
	"time"

	"skein/columnar"
	"skein/internal/exec/execerr"
)

// Digest identifies states or a query by its content.
type Digest = [sha256.Size]byte

// States is the output of a partial aggregate. It is immutable, and its readers share it.
type States struct {
	Batches []*columnar.Batch
	Rows    int
	Bytes   int64
}

// Tier says how an entry was last used. When the cache is full, each tier keeps at least half of it. The many entries that
// a large query leaves behind therefore cannot evict the few that queries read.
type Tier uint8

const (
	// Read is for states that a query has returned.
	Read Tier = iota
	// Merged is for states that went into another entry. They are needed again only if a sibling changes.
	Merged
)

const (
	// entryOverhead is about the memory of an entry without its states.
	entryOverhead = 256
	// longestWait bounds the wait for another query, which may have a much smaller share of the CPU.
	longestWait = time.Second
)

// Cache is an LRU cache of states. It is safe for concurrent use.
type Cache struct {
	size      int64
	patience  time.Duration // see longestWait
	sightings *sightings

	mu      sync.Mutex
	entries map[Digest]*list.Element // of *entry
	tiers   [2]tier
	flights map[Digest]*flight
	stats   Stats
}

// tier lists its entries, the most recently used first.
type tier struct {
	order list.List
	bytes int64
}

type entry struct {
	key    Digest
	states *States
	tier   Tier
}

func (e *entry) bytes() int64 { return e.states.Bytes + entryOverhead }

// flight is a computation that other queries may wait for.
type flight struct {
	done   chan struct{}
	states *States // nil if it has failed
}

// Stats has the size and the counters of a Cache.
type Stats struct {
	Bytes     int64
	Evictions uint64
	// Reused and Stored count the segments whose states queries have taken from the cache, and have computed for it.
	Reused, Stored uint64
}

// New returns an empty cache of some bytes, or nil if that is 0.
func New(size int64) *Cache {
	if size <= 0 {
		return nil
	}
	return &Cache{size: size, patience: longestWait, sightings: newSightings(), entries: map[Digest]*list.Element{}, flights: map[Digest]*flight{}}
}

// Size returns the most bytes that the cache holds.
func (c *Cache) Size() int64 { return c.size }

// Stats returns zeros for a nil cache.
func (c *Cache) Stats() Stats {
	if c == nil {
		return Stats{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	stats := c.stats
	stats.Bytes = c.used()
	return stats
}

// Count adds to Stats.Reused and Stats.Stored.
func (c *Cache) Count(reused, stored int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.Reused += uint64(reused)
	c.stats.Stored += uint64(stored)
}

// Has reports whether some states are cached or are being computed.
func (c *Cache) Has(key Digest) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.entries[key] != nil || c.flights[key] != nil
}

// Get returns the states with a key. If they are missing, one caller computes them and the others wait. The failure
// or the cancellation of that caller is its own: one of the others then takes over.
//
// compute must not wait for the consumer of its query. It may call Get only for keys that its own key is a digest of,
// so no cycle of waits can form.
func (c *Cache) Get(ctx context.Context, key Digest, use Tier, compute func() (*States, error)) (*States, error) {
	for {
		states, f, leads := c.join(key, use)
		if states != nil {
			return states, nil
		}
		if leads {
			return c.lead(key, use, f, compute)
		}
		select {
		case <-f.done:
			if f.states != nil {
				return f.states, nil
			}
		case <-time.After(c.patience):
			return c.lead(key, use, nil, compute)
		case <-ctx.Done():
			return nil, execerr.Canceled(ctx)
		}
	}
}

// join returns cached states, or else their flight and whether the caller has begun it.
func (c *Cache) join(key Digest, use Tier) (_ *States, _ *flight, leads bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if element := c.entries[key]; element != nil {
		c.touch(element, use)
		return c.entries[key].Value.(*entry).states, nil, false
	}
	if f := c.flights[key]; f != nil {
		return nil, f, false
	}
	f := &flight{done: make(chan struct{})}
	c.flights[key] = f
	return nil, f, true
}

// lead computes and stores states, and then ends a flight unless it is nil.
func (c *Cache) lead(key Digest, use Tier, f *flight, compute func() (*States, error)) (states *States, err error) {
	defer func() { // The flight also ends if compute panics.
		c.mu.Lock()
		defer c.mu.Unlock()
		if states != nil && c.entries[key] == nil {
			c.add(&entry{key, states, use})
			c.evict()
		}
		if f != nil {
			f.states = states
			delete(c.flights, key)
			close(f.done)
		}
	}()
	computed, err := compute()
	if err != nil {
		return nil, err
	}
	return computed, nil
}

func (c *Cache) touch(element *list.Element, use Tier) {
	e := element.Value.(*entry)
	if e.tier == use {
		c.tiers[use].order.MoveToFront(element)
		return
	}
	c.remove(element)
	e.tier = use
	c.add(e)
}

func (c *Cache) add(e *entry) {
	t := &c.tiers[e.tier]
	c.entries[e.key] = t.order.PushFront(e)
	t.bytes += e.bytes()
}

func (c *Cache) remove(element *list.Element) {
	e := element.Value.(*entry)
	t := &c.tiers[e.tier]
	t.order.Remove(element)
	t.bytes -= e.bytes()
	delete(c.entries, e.key)
}

func (c *Cache) used() int64 { return c.tiers[Read].bytes + c.tiers[Merged].bytes }

// evict removes the oldest entries of the larger tier until the rest fits.
func (c *Cache) evict() {
	for c.used() > c.size {
		larger := &c.tiers[Merged]
		if c.tiers[Read].bytes > larger.bytes {
			larger = &c.tiers[Read]
		}
		c.remove(larger.order.Back())
		c.stats.Evictions++
	}
}
