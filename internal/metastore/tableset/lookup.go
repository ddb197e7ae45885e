package tableset

import (
	"iter"
	"slices"

	"skein/catalog"
	"skein/internal/metastore/recordset"
)

// Stored returns the record of a visible, hidden, retired or internal table, or nil.
func (s *Set) Stored(id catalog.TableID) *Record { return s.byID.Get(id) }

// View returns the record of a view that is not materialized, or nil.
func (s *Set) View(id catalog.TableID) *Record { return s.views.Get(id) }

// All yields the stored tables by id. The Set must not change meanwhile.
func (s *Set) All() iter.Seq[*Record] { return s.byID.All() }

// Find returns the stored tables that have one of some terms, by id.
func (s *Set) Find(terms ...Term) []*Record { return s.byID.Find(terms...) }

// Select returns the stored tables and then the views that have one of some ids or terms, each by id.
func (s *Set) Select(ids []catalog.TableID, terms ...Term) []*Record {
	return append(s.byID.Select(ids, terms), s.views.Select(ids, terms)...)
}

// Cursor is a position in the changes of the stored tables.
type Cursor = recordset.Cursor[catalog.TableID, *Record]

// Advance returns the changes of the stored tables since a cursor, and moves it past them.
func (s *Set) Advance(c *Cursor) []recordset.Change[catalog.TableID, *Record] {
	return c.Advance(s.byID)
}

// Changes returns what has changed in a clone: the tables and then the views, each by id.
func (s *Set) Changes() []recordset.Change[catalog.TableID, *Record] {
	return append(s.byID.Changes(), s.views.Changes()...)
}

// Internal lists the tables of the query history, by id.
func (s *Set) Internal() []catalog.TableID {
	return slices.Collect(s.byID.Keys(Term{Field: fieldInternal}))
}

// Active returns the record of a visible or an unpublished table, or nil.
func (s *Set) Active(id catalog.TableID) *Record {
	if r := s.byID.Get(id); r != nil && r.IsActive() {
		return r
	}
	return nil
}

// ActiveList lists the visible and the unpublished tables, by id.
func (s *Set) ActiveList() (list []*catalog.Table) {
	for r := range s.All() {
		if r.IsActive() {
			list = append(list, r.Table)
		}
	}
	return list
}

// Matching lists the tables with a term that f holds for, by id.
func (s *Set) Matching(t Term, f func(*Record) bool) []catalog.TableID { return idsWhere(s.Find(t), f) }

func idsWhere(records []*Record, f func(*Record) bool) (ids []catalog.TableID) {
	for _, r := range records {
		if f(r) {
			ids = append(ids, r.Table.ID)
		}
	}
	return ids
}

// Relation returns the visible table or view with an id, or nil.
func (s *Set) Relation(id catalog.TableID) *catalog.Table {
	if r := s.byID.Get(id); r != nil && !r.Hidden {
		return r.Table
	}
	if r := s.views.Get(id); r != nil {
		return r.Table
	}
	return nil
}

// ViewList lists the views that are not materialized, by id.
func (s *Set) ViewList() []*catalog.Table {
	var list []*catalog.Table
	for r := range s.views.All() {
		list = append(list, r.Table)
	}
	return list
}

// Relations is Matching for the tables and then the views.
func (s *Set) Relations(t Term, f func(*Record) bool) []catalog.TableID {
	return idsWhere(s.Select(nil, t), f)
}
