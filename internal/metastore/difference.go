package metastore

import (
	"cmp"
	"slices"

	"skein/internal/base/sorted"
)

// Difference is a transaction's changes to a list of objects that is sorted by key.
type Difference[T any, K cmp.Ordered] struct {
	// Changed are new or changed.
	Changed []T `json:"changed,omitempty"`
	Dropped []K `json:"dropped,omitempty"`
}

func keyOrder[K cmp.Ordered]() sorted.Order[K, K] { return sorted.By(func(k K) K { return k }) }

// The operations on Difference and overlaid are functions. As methods, they would be compiled again in each package that
// uses a MetaSnapshot. See package cowtree.

// amend returns the difference in which next replaces all that d says of some keys.
func amend[T any, K cmp.Ordered](d Difference[T, K], o sorted.Order[T, K], keys []K, next Difference[T, K]) Difference[T, K] {
	return Difference[T, K]{o.Patch(d.Changed, keys, next.Changed), keyOrder[K]().Patch(d.Dropped, keys, next.Dropped)}
}

// amendedKeys returns the keys of which d says something else than old.
func amendedKeys[T any, K cmp.Ordered](d Difference[T, K], o sorted.Order[T, K], old Difference[T, K]) []K {
	return append(differingKeys(o, old.Changed, d.Changed), differingKeys(keyOrder[K](), old.Dropped, d.Dropped)...)
}

func differingKeys[T any, K cmp.Ordered](o sorted.Order[T, K], before, after []T) (keys []K) {
	for i, j := range o.Changes(before, after) {
		if i >= 0 {
			keys = append(keys, o.Key(before[i]))
		} else {
			keys = append(keys, o.Key(after[j]))
		}
	}
	return keys
}

// overlaid is a committed list with a Difference.
type overlaid[T comparable, K cmp.Ordered] struct {
	committed, list []T
	difference      Difference[T, K]
}

// reapply returns the list for other inputs, and the elements that are new in it. It looks only at the keys whose inputs
// differ from those of the last call, and at the stale ones. merge gets each changed object with the committed one or
// the zero value, and may return the zero value to leave it out.
func reapply[T comparable, K cmp.Ordered](
	l *overlaid[T, K], o sorted.Order[T, K], committed []T, d Difference[T, K], stale []K, merge func(changed, committed T) T,
) (list, put []T) {
	if len(l.difference.Changed)+len(l.difference.Dropped) == 0 {
		l.committed, l.list = committed, committed
	}
	keys := slices.Concat(stale, amendedKeys(d, o, l.difference), differingKeys(o, l.committed, committed))
	slices.Sort(keys)
	var removed []K
	var none T
	for _, key := range slices.Compact(keys) {
		e, _ := o.Find(committed, key)
		if changed, ok := o.Find(d.Changed, key); ok {
			e = merge(changed, e)
		} else if _, dropped := slices.BinarySearch(d.Dropped, key); dropped {
			e = none
		}
		switch was, _ := o.Find(l.list, key); e {
		case was:
		case none:
			removed = append(removed, key)
		default:
			put = append(put, e)
		}
	}
	l.committed, l.difference, l.list = committed, d, o.Patch(l.list, removed, put)
	return l.list, put
}
