package cache

import (
	"errors"
	"sync/atomic"

	"skein/columnar"
)

// Key identifies a cached value.
type Key struct {
	Instance uint64 // identifies a loaded tablet state; a Raft snapshot starts a new one
	Segment  uint64 // the segment's id
	Column   int32  // id of the column, or one of the constants below
	Block    int32  // 0 for a whole chunk; see DecodedBlock and StoredBlock
	Part     Part
}

// Part selects a path of a jsonb column, a piece of its chunk, or the type as which numbers were decoded. It is otherwise zero.
type Part [2]uint64

const (
	// KeyIndex is the Key.Column of a segment's key index.
	KeyIndex = -1
	// SortedKeys is the Key.Column of a segment's sorted keys.
	SortedKeys = -2
	// RowHistory is the Key.Column of the ids and times of a history segment's rows.
	RowHistory = -3
	// Metadata is the Key.Column of a segment's whole metadata.
	Metadata = -4
	// RowIDs is the Key.Column of the directory of a segment's stored row ids.
	RowIDs = -5
	// IDMap is the Key.Column of the directories of a sorted run's id map, with a block for each part.
	IDMap = -6
	// Ngrams is the Key.Column whose blocks are the pages of a segment's filters of n-grams.
	Ngrams = -32
	// Dictionary is a flag in Key.Column that selects only the column's dictionary.
	Dictionary = 1 << 30
	// Directory is a flag in Key.Column that selects the directory of the column's blocks.
	Directory = 1 << 28
	// Stored is a flag in Key.Column that selects all blocks of the column, as they are stored.
	Stored = 1 << 26
	// Lengths is a flag in Key.Column that selects the lengths of the column's strings.
	Lengths = 1 << 25
	// Converted is a flag in Key.Column for values that have another type than their chunk.
	Converted = 1 << 29
)

// DecodedBlock returns the key of the values of one block of k's chunk.
func (k Key) DecodedBlock(block int) Key {
	k.Block = int32(block) + 1
	return k
}

// StoredBlock returns the key of the compressed bytes of one block of k's chunk.
func (k Key) StoredBlock(block int) Key {
	k.Block = -int32(block) - 1
	return k
}

func (k Key) chunk() Key {
	k.Block = 0
	return k
}

func (k Key) column() Key {
	k.Block, k.Part = 0, Part{}
	return k
}

func (k Key) hash() uint64 {
	h := (k.Instance*0xd6e8feb86659fd93+k.Segment)*0x9e3779b97f4a7c15 + uint64(uint32(k.Column))*0xc2b2ae3d27d4eb4f + uint64(uint32(k.Block))
	h += k.Part[0] * 0xe7037ed1a0b428db
	return (h ^ h>>32) * 0xa0761d6478bd642f
}

// Cache holds immutable values up to a byte budget. Its shards divide only the locking: they share the budget and the
// order of eviction.
type Cache struct {
	budget    int64
	used      atomic.Int64
	protected atomic.Int64  // bytes of the entries of that class
	clock     atomic.Uint64 // advances with each scan and each new entry
	shards    [cacheShards]shard
}

const cacheShards = 16

var errLoadPanicked = errors.New("decoding panicked")

// New returns an empty cache with a budget in bytes.
func New(budget int64) *Cache {
	c := &Cache{budget: budget}
	for i := range c.shards {
		c.shards[i].init(c)
	}
	return c
}

// Used returns the bytes that count against the budget.
func (c *Cache) Used() int64 { return c.used.Load() }

// shard returns the same shard for all blocks and parts of a chunk.
func (c *Cache) shard(k Key) *shard { return &c.shards[k.column().hash()>>60] }

// fits reports whether a value is small enough to be kept.
func (c *Cache) fits(size int64) bool { return size <= c.budget/4 }

// Get returns the value of a key and calls load on a miss. Concurrent callers share
// one load. Errors are not cached.
func (c *Cache) Get(k Key, load func() (any, int64, error)) (any, error) {
	e := c.entry(k, pointRead, probation, load)
	return e.value, e.err
}

// entry returns the ready entry of a key. A new one gets the given class.
func (c *Cache) entry(k Key, by reader, class class, load func() (any, int64, error)) *entry {
	s := c.shard(k)
	s.mu.Lock()
	if e := s.entries[k]; e != nil {
		s.hit(e, by)
		loading := e.loading
		if s.mu.Unlock(); loading != nil {
			<-loading
		}
		return e
	}
	e := &entry{key: k, class: class, large: by.large, loading: make(chan struct{})}
	s.register(e)
	s.misses++
	s.mu.Unlock()
	c.fill(s, e, load)
	return e
}

