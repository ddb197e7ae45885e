package metastore

import (
	"cmp"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/base/sorted"
)

// ChangeSet has the sorted keys of the elements that were added to, changed in or removed from the fields of a
// MetaSnapshot with the same names. Its lists are replaced, never modified.
type ChangeSet struct {
	Tables     []catalog.TableID    `json:"tables,omitempty"`
	Hidden     []catalog.TableID    `json:"hidden,omitempty"`
	Internal   []catalog.TableID    `json:"internal,omitempty"`
	Retired    []catalog.TableID    `json:"retired,omitempty"`
	Views      []catalog.TableID    `json:"views,omitempty"`
	Histories  []catalog.TableID    `json:"histories,omitempty"`
	Sequences  []catalog.SequenceID `json:"sequences,omitempty"`
	Objects    []catalog.ObjectID   `json:"objects,omitempty"`
	Successors []catalog.TabletID   `json:"successors,omitempty"`
	Bounds     []catalog.TabletID   `json:"bounds,omitempty"`
	Schemas    []string             `json:"schemas,omitempty"`
	Users      []string             `json:"users,omitempty"`
	Comments   []string             `json:"comments,omitempty"`
	Stamps     []uint64             `json:"stamps,omitempty"`
}

// keyedField is a field of MetaSnapshot that ChangeSet tracks.
type keyedField interface {
	// compare adds the keys in which two snapshots differ.
	compare(c *ChangeSet, before, after *MetaSnapshot)
	// merge sets the keys to those of several sets.
	merge(c *ChangeSet, sets []*ChangeSet)
	count(c *ChangeSet) int
	// narrow leaves only the changed elements in a snapshot.
	narrow(s *MetaSnapshot, c *ChangeSet)
	// widen reverses narrow, with the unchanged elements of known.
	widen(s *MetaSnapshot, c *ChangeSet, known *MetaSnapshot)
}

var keyedFields = []keyedField{
	keyedList(relationList.Order, func(s *MetaSnapshot) *[]*catalog.Table { return &s.Tables }, func(c *ChangeSet) *[]catalog.TableID { return &c.Tables }),
	keyedList(hiddenList.Order, func(s *MetaSnapshot) *[]HiddenTable { return &s.Hidden }, func(c *ChangeSet) *[]catalog.TableID { return &c.Hidden }),
	keyedList(relationList.Order, func(s *MetaSnapshot) *[]*catalog.Table { return &s.Internal }, func(c *ChangeSet) *[]catalog.TableID { return &c.Internal }),
	keyedList(retiredList.Order, func(s *MetaSnapshot) *[]RetiredTable { return &s.Retired }, func(c *ChangeSet) *[]catalog.TableID { return &c.Retired }),
	keyedList(relationList.Order, func(s *MetaSnapshot) *[]*catalog.Table { return &s.Views }, func(c *ChangeSet) *[]catalog.TableID { return &c.Views }),
	keyedList(sequenceList.Order, func(s *MetaSnapshot) *[]*SequenceState { return &s.Sequences }, func(c *ChangeSet) *[]catalog.SequenceID { return &c.Sequences }),
	keyedList(objectList.Order, func(s *MetaSnapshot) *[]*catalog.Object { return &s.Objects }, func(c *ChangeSet) *[]catalog.ObjectID { return &c.Objects }),
	keyedList(successorList, func(s *MetaSnapshot) *[]Successor { return &s.Successors }, func(c *ChangeSet) *[]catalog.TabletID { return &c.Successors }),
	keyedList(boundsList, func(s *MetaSnapshot) *[]*catalog.TabletBounds { return &s.Bounds }, func(c *ChangeSet) *[]catalog.TabletID { return &c.Bounds }),
	keyedList(schemaList.Order, func(s *MetaSnapshot) *[]Schema { return &s.Schemas }, func(c *ChangeSet) *[]string { return &c.Schemas }),
	keyedList(userList, func(s *MetaSnapshot) *[]User { return &s.Users }, func(c *ChangeSet) *[]string { return &c.Users }),
	keyedList(stampList, func(s *MetaSnapshot) *[]Stamp { return &s.Stamps }, func(c *ChangeSet) *[]uint64 { return &c.Stamps }),
	keyedMap(func(s *MetaSnapshot) *map[catalog.TableID]*catalog.History { return &s.Histories }, func(c *ChangeSet) *[]catalog.TableID { return &c.Histories }),
	keyedMap(func(s *MetaSnapshot) *map[string]string { return &s.Comments }, func(c *ChangeSet) *[]string { return &c.Comments }),
}

