package metastore

import (
	"cmp"
	"iter"
	"slices"
	"sync"

	"skein/internal/base/cowtree"
	"skein/internal/base/sorted"
)

// listKind describes one of the sorted lists of a snapshot.
type listKind[T any, K cmp.Ordered] struct {
	sorted.Order[T, K]
	// terms appends the terms under which an element is indexed. It is nil if the list is searched only by its key.
	terms func([]term, T) []term
}

// listIndex is an inverted index of one version of a list. It is immutable, and shares its nodes with other versions.
type listIndex[T any, K cmp.Ordered] struct {
	list     []T
	postings cowtree.Set[posting[K]]
	copying  sync.Mutex // Copy writes a field of postings that searches do not read.
}

type posting[K cmp.Ordered] struct {
	term term
	key  K
}

func (a posting[K]) less(b posting[K]) bool {
	return a.term < b.term || a.term == b.term && a.key < b.key
}

// covers reports whether an index, which may be nil, is that of a list.
func (x *listIndex[T, K]) covers(list []T) bool { return x != nil && sorted.Same(x.list, list) }

// indexList derives the index of a list from that of another version, which may be nil. It returns nil if the list is not sorted.
// It is no method of listKind, for the reason that package cowtree gives.
func indexList[T any, K cmp.Ordered](k listKind[T, K], list []T, old *listIndex[T, K]) *listIndex[T, K] {
	if old.covers(list) {
		return old
	}
	if old == nil {
		old = &listIndex[T, K]{postings: cowtree.NewSet(posting[K].less, cowtree.DefaultDegree)}
	}
	old.copying.Lock()
	postings := old.postings.Copy()
	old.copying.Unlock()
	ascends := func(at int) bool { return at <= 0 || at == len(list) || k.Key(list[at-1]) < k.Key(list[at]) }
	var before, after []term
	for i, j := range k.Changes(old.list, list) {
		if !ascends(j) || !ascends(j+1) {
			return nil
		}
		if before, after = k.termsAt(before[:0], old.list, i), k.termsAt(after[:0], list, j); slices.Equal(before, after) {
			continue
		}
		for _, t := range before {
			postings.Delete(posting[K]{t, k.Key(old.list[i])})
		}
		for _, t := range after {
			postings.Set(posting[K]{t, k.Key(list[j])})
		}
	}
	return &listIndex[T, K]{list: list, postings: postings}
}

func (k listKind[T, K]) termsAt(terms []term, list []T, at int) []term {
	if at < 0 || k.terms == nil {
		return terms
	}
	return k.terms(terms, list[at])
}

// find returns the element with a key. A list without an index need not be sorted.
func (k listKind[T, K]) find(list []T, x *listIndex[T, K], key K) (T, bool) {
	e, found := k.Find(list, key)
	if !found && !x.covers(list) {
		if at := slices.IndexFunc(list, func(e T) bool { return k.Key(e) == key }); at >= 0 {
			return list[at], true
		}
	}
	return e, found
}

// candidates yields the elements that may have a term, in the order of the list. Without an index, those are all.
func (k listKind[T, K]) candidates(list []T, x *listIndex[T, K], t term) iter.Seq[T] {
	return func(yield func(T) bool) {
		if !x.covers(list) {
			slices.Values(list)(yield)
			return
		}
		x.postings.Ascend(posting[K]{term: t}, func(p posting[K]) bool {
			if p.term != t {
				return false
			}
			e, _ := k.Find(list, p.key)
			return yield(e)
		})
	}
}

// first returns the first element that matches. Every element that matches must have the term.
func (k listKind[T, K]) first(list []T, x *listIndex[T, K], t term, matches func(T) bool) (none T, found bool) {
	for e := range k.candidates(list, x, t) {
		if matches(e) {
			return e, true
		}
	}
	return none, false
}

// all is like first, but returns a new list of all matches.
func (k listKind[T, K]) all(list []T, x *listIndex[T, K], t term, matches func(T) bool) (found []T) {
	for e := range k.candidates(list, x, t) {
		if matches(e) {
			found = append(found, e)
		}
	}
	return found
}
