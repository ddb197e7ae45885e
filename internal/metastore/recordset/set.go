package recordset

import (
	"cmp"
	"iter"
	"slices"

	"skein/internal/base/cowtree"
)

// Term is a property under which the index lists records. The caller defines the fields.
type Term struct {
	Field  uint8
	Number uint64
	Text   string
}

type posting[K cmp.Ordered] struct {
	Term
	key K
}

func (a posting[K]) less(b posting[K]) bool {
	switch {
	case a.Field != b.Field:
		return a.Field < b.Field
	case a.Number != b.Number:
		return a.Number < b.Number
	case a.Text != b.Text:
		return a.Text < b.Text
	}
	return a.key < b.key
}

// degree keeps the nodes small, because the first write after a Clone copies a path of them.
const degree = 16

// Set maps keys to immutable values. The zero value of V stands for an absent record, and no key is below that of K.
type Set[K cmp.Ordered, V comparable] struct {
	values cowtree.Map[K, V]
	index  cowtree.Set[posting[K]]
	terms  func(V) []Term
	// begin is nil except in a clone. end is the entry that the next change fills.
	begin, end *logEntry[K, V]
	branch     branch[K, V]
}

// New returns an empty Set that indexes each value under its terms. The function may be nil.
func New[K cmp.Ordered, V comparable](terms func(V) []Term) *Set[K, V] {
	return &Set[K, V]{
		values: cowtree.NewMap[K, V](degree), terms: terms, end: &logEntry[K, V]{},
		index: cowtree.NewSet(posting[K].less, degree),
	}
}

// Clone returns an independent copy in constant time. The clone of a branch is a branch of the same origin.
func (s *Set[K, V]) Clone() *Set[K, V] {
	log := &logEntry[K, V]{}
	return &Set[K, V]{values: s.values.Copy(), index: s.index.Copy(), terms: s.terms, begin: log, end: log, branch: s.branch}
}

// Len returns the number of records.
func (s *Set[K, V]) Len() int { return s.values.Len() }

// Get returns the value of a key, or the zero value.
func (s *Set[K, V]) Get(key K) V {
	v, _ := s.Lookup(key)
	return v
}

// Lookup is Get, and also reports whether the record exists.
func (s *Set[K, V]) Lookup(key K) (V, bool) {
	if r := s.branch.reads; r != nil {
		r.keys[key] = true
	}
	return s.values.Get(key)
}

// Put stores a value and returns the former one. The zero value deletes the record.
func (s *Set[K, V]) Put(key K, v V) (was V) {
	if v == *new(V) {
		was, _ = s.values.Delete(key)
	} else {
		was, _ = s.values.Set(key, v)
	}
	if before, after := s.termsOf(was), s.termsOf(v); !slices.Equal(before, after) {
		for _, t := range before {
			s.index.Delete(posting[K]{t, key})
		}
		for _, t := range after {
			s.index.Set(posting[K]{t, key})
		}
	}
	*s.end = logEntry[K, V]{Change[K, V]{key, was, v}, &logEntry[K, V]{}}
	s.end = s.end.next
	return was
}

// Delete removes a record if it exists.
func (s *Set[K, V]) Delete(key K) { s.Put(key, *new(V)) }

func (s *Set[K, V]) termsOf(v V) []Term {
	if s.terms == nil || v == *new(V) {
		return nil
	}
	return s.terms(v)
}

// All yields the values by key. The Set must not change meanwhile.
func (s *Set[K, V]) All() iter.Seq[V] {
	if r := s.branch.reads; r != nil {
		r.all = true
	}
	return func(yield func(V) bool) { s.values.Scan(func(_ K, v V) bool { return yield(v) }) }
}

// Keys yields the keys of the records that have a term, in order. The Set must not change meanwhile.
func (s *Set[K, V]) Keys(t Term) iter.Seq[K] {
	if r := s.branch.reads; r != nil {
		r.terms[t] = true
	}
	return func(yield func(K) bool) {
		s.index.Ascend(posting[K]{Term: t}, func(p posting[K]) bool { return p.Term == t && yield(p.key) })
	}
}

// Find returns the values that have one of some terms, by key.
func (s *Set[K, V]) Find(terms ...Term) []V { return s.Select(nil, terms) }

// Select returns the values that have one of some keys or terms, by key.
func (s *Set[K, V]) Select(keys []K, terms []Term) (list []V) {
	keys = slices.Clone(keys)
	for _, t := range terms {
		keys = slices.AppendSeq(keys, s.Keys(t))
	}
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		if v, ok := s.Lookup(key); ok {
			list = append(list, v)
		}
	}
	return list
}
