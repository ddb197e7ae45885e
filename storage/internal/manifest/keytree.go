package manifest

import "bytes"

// KeyTree is an interval tree over the primary key ranges of a manifest's segments.
// It is a treap ordered by lower bound, in which each node stores the greatest upper
// bound of its subtree (Cormen et al., Introduction to Algorithms, chapter on
// augmenting data structures). The tree is persistent: a change copies one path. Nil
// is the empty tree.
//
// A segment is identified by its Entry.Key, which deletions do not change.
type KeyTree struct {
	min, max    []byte
	first       uint64
	top         []byte // greatest max of the subtree
	left, right *KeyTree
}

// priority decides which of two nodes is above the other: the first row's id,
// mixed (splitmix64's finalizer).
func (t *KeyTree) priority() uint64 {
	x := t.first + 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func (t *KeyTree) less(min []byte, first uint64) bool {
	c := bytes.Compare(t.min, min)
	return c < 0 || (c == 0 && t.first < first)
}

// with returns the node with other children.
func (t *KeyTree) with(left, right *KeyTree) *KeyTree {
	n := &KeyTree{min: t.min, max: t.max, first: t.first, top: t.max, left: left, right: right}
	for _, c := range []*KeyTree{left, right} {
		if c != nil && bytes.Compare(c.top, n.top) > 0 {
			n.top = c.top
		}
	}
	return n
}

// Add returns the tree with a segment added. The segment must not be in the tree. A
// segment without a key index is ignored.
func (t *KeyTree) Add(s *Entry) *KeyTree {
	k := s.Meta.Key
	if k == nil {
		return t
	}
	return t.insert(&KeyTree{min: k.Min, max: k.Max, first: s.Key(), top: k.Max})
}

func (t *KeyTree) insert(n *KeyTree) *KeyTree {
	switch {
	case t == nil:
		return n
	case n.priority() > t.priority():
		return n.with(t.split(n.min, n.first))
	case t.less(n.min, n.first):
		return t.with(t.left, t.right.insert(n))
	}
	return t.with(t.left.insert(n), t.right)
}

// split returns the nodes below a place and the others.
func (t *KeyTree) split(min []byte, first uint64) (below, rest *KeyTree) {
	if t == nil {
		return nil, nil
	}
	if t.less(min, first) {
		below, rest = t.right.split(min, first)
		return t.with(t.left, below), rest
	}
	below, rest = t.left.split(min, first)
	return below, t.with(rest, t.right)
}

// Remove returns the tree without a segment.
func (t *KeyTree) Remove(s *Entry) *KeyTree {
	if s.Meta.Key == nil {
		return t
	}
	return t.delete(s.Meta.Key.Min, s.Key())
}

func (t *KeyTree) delete(min []byte, first uint64) *KeyTree {
	switch {
	case t == nil:
		return nil
	case t.first == first && bytes.Equal(t.min, min):
		return joinTrees(t.left, t.right)
	case t.less(min, first):
		return t.with(t.left, t.right.delete(min, first))
	}
	return t.with(t.left.delete(min, first), t.right)
}

// joinTrees joins two trees of which the first lies before the second.
func joinTrees(a, b *KeyTree) *KeyTree {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	case a.priority() > b.priority():
		return a.with(a.left, joinTrees(a.right, b))
	}
	return b.with(joinTrees(a, b.left), b.right)
}

// Overlapping visits the segments whose key ranges intersect [lo, hi]. Among
// segments with the same minimum key, the newest comes first. It stops and returns
// false when visit returns false.
func (t *KeyTree) Overlapping(lo, hi []byte, visit func(first uint64) bool) bool {
	if t == nil || bytes.Compare(t.top, lo) < 0 {
		return true
	}
	if bytes.Compare(t.min, hi) <= 0 {
		if !t.right.Overlapping(lo, hi, visit) {
			return false
		}
		if bytes.Compare(t.max, lo) >= 0 && !visit(t.first) {
			return false
		}
	}
	return t.left.Overlapping(lo, hi, visit)
}
