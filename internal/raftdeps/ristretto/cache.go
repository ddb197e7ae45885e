// Package ristretto has the cache that Badger refers to. Skein turns Badger's caches off, so
// this one admits nothing.
package ristretto

import former "github.com/dgraph-io/ristretto"

// Metrics count hits and misses. A nil pointer reports zeros.
type Metrics = former.Metrics

// Config has the fields that Badger sets.
type Config[K, V any] struct {
	NumCounters, MaxCost, BufferItems int64
	Metrics                           bool
	OnExit                            func(V)
}

// Cache is always empty. Its methods accept a nil receiver.
type Cache[K, V any] struct{ Metrics *Metrics }

// NewCache never fails.
func NewCache[K, V any](*Config[K, V]) (*Cache[K, V], error) { return &Cache[K, V]{}, nil }

// Set reports that the value was not admitted.
func (*Cache[K, V]) Set(K, V, int64) bool { return false }

func (*Cache[K, V]) Get(K) (value V, found bool) { return value, false }
func (*Cache[K, V]) Del(K)                       {}
func (*Cache[K, V]) Clear()                      {}
func (*Cache[K, V]) Close()                      {}
func (*Cache[K, V]) MaxCost() int64              { return 0 }
func (*Cache[K, V]) UpdateMaxCost(int64)         {}
