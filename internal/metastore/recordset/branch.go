package recordset

import (
	"cmp"
	"slices"
)

// branch ties a clone to the Set whose later changes it follows. It is zero in other Sets.
type branch[K cmp.Ordered, V comparable] struct {
	origin *Set[K, V]
	cursor Cursor[K, V]
	reads  *readSet[K] // shared with the branch's clones
}

// readSet has what was looked up, whether or not it was found.
type readSet[K cmp.Ordered] struct {
	keys  map[K]bool
	terms map[Term]bool
	all   bool
}

// Follow makes a new clone a branch of its origin.
func (s *Set[K, V]) Follow(origin *Set[K, V]) {
	s.branch = branch[K, V]{origin, Cursor[K, V]{origin.end}, &readSet[K]{keys: map[K]bool{}, terms: map[Term]bool{}}}
}

// Upstream is a change of a branch's origin.
type Upstream[K cmp.Ordered, V comparable] struct {
	Change[K, V]
	// Own is the value in the branch.
	Own V
	// Read says that a lookup in the branch would have had another result after the change.
	Read bool
}

// Written reports whether the branch has changed the record too.
func (u Upstream[K, V]) Written() bool { return u.Own != u.Was }

// Conflicts reports whether the order of the change and of the branch's changes matters.
func (u Upstream[K, V]) Conflicts() bool { return u.Read || u.Written() }

// Pull returns the changes of a branch's origin since the last call. The caller applies them or drops the branch.
func (s *Set[K, V]) Pull() (list []Upstream[K, V]) {
	r := s.branch.reads
	searched := func(v V) bool { return slices.ContainsFunc(s.termsOf(v), func(t Term) bool { return r.terms[t] }) }
	for _, c := range s.branch.cursor.Advance(s.branch.origin) {
		own, _ := s.values.Get(c.Key)
		list = append(list, Upstream[K, V]{c, own, r.all || r.keys[c.Key] || searched(c.Was) || searched(c.Now)})
	}
	return list
}

// Rebase applies the result of Pull. It reports false at a conflict, and the branch is then useless.
func (s *Set[K, V]) Rebase() bool {
	for _, u := range s.Pull() {
		if u.Conflicts() {
			return false
		}
		s.Put(u.Key, u.Now)
	}
	return true
}
