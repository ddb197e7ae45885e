package lake

import "skein/internal/base/lru"

// entryBytes is the assumed memory of an entry's key and bookkeeping.
const entryBytes = 512

// Cache holds what was read from immutable files, for reuse by other scans and snapshots. Each caller uses its own key
// type. A nil Cache stores nothing. It is safe for concurrent use.
type Cache struct {
	entries  *lru.Cache[any, any]
	capacity int
	scope    string
}

type scopedKey struct {
	scope string
	key   any
}

// NewCache returns an empty Cache of a size in bytes.
func NewCache(capacity int) *Cache {
	return &Cache{entries: lru.New[any, any](capacity/entryBytes, int64(capacity)), capacity: capacity}
}

// In returns the part of the cache for a scope of store.VendedCredentials. All parts share the bound.
func (c *Cache) In(scope string) *Cache { return &Cache{c.entries, c.capacity, scope} }

// Capacity returns the most bytes that the Cache keeps.
func (c *Cache) Capacity() int {
	if c == nil {
		return 0
	}
	return c.capacity
}

// Get returns the value of a key, or nil.
func (c *Cache) Get(key any) (value any) {
	if c != nil {
		value, _ = c.entries.Get(scopedKey{c.scope, key})
	}
	return value
}

// Put stores a value, which must not change afterwards.
func (c *Cache) Put(key, value any, bytes int) {
	if c != nil {
		c.entries.Put(scopedKey{c.scope, key}, value, int64(entryBytes+bytes))
	}
}

// fileValue is a value with the store.Store.LocalKey of the file that it was read from.
type fileValue struct {
	local string
	value any
}

// GetOf returns a value that PutOf stored, or nil if local differs. A table never rewrites a file, but a local table
// may be replaced by another copy.
func (c *Cache) GetOf(key any, local string) any {
	if known, _ := c.Get(key).(fileValue); local == "" || local == known.local {
		return known.value
	}
	return nil
}

// PutOf is Put for a value that was read from a file with a store.Store.LocalKey.
func (c *Cache) PutOf(key any, local string, value any, bytes int) {
	c.Put(key, fileValue{local, value}, bytes+len(local))
}