// collection implements keyedField for a field of the type C.
type collection[C any, K cmp.Ordered] struct {
	field   func(*MetaSnapshot) *C
	keys    func(*ChangeSet) *[]K
	changed func(before, after C) []K
	pick    func(all C, keys []K) C
	patch   func(all C, removed []K, put C) C
}

func (f collection[C, K]) compare(c *ChangeSet, before, after *MetaSnapshot) {
	known := *f.keys(c)
	more := slices.DeleteFunc(f.changed(*f.field(before), *f.field(after)), func(key K) bool {
		_, found := slices.BinarySearch(known, key)
		return found
	})
	if len(more) > 0 {
		*f.keys(c) = union(known, more)
	}
}

func (f collection[C, K]) merge(c *ChangeSet, sets []*ChangeSet) {
	var all []K
	for _, set := range sets {
		all = append(all, *f.keys(set)...)
	}
	*f.keys(c) = union(all)
}

func (f collection[C, K]) count(c *ChangeSet) int { return len(*f.keys(c)) }

func (f collection[C, K]) narrow(s *MetaSnapshot, c *ChangeSet) {
	*f.field(s) = f.pick(*f.field(s), *f.keys(c))
}

func (f collection[C, K]) widen(s *MetaSnapshot, c *ChangeSet, known *MetaSnapshot) {
	*f.field(s) = f.patch(*f.field(known), *f.keys(c), *f.field(s))
}

func keyedList[T any, K cmp.Ordered](order sorted.Order[T, K], field func(*MetaSnapshot) *[]T, keys func(*ChangeSet) *[]K) keyedField {
	return collection[[]T, K]{
		field: field, keys: keys, patch: order.Patch,
		changed: func(before, after []T) []K { return changedKeys(order, before, after) },
		pick: func(all []T, keys []K) (picked []T) {
			for _, key := range keys {
				if e, ok := order.Find(all, key); ok {
					picked = append(picked, e)
				}
			}
			return picked
		},
	}
}

func changedKeys[T any, K cmp.Ordered](order sorted.Order[T, K], before, after []T) (keys []K) {
	for i, j := range order.Changes(before, after) {
		if j < 0 {
			keys = append(keys, order.Key(before[i]))
		} else {
			keys = append(keys, order.Key(after[j]))
		}
	}
	return keys
}

func keyedMap[K cmp.Ordered, V comparable](field func(*MetaSnapshot) *map[K]V, keys func(*ChangeSet) *[]K) keyedField {
	return collection[map[K]V, K]{field: field, keys: keys, changed: changedEntries[K, V], pick: pickEntries[K, V], patch: patchEntries[K, V]}
}

func changedEntries[K comparable, V comparable](before, after map[K]V) (keys []K) {
	if sameMap(before, after) {
		return nil
	}
	kept := 0
	for key, is := range after {
		was, ok := before[key]
		if ok {
			kept++
		}
		if !ok || was != is {
			keys = append(keys, key)
		}
	}
	if kept == len(before) {
		return keys
	}
	for key := range before {
		if _, ok := after[key]; !ok {
			keys = append(keys, key)
		}
	}
	return keys
}

func pickEntries[K comparable, V any](all map[K]V, keys []K) map[K]V {
	picked := map[K]V{}
	for _, key := range keys {
		if value, ok := all[key]; ok {
			picked[key] = value
		}
	}
	return picked
}

func patchEntries[K comparable, V any](all map[K]V, removed []K, put map[K]V) map[K]V {
	if len(removed)+len(put) == 0 {
		return all
	}
	if len(all) == 0 {
		return put
	}
	all = maps.Clone(all)
	for _, key := range removed {
		delete(all, key)
	}
	maps.Copy(all, put)
	return all
}

// union returns a new sorted list of the distinct keys.
func union[K cmp.Ordered](lists ...[]K) []K {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}