// fill loads an entry that is registered in its shard and releases the waiters
// even when load panics.
func (c *Cache) fill(s *shard, e *entry, load func() (any, int64, error)) {
	e.err = errLoadPanicked
	defer func() {
		s.mu.Lock()
		switch {
		case s.entries[e.key] != e: // dropped meanwhile
		case e.err == nil && c.fits(e.size):
			s.keep(e)
		default:
			s.remove(e)
		}
		close(e.loading)
		e.loading = nil
		large := e.large
		s.mu.Unlock()
		c.shrink(large)
	}()
	e.value, e.size, e.err = load()
}

// Charge counts n bytes that a scan holds outside the cache against the budget. A
// negative n releases them.
func (c *Cache) Charge(n int64) {
	if c.used.Add(n); n > 0 {
		c.shrink(true)
	}
}

// Peek returns the value of a key without loading it.
func (c *Cache) Peek(k Key) (any, bool) {
	if e := c.peek(k, pointRead); e != nil {
		return e.value, true
	}
	return nil, false
}

// Has reports whether the cache has a value. That counts as no use.
func (c *Cache) Has(k Key) bool {
	s := c.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[k]
	return e != nil && e.kept
}

func (c *Cache) peek(k Key, by reader) *entry {
	s := c.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[k]
	if e == nil || !e.kept {
		return nil
	}
	s.hit(e, by)
	return e
}

// Requests returns how often a value was there, and how often it had to be loaded.
func (c *Cache) Requests() (hits, misses uint64) {
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		hits, misses = hits+s.hits, misses+s.misses
		s.mu.Unlock()
	}
	return hits, misses
}

// shrink evicts entries until the cache is within its budget. The excess of a large scan first replaces the entries of such scans.
func (c *Cache) shrink(large bool) {
	for c.used.Load() > c.budget {
		switch {
		case large && c.evict(spare, scanned, nil):
		case c.evict(spare, c.evictable(), nil):
		case c.evict(protected, protected, nil):
		default:
			return
		}
	}
}

// evictable returns the last class that competes by age alone. Half of the budget is reserved for protected entries.
func (c *Cache) evictable() class {
	if c.protected.Load() > c.budget/2 {
		return protected
	}
	return probation
}

// evict removes the least recently used entry of the classes from first to last. It returns false if there is none, or
// if may is not nil and refuses it.
func (c *Cache) evict(first, last class, may func(*entry) bool) bool {
	var s *shard
	var list *lruList
	oldest := uint64(never)
	for i := range c.shards {
		for class := first; class <= last; class++ {
			l := &c.shards[i].lists[class]
			if used := l.oldest.Load(); used < oldest {
				s, list, oldest = &c.shards[i], l, used
			}
		}
	}
	if s == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := list.back(); e != nil { // Otherwise another goroutine has just made room.
		if may != nil && !may(e) {
			return false
		}
		s.remove(e)
	}
	return true
}

// DropSegment evicts what the cache has of a segment besides its columns.
func (c *Cache) DropSegment(instance, segment uint64) {
	c.DropBlocks(Key{Instance: instance, Segment: segment, Column: Ngrams})
	c.DropBlocks(Key{Instance: instance, Segment: segment, Column: IDMap})
	for col := int32(RowIDs); col < 0; col++ {
		c.Drop(Key{Instance: instance, Segment: segment, Column: col})
	}
}

// DropColumn evicts all forms of a column's chunk.
func (c *Cache) DropColumn(k Key) {
	for _, flag := range [...]int32{0, Dictionary, Directory, Stored, Lengths, Converted} {
		form := k
		form.Column |= flag
		c.Drop(form)
		c.dropParts(form)
	}
	c.DropBlocks(k)
}

// DropBlocks evicts the single blocks of a chunk.
func (c *Cache) DropBlocks(k Key) {
	s := c.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	for e := range s.blocks[k] {
		s.remove(e)
	}
}

func (c *Cache) dropParts(k Key) {
	s := c.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	for e := range s.parts[k] {
		s.remove(e)
	}
}

// Drop evicts one value.
func (c *Cache) Drop(k Key) {
	s := c.shard(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.entries[k]; e != nil {
		s.remove(e)
	}
}

// DropInstance evicts all chunks with the given Key.Instance.
func (c *Cache) DropInstance(instance uint64) {
	for i := range c.shards {
		s := &c.shards[i]
		s.mu.Lock()
		for k, e := range s.entries {
			if k.Instance == instance {
				s.remove(e)
			}
		}
		s.mu.Unlock()
	}
}

// VectorSize returns the memory use of a decoded vector in bytes.
func VectorSize(v *columnar.Vector) int64 {
	n := int64(128 + len(v.Valid) + len(v.Data) + 4*len(v.Offsets) + 4*len(v.Codes))
	if v.Dict != nil {
		n += VectorSize(v.Dict)
	}
	for _, c := range v.Children {
		n += VectorSize(c)
	}
	return n
}
