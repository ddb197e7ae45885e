// Package cache replaces the table of dragonboat's client sessions. Skein registers no session, so the table is always
// empty, and every use of an entry panics.
package cache

const unsupported = "skein/internal/raftdeps: client sessions of dragonboat are not supported"

// CacheLRU is the only policy.
const CacheLRU = 0

// Config has the fields that dragonboat sets.
type Config struct {
	Policy      int
	ShouldEvict func(size int, key, value any) bool
	OnEvicted   func(key, value, entry any)
}

// Entry is a session.
type Entry struct{ Key, Value any }

// OrderedCache is an empty table.
type OrderedCache struct{ Config Config }

// NewOrderedCache returns an empty table.
func NewOrderedCache(c Config) *OrderedCache { return &OrderedCache{c} }

// OrderedDo visits no entry. Dragonboat calls it for each snapshot.
func (*OrderedCache) OrderedDo(func(key, value any)) {}

func (*OrderedCache) AddEntry(*Entry)     { panic(unsupported) }
func (*OrderedCache) Get(any) (any, bool) { panic(unsupported) }
func (*OrderedCache) Del(any)             { panic(unsupported) }
