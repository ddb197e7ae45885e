package tableset

import (
	"maps"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/membership"
	"skein/internal/metastore/recordset"
)

var (
	recordTable     = journal.Reserve('t')
	recordView      = journal.Reserve('w')
	recordSuccessor = journal.Reserve('f')
	recordBounds    = journal.Reserve('B')
)

// Set holds the tables and views, the bounds of tablets, and the successors of split or merged tablets.
//
// Snapshots and clones share the records and their tables. Callers store changed copies, and never
// modify what a Set has returned.
type Set struct {
	*journal.Journal
	cluster    func() compat.Cluster
	byID       *recordset.Set[catalog.TableID, *Record]
	names      *recordset.Set[string, catalog.TableID]  // visible tables, views and sequences, by Name.key
	views      *recordset.Set[catalog.TableID, *Record] // not in byID, because they have no tablets
	successors *recordset.Set[catalog.TabletID, *metastore.Successor]
	bounds     *recordset.Set[catalog.TabletID, *catalog.TabletBounds]

	totals totals
	load   membership.Load // of the active tables
	lists  lists
	// trial is set in a clone, whose records nobody stores.
	trial bool
}

// New returns a Set without tables. Its capacity depends on the cluster's version.
func New(j *journal.Journal, cluster func() compat.Cluster) *Set {
	return &Set{
		Journal: j, cluster: cluster, load: membership.Load{}, names: recordset.New[string, catalog.TableID](nil),
		byID: recordset.New[catalog.TableID]((*Record).terms), views: recordset.New[catalog.TableID]((*Record).terms),
		successors: recordset.New[catalog.TabletID](func(x *metastore.Successor) []Term { return []Term{OwnedBy(x.Table)} }),
		bounds:     recordset.New[catalog.TabletID, *catalog.TabletBounds](nil),
	}
}

// Clone returns an independent copy for trying changes, with another journal.
func (s *Set) Clone(j *journal.Journal) *Set {
	s.measureNearLimit() // Otherwise each clone would.
	return &Set{
		Journal: j, cluster: s.cluster, totals: s.totals, load: maps.Clone(s.load), trial: true,
		byID: s.byID.Clone(), names: s.names.Clone(), views: s.views.Clone(), successors: s.successors.Clone(), bounds: s.bounds.Clone(),
	}
}

// Record is a stored table or view.
type Record struct {
	Table         *catalog.Table   `json:"table"`
	Hidden        bool             `json:"hidden,omitempty"`
	CreatedUnixMS int64            `json:"created_unix_ms"`
	History       *catalog.History `json:"history,omitempty"`
	// Retired is set for a table that is only kept for its history. Such a table is Hidden too.
	Retired *Retirement `json:"retired,omitempty"`

	// The encoded sizes of Table, History and Retired. The Set computes them.
	Size, HistorySize, RetirementSize int `json:"-"`
	// estimated says that Size is only an upper bound. That may differ between replicas, and never holds for a retired table.
	estimated bool
}

// IsActive reports whether the relation is visible, unpublished or a state table.
func (r *Record) IsActive() bool { return r.Retired == nil && !metastore.IsInternal(r.Table.ID) }

// InUse reports whether plans read and write the table: it is visible or a state table.
func (r *Record) InUse() bool { return !r.Hidden || r.Table.StateOf != 0 }

// Lineage returns the id that a table shares with those that it has replaced or was rewritten from.
func (r *Record) Lineage() catalog.TableID { return r.History.LineageOf(r.Table) }

// Put stores a new or changed relation. It derives History and Retired from the record that r replaces.
func (s *Set) Put(r *Record) {
	was := s.byID.Get(r.Table.ID)
	if was != nil && was.Retired != nil { // Only its placement and its foreign keys still change.
		r.Hidden, r.History, r.Retired = true, was.History, was.Retired
	} else if s.stamp(r); was != nil {
		s.FollowHistory(r, was)
	}
	s.Store(r)
}

// Store stores a record as it is.
func (s *Set) Store(r *Record) {
	r.measure()
	if s.index(r); s.trial {
		return
	}
	if r.Table.Kind() == catalog.KindView {
		s.Write(recordView, uint64(r.Table.ID), r)
		return
	}
	s.Write(recordTable, uint64(r.Table.ID), r)
}

// index adds or replaces a relation in memory.
func (s *Set) index(r *Record) {
	if r.Table.Kind() == catalog.KindView {
		s.replace(s.views, r.Table.ID, r)
	} else {
		s.replace(s.byID, r.Table.ID, r)
	}
	if !r.Hidden {
		s.Claim(Name{Schema: r.Table.Schema, Name: r.Table.Name}, r.Table.ID)
	}
}

// replace stores a record, or deletes one for nil, and updates the totals.
func (s *Set) replace(in *recordset.Set[catalog.TableID, *Record], id catalog.TableID, r *Record) {
	count(s, in.Put(id, r), -1)
	count(s, r, 1)
}

// RemoveView deletes a view.
func (s *Set) RemoveView(id catalog.TableID) {
	v := s.views.Get(id).Table
	s.Release(Name{Schema: v.Schema, Name: v.Name})
	s.replace(s.views, id, nil)
	s.Erase(recordView, uint64(id))
}

// Remove deletes a table, and the bounds and successors of its tablets.
func (s *Set) Remove(id catalog.TableID) {
	record := s.byID.Get(id)
	if !record.Hidden {
		s.Release(Name{Schema: record.Table.Schema, Name: record.Table.Name})
	}
	s.DropBounds(record.Table.Tablets)
	s.dropSuccessorsOf(id)
	s.replace(s.byID, id, nil)
	s.Erase(recordTable, uint64(id))
}

// Update stores a changed copy of a visible table or view that keeps its name.
func (s *Set) Update(t *catalog.Table) {
	record := &Record{Table: t}
	if old := s.byID.Get(t.ID); old != nil {
		record.CreatedUnixMS = old.CreatedUnixMS
	}
	s.Put(record)
}
