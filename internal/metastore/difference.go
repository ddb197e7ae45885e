package metastore

import (
	"cmp"
	"maps"
	"slices"

	"skein/catalog"
)

// Difference is a transaction's changes to a list of objects that is sorted by key.
type Difference[T any, K cmp.Ordered] struct {
	// Changed are new or changed.
	Changed []T `json:"changed,omitempty"`
	Dropped []K `json:"dropped,omitempty"`
}

func find[T any, K cmp.Ordered](sorted []T, k K, key func(T) K) (found T, ok bool) {
	at, ok := slices.BinarySearchFunc(sorted, k, func(o T, k K) int { return cmp.Compare(key(o), k) })
	if ok {
		found = sorted[at]
	}
	return found, ok
}

// apply returns the committed objects with the difference. It passes each changed object through merge,
// with the committed one of its key or the zero value.
func (d Difference[T, K]) apply(committed []T, key func(T) K, merge func(changed, committed T) T) []T {
	if len(d.Changed)+len(d.Dropped) == 0 {
		return committed
	}
	list := slices.DeleteFunc(slices.Clone(committed), func(o T) bool {
		_, changed := find(d.Changed, key(o), key)
		_, dropped := slices.BinarySearch(d.Dropped, key(o))
		return changed || dropped
	})
	for _, o := range d.Changed {
		was, _ := find(committed, key(o), key)
		list = append(list, merge(o, was))
	}
	slices.SortFunc(list, func(a, b T) int { return cmp.Compare(key(a), key(b)) })
	return list
}

// The functions below apply a Preview to the lists of a snapshot. Access rights stay as committed, so that an open
// transaction does not escape a REVOKE.

func (p *Preview) objects(s *MetaSnapshot) []*catalog.Object {
	d := Difference[*catalog.Object, catalog.ObjectID]{p.Objects, p.DroppedObjects}
	return d.apply(s.Objects, func(o *catalog.Object) catalog.ObjectID { return o.ID }, func(changed, committed *catalog.Object) *catalog.Object {
		o := *changed
		if committed != nil {
			o.ACL = committed.ACL
		}
		return &o
	})
}

func (p *Preview) schemas(s *MetaSnapshot) []Schema {
	return p.Schemas.apply(s.Schemas, func(c Schema) string { return c.Name }, func(changed, committed Schema) Schema {
		if committed.Name == "" || slices.Contains(p.ReplacedSchemas, committed.ID) {
			return changed
		}
		return committed // It may be one that another session has created since.
	})
}

func (p *Preview) sequences(s *MetaSnapshot) []*SequenceState {
	return p.Sequences.apply(s.Sequences, func(q *SequenceState) catalog.SequenceID { return q.ID }, func(changed, committed *SequenceState) *SequenceState {
		q := *changed
		if committed != nil {
			q.ACL, q.Version, q.Last, q.Called = committed.ACL, committed.Version, committed.Last, committed.Called
		}
		if own := p.Positions[q.ID]; own != nil {
			q.Last, q.Called = own.Now()
		}
		return &q
	})
}

func (p *Preview) users(s *MetaSnapshot) []User {
	return p.Users.apply(s.Users, func(u User) string { return u.Name }, func(changed, committed User) User {
		if changed.ID == committed.ID {
			changed.Superuser, changed.BypassRLS, changed.PasswordHash = committed.Superuser, committed.BypassRLS, committed.PasswordHash
		}
		return changed
	})
}

func (p *Preview) comments(s *MetaSnapshot) map[string]string {
	if len(p.Comments) == 0 {
		return s.Comments
	}
	all := map[string]string{}
	maps.Copy(all, s.Comments)
	maps.Copy(all, p.Comments)
	maps.DeleteFunc(all, func(_, text string) bool { return text == "" })
	return all
}
