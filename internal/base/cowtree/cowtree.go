// Package cowtree has copy-on-write B-trees. They are not safe for concurrent use, except that a tree which no longer
// changes may be read by many goroutines. Copy counts as a change.
//
// The trees are those of tidwall/btree, behind interfaces to keep the build short. Go compiles all methods of an
// instantiated generic type again in each package that can reach the type, even through a private field. The catalog's
// trees are within reach of about fifty packages, and each instance has over a hundred methods.
package cowtree

import (
	"cmp"

	"github.com/tidwall/btree"
)

// Set is an ordered set.
type Set[T any] interface {
	// Set adds an item, or replaces the one that is neither less nor greater, and returns that one.
	Set(item T) (was T, existed bool)
	Delete(item T) (was T, existed bool)
	// Ascend yields the items from the first one that is not less than pivot, until yield returns false.
	Ascend(pivot T, yield func(T) bool)
	Len() int
	// Copy returns an independent set in constant time.
	Copy() Set[T]
}

// NewSet returns an empty set. A node has up to twice degree items, and the first write after a Copy copies a path of nodes.
func NewSet[T any](less func(a, b T) bool, degree int) Set[T] {
	return set[T]{btree.NewBTreeGOptions(less, btree.Options{Degree: degree, NoLocks: true})}
}

// DefaultDegree suits a tree that is read far more often than it is copied.
const DefaultDegree = 32

type set[T any] struct{ tree *btree.BTreeG[T] }

func (s set[T]) Set(item T) (T, bool)               { return s.tree.Set(item) }
func (s set[T]) Delete(item T) (T, bool)            { return s.tree.Delete(item) }
func (s set[T]) Ascend(pivot T, yield func(T) bool) { s.tree.Ascend(pivot, yield) }
func (s set[T]) Len() int                           { return s.tree.Len() }
func (s set[T]) Copy() Set[T]                       { return set[T]{s.tree.Copy()} }

// Map is an ordered map.
type Map[K cmp.Ordered, V any] interface {
	Get(key K) (value V, exists bool)
	Set(key K, value V) (was V, existed bool)
	Delete(key K) (was V, existed bool)
	// Scan yields all entries by key, until yield returns false.
	Scan(yield func(K, V) bool)
	Len() int
	// Copy returns an independent map in constant time.
	Copy() Map[K, V]
}

// NewMap returns an empty map. NewSet explains degree.
func NewMap[K cmp.Ordered, V any](degree int) Map[K, V] {
	return orderedMap[K, V]{btree.NewMap[K, V](degree)}
}

type orderedMap[K cmp.Ordered, V any] struct{ tree *btree.Map[K, V] }

func (m orderedMap[K, V]) Get(key K) (V, bool)          { return m.tree.Get(key) }
func (m orderedMap[K, V]) Set(key K, value V) (V, bool) { return m.tree.Set(key, value) }
func (m orderedMap[K, V]) Delete(key K) (V, bool)       { return m.tree.Delete(key) }
func (m orderedMap[K, V]) Scan(yield func(K, V) bool)   { m.tree.Scan(yield) }
func (m orderedMap[K, V]) Len() int                     { return m.tree.Len() }
func (m orderedMap[K, V]) Copy() Map[K, V]              { return orderedMap[K, V]{m.tree.Copy()} }
