// Package sorted searches, compares and patches immutable lists that are sorted by a unique key.
//
// Versions of such a list share their unchanged elements. A comparison skips those without reading their keys, and a
// patch copies them in blocks. For pointers, each takes about a nanosecond per element.
package sorted

import (
	"cmp"
	"iter"
	"slices"
)

// Order describes the lists of one element type.
type Order[T any, K cmp.Ordered] struct {
	Key func(T) K
	// common returns the length of the common prefix.
	common func(a, b []T) int
}

// By returns the order of elements that are unchanged if they are equal.
func By[T comparable, K cmp.Ordered](key func(T) K) Order[T, K] {
	return Order[T, K]{key, func(a, b []T) (n int) {
		for n < len(a) && n < len(b) && a[n] == b[n] {
			n++
		}
		return n
	}}
}

// ByFunc is By for elements that need a function to compare them.
func ByFunc[T any, K cmp.Ordered](key func(T) K, equal func(a, b *T) bool) Order[T, K] {
	return Order[T, K]{key, func(a, b []T) (n int) {
		for n < len(a) && n < len(b) && equal(&a[n], &b[n]) {
			n++
		}
		return n
	}}
}

// Same reports whether two slices are the same memory, or both empty.
func Same[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// Search returns the position that a key has or would have.
func (o Order[T, K]) Search(list []T, key K) (at int, found bool) {
	return slices.BinarySearchFunc(list, key, func(e T, key K) int { return cmp.Compare(o.Key(e), key) })
}

// Find returns the element with a key.
func (o Order[T, K]) Find(list []T, key K) (e T, found bool) {
	at, found := o.Search(list, key)
	if found {
		e = list[at]
	}
	return e, found
}

// Changes yields the positions in both lists of each key whose element differs, in order. A position is -1 if that list
// lacks the key.
func (o Order[T, K]) Changes(before, after []T) iter.Seq2[int, int] {
	return func(yield func(int, int) bool) {
		for i, j, more := 0, 0, !Same(before, after); more; {
			n := o.common(before[i:], after[j:])
			switch i, j = i+n, j+n; {
			case i == len(before) && j == len(after):
				return
			case j == len(after) || i < len(before) && o.Key(before[i]) < o.Key(after[j]):
				more = yield(i, -1)
				i++
			case i == len(before) || o.Key(after[j]) < o.Key(before[i]):
				more = yield(-1, j)
				j++
			default:
				more = yield(i, j)
				i, j = i+1, j+1
			}
		}
	}
}

// Patch returns a list without the removed keys, and then with the elements of put. Both must be sorted. If both are
// empty, it returns the list itself.
func (o Order[T, K]) Patch(list []T, removed []K, put []T) []T {
	if len(removed)+len(put) == 0 {
		return list
	}
	out := make([]T, 0, len(list)+len(put))
	skip := func(key K) {
		at, found := o.Search(list, key)
		if out, list = append(out, list[:at]...), list[at:]; found {
			list = list[1:]
		}
	}
	for _, e := range put {
		for ; len(removed) > 0 && removed[0] <= o.Key(e); removed = removed[1:] {
			skip(removed[0])
		}
		skip(o.Key(e))
		out = append(out, e)
	}
	for _, key := range removed {
		skip(key)
	}
	return slices.Clip(append(out, list...))
}
