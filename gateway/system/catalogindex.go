package system

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"

	"skein/catalog"
	"skein/internal/base/cowtree"
	"skein/internal/metastore"
)

// maxIndexes bounds the versions in an IndexCache. Each transaction with definitions or a fixed catalog uses its own.
const maxIndexes = 16

// IndexCache has the indexes of the catalog's recently used versions. It derives the index of another version from one
// of those, by the elements that the two do not share. The zero value is empty. It is safe for concurrent use.
type IndexCache struct {
	mu     sync.Mutex
	recent []*catalogIndex // the last used one first
}

func (c *IndexCache) of(meta *metastore.MetaSnapshot, postgreSQL bool) *catalogIndex {
	lists := catalogLists{meta.Tables, meta.Views, meta.Sequences, meta.Objects, meta.Schemas}
	c.mu.Lock()
	defer c.mu.Unlock()
	var nearest *catalogIndex
	for i, x := range c.recent {
		switch {
		case x.postgreSQL != postgreSQL:
		case x.lists.same(lists):
			copy(c.recent[1:], c.recent[:i])
			c.recent[0] = x
			return x
		case nearest == nil || x.lists.distance(lists) < nearest.lists.distance(lists):
			nearest = x
		}
	}
	if nearest == nil {
		nearest = emptyIndex(postgreSQL)
	}
	if last := maxIndexes - 1; len(c.recent) > last {
		if !slices.ContainsFunc(c.recent[:last], func(x *catalogIndex) bool { return x.postgreSQL == c.recent[last].postgreSQL }) {
			last-- // Each protocol keeps an index to derive from.
		}
		c.recent = slices.Delete(c.recent, last, last+1)
	}
	c.recent = slices.Insert(c.recent, 0, nearest.derive(lists))
	return c.recent[0]
}

// indexOf returns the index of a state's catalog.
func indexOf(s *State) *catalogIndex {
	if s.index == nil {
		s.index = cmp.Or(s.Indexes, new(IndexCache)).of(s.Meta, s.PostgreSQL)
	}
	return s.index
}

// catalogLists are the indexed lists of a snapshot.
type catalogLists struct {
	tables, views []*catalog.Table
	sequences     []*metastore.SequenceState
	objects       []*catalog.Object
	schemas       []metastore.Schema
}

func (l catalogLists) same(other catalogLists) bool {
	return sameSlice(l.tables, other.tables) && sameSlice(l.views, other.views) && sameSlice(l.sequences, other.sequences) &&
		sameSlice(l.objects, other.objects) && sameSlice(l.schemas, other.schemas)
}

