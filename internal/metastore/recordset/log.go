package recordset

import (
	"cmp"
	"slices"
)

// Change has the values of a record before and after some writes.
type Change[K cmp.Ordered, V comparable] struct {
	Key      K
	Was, Now V
}

// logEntry links only to later entries, so the garbage collector frees those that all cursors have passed.
type logEntry[K cmp.Ordered, V comparable] struct {
	Change[K, V]
	next *logEntry[K, V]
}

// Cursor is a position in the log of a Set. It retains all later changes, so its owner must advance or drop it.
type Cursor[K cmp.Ordered, V comparable] struct{ at *logEntry[K, V] }

// Advance returns the net changes of a Set since the last call, by key. For the zero Cursor all records are new.
func (c *Cursor[K, V]) Advance(s *Set[K, V]) (changes []Change[K, V]) {
	from := c.at
	c.at = s.end
	if from == nil {
		changes = make([]Change[K, V], 0, s.Len())
		for key, v := range s.values.Scan {
			changes = append(changes, Change[K, V]{Key: key, Now: v})
		}
		return changes
	}
	for e := from; e != s.end; e = e.next {
		changes = append(changes, e.Change)
	}
	slices.SortStableFunc(changes, func(a, b Change[K, V]) int { return cmp.Compare(a.Key, b.Key) })
	net := changes[:0]
	for _, change := range changes {
		if n := len(net); n > 0 && net[n-1].Key == change.Key {
			net[n-1].Now = change.Now
		} else {
			net = append(net, change)
		}
	}
	return slices.DeleteFunc(net, func(c Change[K, V]) bool { return c.Was == c.Now })
}

// Changes returns the net changes of a clone since it was made, by key.
func (s *Set[K, V]) Changes() []Change[K, V] { return (&Cursor[K, V]{s.begin}).Advance(s) }
