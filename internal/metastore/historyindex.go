package metastore

import (
	"reflect"
	"slices"
	"sync"

	"skein/catalog"
)

// historyIndex finds tables by what MetaSnapshot.Histories says of them. It is built on its first use, because few
// versions are asked about the past.
type historyIndex struct {
	histories map[catalog.TableID]*catalog.History
	built     sync.Once
	lineages  map[catalog.TableID][]catalog.TableID
	names     map[[2]string][]catalog.TableID // by former schema and name
}

// of returns the index of some histories. That is x, which may be nil, if it has the same map.
func (x *historyIndex) of(histories map[catalog.TableID]*catalog.History) *historyIndex {
	if x != nil && sameMap(x.histories, histories) {
		return x
	}
	return &historyIndex{histories: histories}
}

func sameMap[K comparable, V any](a, b map[K]V) bool {
	return reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer()
}

func indexedHistories(s *MetaSnapshot) *historyIndex {
	x := s.by.histories.of(s.Histories)
	x.built.Do(func() {
		x.lineages, x.names = map[catalog.TableID][]catalog.TableID{}, map[[2]string][]catalog.TableID{}
		for id, h := range x.histories {
			if lineage := h.OrEmpty().Lineage; lineage != 0 {
				x.lineages[lineage] = append(x.lineages[lineage], id)
			}
			for _, d := range h.OrEmpty().Former {
				name := [2]string{d.Schema, d.Name}
				x.names[name] = append(x.names[name], id)
			}
		}
	})
	return x
}

// TablesOfLineage returns the tables of a lineage: the visible one, and then the retired ones by id.
func TablesOfLineage(s *MetaSnapshot, lineage catalog.TableID) []*catalog.Table {
	tables := visibleThenRetired(s, union(indexedHistories(s).lineages[lineage], []catalog.TableID{lineage}))
	return slices.DeleteFunc(tables, func(t *catalog.Table) bool { return s.Lineage(t) != lineage })
}

// splitLineage is TablesOfLineage for the lineage of a table. visible is nil if the lineage has ended.
func splitLineage(s *MetaSnapshot, of *catalog.Table) (visible *catalog.Table, retired []RetiredTable) {
	for _, t := range TablesOfLineage(s, s.Lineage(of)) {
		if r, ok := s.RetiredByID(t.ID); ok {
			retired = append(retired, r)
		} else if visible == nil {
			visible = t
		}
	}
	return visible, retired
}

// TablesEverNamed returns the visible and then the retired tables that have a name, or have it in their history.
func TablesEverNamed(s *MetaSnapshot, schema, name string) []*catalog.Table {
	var last []catalog.TableID
	if t, ok := s.TableNamed(schema, name); ok {
		last = append(last, t.ID)
	}
	for _, r := range RetiredNamed(s, schema, name) {
		last = append(last, r.Table.ID)
	}
	return visibleThenRetired(s, union(last, indexedHistories(s).names[[2]string{schema, name}]))
}

func visibleThenRetired(s *MetaSnapshot, ids []catalog.TableID) []*catalog.Table {
	var visible, retired []*catalog.Table
	for _, id := range ids {
		if r, ok := s.RetiredByID(id); ok {
			retired = append(retired, r.Table)
		} else if t := VisibleTable(s, id); t != nil {
			visible = append(visible, t)
		}
	}
	return append(visible, retired...)
}
