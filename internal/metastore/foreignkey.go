package metastore

import (
	"slices"

	"skein/catalog"
)

// ReferencesFrom returns the foreign keys of a table.
func (s *MetaSnapshot) ReferencesFrom(id catalog.TableID) (list []catalog.Reference) {
	child, ok := s.Table(id)
	if !ok {
		return nil
	}
	for _, key := range child.ForeignKeys {
		r := catalog.Reference{Key: key, Child: child, Parent: child, Hidden: VisibleTable(s, id) == nil}
		if key.Parent != 0 {
			r.Parent = VisibleTable(s, key.Parent)
		}
		// A hidden table may have lost its parent. It can then never be published.
		if r.Parent != nil && r.Fits() {
			list = append(list, r)
		}
	}
	return list
}

// ReferencesTo returns the foreign keys that reference a visible table, also those of hidden
// tables.
func (s *MetaSnapshot) ReferencesTo(id catalog.TableID) (list []catalog.Reference) {
	refers := func(child *catalog.Table) bool {
		return slices.ContainsFunc(child.ForeignKeys, func(k catalog.ForeignKey) bool { return parentOf(child, k) == id })
	}
	children := relationList.all(s.Tables, s.by.tables, idTerm(byParent, id), refers)
	for h := range hiddenList.candidates(s.Hidden, s.by.hidden, idTerm(byParent, id)) {
		if refers(h.Table) && VisibleTable(s, h.Table.ID) == nil {
			children = append(children, h.Table)
		}
	}
	for _, child := range children {
		list = append(list, slices.DeleteFunc(s.ReferencesFrom(child.ID), func(r catalog.Reference) bool { return r.Parent.ID != id })...)
	}
	return list
}

func parentOf(child *catalog.Table, key catalog.ForeignKey) catalog.TableID {
	if key.Parent == 0 {
		return child.ID
	}
	return key.Parent
}

// ParentLocks names the caller's write locks on the tables that new foreign keys reference.
type ParentLocks struct {
	Epochs []uint64 `json:"epochs"`
}
