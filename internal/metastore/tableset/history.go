package tableset

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
)

// Retirement is the end of a table, with what UNDROP needs beside the table.
type Retirement struct {
	metastore.Retirement
	// Sequences are those that the table owned or that its defaults used, as they were.
	Sequences []*metastore.SequenceState `json:"sequences,omitempty"`
	// Referrers are the foreign keys that other tables have lost with this one.
	Referrers []metastore.ChildKey `json:"referrers,omitempty"`
	// Views and Functions name those that were dropped with it.
	Views     []string `json:"views,omitempty"`
	Functions []string `json:"functions,omitempty"`
	// Policies describe those of other tables that were dropped with it.
	Policies []string `json:"policies,omitempty"`
	// Seal is that of RetiredTable.
	Seal *access.Seal `json:"seal,omitempty"`
	// Replicas is the count that the table had before a drain has lowered it, or 0.
	Replicas int `json:"replicas,omitempty"`
}

// Retired lists the records of the retired tables, by id.
func (s *Set) Retired() []*Record { return s.Find(Term{Field: fieldRetired}) }

// InLineage lists the tables of a lineage, by id.
func (s *Set) InLineage(id catalog.TableID) []*Record {
	list := s.byID.Select([]catalog.TableID{id}, []Term{{Field: fieldLineage, Number: uint64(id)}})
	return slices.DeleteFunc(list, func(r *Record) bool { return r.Lineage() != id })
}

// Newest returns the visible table of a lineage, or else the one that was retired last, or nil.
func (s *Set) Newest(lineage catalog.TableID) (newest *Record) {
	for _, r := range s.InLineage(lineage) {
		if !r.Hidden {
			return r
		}
		if r.Retired != nil && (newest == nil || r.Retired.At >= newest.Retired.At) {
			newest = r
		}
	}
	return newest
}

// Amend stores a copy of a record that change has modified. The copy has its own Table and retirement.
func (s *Set) Amend(old *Record, change func(*Record)) {
	r, t := *old, *old.Table
	r.Table = &t
	if old.Retired != nil {
		retired := *old.Retired
		r.Retired = &retired
	}
	change(&r)
	s.Store(&r)
}

// FollowHistory gives a table that is about to be stored the history of the record that it replaces,
// and adds that record's definition if it differs.
func (s *Set) FollowHistory(r, was *Record) {
	r.History = was.History
	if s.Now == 0 || was.Hidden || was.Table.Temporary != nil {
		return
	}
	// Added columns carry their own timestamps. A renamed label changes rows without a write, which
	// a reader of changes must notice.
	alike := func(a, b catalog.Column) bool {
		return a.Nullable == b.Nullable && a.MaxLength == b.MaxLength && a.Declared == b.Declared && a.Generated == b.Generated && a.Identity == b.Identity &&
			a.SameLabels(b) && a.DomainID() == b.DomainID()
	}
	if old := was.Table.Columns; !readsAlike(was.Table, r.Table) || !slices.EqualFunc(old, r.Table.Columns[:len(old)], alike) {
		r.History, s.HistoryGrew = was.History.Superseded(was.Table, s.Now), true
	}
	if !reflect.DeepEqual(was.Table.HistoryRetention, r.Table.HistoryRetention) {
		for _, earlier := range s.Lineage(was) {
			s.Amend(earlier, func(e *Record) { e.Table.HistoryRetention = r.Table.HistoryRetention })
		}
	}
}

// Lineage returns the other retired tables of a table's lineage, in the order of their ends.
func (s *Set) Lineage(of *Record) []*Record {
	list := slices.DeleteFunc(s.InLineage(of.Lineage()), func(r *Record) bool { return r.Retired == nil || r.Table.ID == of.Table.ID })
	slices.SortStableFunc(list, func(a, b *Record) int { return cmp.Compare(a.Retired.At, b.Retired.At) })
	return list
}

// Public describes a retired table as snapshots do.
func (r *Record) Public() metastore.RetiredTable {
	return metastore.RetiredTable{Table: r.Table, Retirement: r.Retired.Retirement, Sequences: r.Retired.Sequences, Seal: r.Retired.Seal}
}

// stamp sets Table.Defined and Column.Added of a relation that is about to be stored.
func (s *Set) stamp(r *Record) {
	t, was := r.Table, cmp.Or(s.byID.Get(r.Table.ID), s.views.Get(r.Table.ID))
	if s.Now == 0 || was != nil && was.Table == t && was.Hidden == r.Hidden {
		return
	}
	t.Columns = slices.Clone(t.Columns)
	known := was != nil && !was.Hidden
	for i := range t.Columns {
		t.Columns[i].Added = 0
		if !known {
			continue
		}
		if at := was.Table.ColumnByID(t.ColumnID(i)); at >= 0 {
			t.Columns[i].Added = was.Table.Columns[at].Added
		} else {
			t.Columns[i].Added = s.Now
		}
	}
	switch {
	case r.Hidden:
		t.Defined = 0
	case known && readsAlike(was.Table, t):
		t.Defined = was.Table.Defined
	default:
		t.Defined = s.Now
	}
}

// readsAlike reports whether every query of a relation means the same after a change, except for added columns.
func readsAlike(was, now *catalog.Table) bool {
	same := func(a, b catalog.Column) bool {
		return a.Name == b.Name && (a.ID == b.ID || a.ID == 0) && arrow.TypeEqual(a.Type, b.Type)
	}
	return was.Schema == now.Schema && was.Name == now.Name && reflect.DeepEqual(withoutRefresh(was.View), withoutRefresh(now.View)) &&
		len(was.Columns) <= len(now.Columns) && slices.EqualFunc(was.Columns, now.Columns[:len(was.Columns)], same)
}

// withoutRefresh leaves out the options that no reader of a view depends on.
func withoutRefresh(v *catalog.View) *catalog.View {
	if v == nil || v.Refresh == nil {
		return v
	}
	plain := *v
	plain.Refresh = nil
	return &plain
}