func sameSlice[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

func (l catalogLists) relations() int { return len(l.tables) + len(l.views) + len(l.sequences) }

// distance estimates how much two versions differ. It ignores a few relations, so that the more recent version wins.
func (l catalogLists) distance(other catalogLists) int {
	const few = 32
	return max(l.relations()-other.relations(), other.relations()-l.relations(), few)
}

// catalogIndex finds the owners of one version of the catalog by their keys. It is immutable, and shares most nodes of
// its tree with the index that it was derived from.
type catalogIndex struct {
	postgreSQL bool
	lists      catalogLists
	entries    cowtree.Set[entry]
	collisions
}

// entry is one key of an owner.
type entry struct {
	key
	owner *owner // nil in a lower bound
	at    int    // in the owner's keys
}

func (e entry) less(other entry) bool {
	switch {
	case e.kind != other.kind:
		return e.kind < other.kind
	case e.number != other.number:
		return e.number < other.number
	case e.text != other.text:
		return e.text < other.text
	case e.owner == nil || other.owner == nil:
		return other.owner != nil
	}
	return e.precedes(other)
}

// precedes orders entries as the catalog lists them.
func (e entry) precedes(other entry) bool {
	return cmp.Or(e.owner.compare(other.owner), e.at-other.at) < 0
}

// emptyIndex returns the index of a new cluster.
func emptyIndex(postgreSQL bool) *catalogIndex {
	x := &catalogIndex{postgreSQL: postgreSQL, entries: cowtree.NewSet(entry.less, cowtree.DefaultDegree)}
	m := keyMaker{postgreSQL: postgreSQL}
	for i, t := range TablesOf(postgreSQL) {
		x.insert(m.systemTable(i, t))
	}
	builtIn := m.schema(catalog.DefaultSchema)
	builtIn.id = 1 // It is not an element of the list.
	x.insert(builtIn)
	return x
}

func (x *catalogIndex) insert(o *owner) {
	for at, k := range o.keys {
		x.entries.Set(entry{k, o, at})
	}
}

// derive returns the index of another version. Calls on the same index must not be concurrent.
func (x *catalogIndex) derive(lists catalogLists) *catalogIndex {
	var d difference
	m, old := keyMaker{postgreSQL: x.postgreSQL}, x.lists
	byID := func(a, b *catalog.Table) int { return cmp.Compare(a.ID, b.ID) }
	compareLists(&d, old.tables, lists.tables, byID, func(t *catalog.Table) *owner { return m.relation(inTables, t) })
	compareLists(&d, old.views, lists.views, byID, func(t *catalog.Table) *owner { return m.relation(inViews, t) })
	compareLists(&d, old.sequences, lists.sequences, func(a, b *metastore.SequenceState) int { return cmp.Compare(a.ID, b.ID) }, m.sequence)
	compareLists(&d, old.objects, lists.objects, func(a, b *catalog.Object) int { return cmp.Compare(a.ID, b.ID) }, m.object)
	compareLists(&d, old.schemas, lists.schemas, func(a, b metastore.Schema) int { return strings.Compare(a.Name, b.Name) },
		func(s metastore.Schema) *owner { return m.schema(s.Name) })

	next := &catalogIndex{postgreSQL: x.postgreSQL, lists: lists, entries: x.entries.Copy()}
	for _, o := range d.removed {
		for at, k := range o.keys {
			next.entries.Delete(entry{k, o, at})
		}
	}
	suspects := map[int64]bool{}
	maps.Copy(suspects, x.contested)
	for _, o := range d.added {
		next.insert(o)
		for _, k := range o.keys[:len(o.parts)] {
			suspects[k.number] = true
		}
	}
	next.collisions = resolveCollisions(next, suspects)
	return next
}

// difference has the owners that only one of two versions has.
type difference struct{ removed, added []*owner }

// compareLists adds the difference of two lists. It is the smallest one if both are sorted.
func compareLists[T comparable](d *difference, before, after []T, order func(a, b T) int, ownerOf func(T) *owner) {
	if sameSlice(before, after) {
		return
	}
	for len(before) > 0 || len(after) > 0 {
		switch both := len(before) > 0 && len(after) > 0; {
		case both && before[0] == after[0]:
			before, after = before[1:], after[1:]
		case len(after) == 0 || both && order(before[0], after[0]) <= 0:
			d.removed, before = append(d.removed, ownerOf(before[0])), before[1:]
		default:
			d.added, after = append(d.added, ownerOf(after[0])), after[1:]
		}
	}
}

// from yields the entries of a key's kind, beginning with that key.
func (x *catalogIndex) from(first key) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		x.entries.Ascend(entry{key: first}, func(e entry) bool { return e.kind == first.kind && yield(e) })
	}
}

// find yields the entries of a key, in the catalog's order.
func (x *catalogIndex) find(k key) iter.Seq[entry] {
	return func(yield func(entry) bool) {
		x.entries.Ascend(entry{key: k}, func(e entry) bool { return e.key == k && yield(e) })
	}
}

// schemas yields the key of each schema whose OID is in a range.
func (x *catalogIndex) schemas(low, high int64) iter.Seq[key] {
	return func(yield func(key) bool) {
		for next, more := (key{kind: bySchema, number: low}), true; more; next.text += "\x00" {
			more = false
			for e := range x.from(next) {
				next, more = e.key, e.number <= high && yield(e.key)
				break
			}
		}
	}
}
