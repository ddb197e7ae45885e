package tableset

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/sqlstate"
)

var (
	recordTable     = journal.Reserve('t')
	recordView      = journal.Reserve('w')
	recordSuccessor = journal.Reserve('f')
)

// Set holds the tables and views, and the successors of split or merged tablets.
//
// Snapshots and clones share the records and their tables. Callers store changed copies, and never
// modify what a Set has returned.
type Set struct {
	*journal.Journal
	byID       map[catalog.TableID]*Record
	names      map[Name]catalog.TableID    // visible tables, views and sequences
	views      map[catalog.TableID]*Record // not in byID, because they have no tablets
	successors map[catalog.TabletID]metastore.Successor
}

// New returns a Set without tables.
func New(j *journal.Journal) *Set {
	return &Set{j, map[catalog.TableID]*Record{}, map[Name]catalog.TableID{}, map[catalog.TableID]*Record{}, map[catalog.TabletID]metastore.Successor{}}
}

// Clone returns an independent copy that writes to another journal.
func (s *Set) Clone(j *journal.Journal) *Set {
	return &Set{j, maps.Clone(s.byID), maps.Clone(s.names), maps.Clone(s.views), maps.Clone(s.successors)}
}

// Load restores a record, and reports whether a Set has written it.
func (s *Set) Load(kind byte, number uint64, value []byte) (known bool, err error) {
	switch kind {
	case recordTable, recordView:
		r := &Record{}
		if err = json.Unmarshal(value, r); err == nil && (r.Table == nil || uint64(r.Table.ID) != number) {
			err = fmt.Errorf("record does not hold table %d", number)
		}
		if err == nil {
			s.index(r)
		}
	case recordSuccessor:
		var x metastore.Successor
		if err = json.Unmarshal(value, &x); err == nil {
			s.successors[x.Tablet] = x
		}
	default:
		return false, nil
	}
	return true, err
}

// Snapshot adds the tables, their histories, the views and the successors to a snapshot.
func (s *Set) Snapshot(snap *metastore.MetaSnapshot) {
	snap.Tables, snap.Views, snap.Successors = []*catalog.Table{}, s.ViewList(), s.SuccessorList()
	for _, id := range slices.Sorted(maps.Keys(s.byID)) {
		r := s.byID[id]
		switch {
		case r.Retired != nil:
			snap.Retired = append(snap.Retired, r.Public())
		case metastore.IsInternal(id):
			snap.Internal = append(snap.Internal, r.Table)
		case r.Hidden:
			snap.Hidden = append(snap.Hidden, metastore.HiddenTable{Table: r.Table, CreatedUnixMS: r.CreatedUnixMS})
		default:
			snap.Tables = append(snap.Tables, r.Table)
		}
		if r.History != nil {
			if snap.Histories == nil {
				snap.Histories = map[catalog.TableID]*catalog.History{}
			}
			snap.Histories[id] = r.History
		}
	}
}

// CheckCapacity refuses a new table once the descriptors exceed metastore.MaxTableBytes.
func (s *Set) CheckCapacity() *sqlstate.Error {
	size, tables := 0, 0
	for _, r := range s.byID {
		if r.Retired == nil { // History has bounds of its own.
			size, tables = size+r.Size, tables+1
		}
	}
	for _, r := range s.views {
		size += r.Size
	}
	if size < metastore.MaxTableBytes {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the description of all %d tables takes %d MiB, at most %d are possible", tables, size>>20, metastore.MaxTableBytes>>20).
		WithHint("Drop tables that are not needed, or make them with fewer tablets.")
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
}

// Put stores a new or changed relation. It derives History and Retired from the record that r replaces.
func (s *Set) Put(r *Record) {
	was := s.byID[r.Table.ID]
	if was != nil && was.Retired != nil { // Only its placement and its foreign keys still change.
		r.Hidden, r.History, r.Retired = true, was.History, was.Retired
	} else if s.stamp(r); was != nil {
		s.FollowHistory(r, was)
	}
	s.Store(r)
}

// Store stores a record as it is.
func (s *Set) Store(r *Record) {
	s.index(r)
	if r.Table.Kind() == catalog.KindView {
		s.Write(recordView, uint64(r.Table.ID), r)
		return
	}
	s.Write(recordTable, uint64(r.Table.ID), r)
}

// index adds or replaces a table in memory. It measures the size by encoding the table again. The stored record's size
// would not do, because releases encode a table differently and all replicas must agree on the capacity.
func (s *Set) index(r *Record) {
	r.Size, r.HistorySize, r.RetirementSize = encodedSize(r.Table), encodedSize(r.History), encodedSize(r.Retired)
	if r.Table.Kind() == catalog.KindView {
		s.views[r.Table.ID] = r
	} else {
		s.byID[r.Table.ID] = r
	}
	if !r.Hidden {
		s.names[Name{Schema: r.Table.Schema, Name: r.Table.Name}] = r.Table.ID
	}
}

// encodedSize is the length of a value's JSON, or 0 if its record cannot be written.
func encodedSize(v any) int {
	encoded, _ := json.Marshal(v)
	return len(encoded)
}

// RemoveView deletes a view.
func (s *Set) RemoveView(id catalog.TableID) {
	v := s.views[id].Table
	delete(s.names, Name{Schema: v.Schema, Name: v.Name})
	delete(s.views, id)
	s.Erase(recordView, uint64(id))
}

// Remove deletes a table and the successors of its tablets.
func (s *Set) Remove(id catalog.TableID) {
	if record := s.byID[id]; !record.Hidden {
		delete(s.names, Name{Schema: record.Table.Schema, Name: record.Table.Name})
	}
	s.dropSuccessorsOf(id)
	delete(s.byID, id)
	s.Erase(recordTable, uint64(id))
}

// Update stores a changed copy of a visible table or view that keeps its name.
func (s *Set) Update(t *catalog.Table) {
	record := &Record{Table: t}
	if old := s.byID[t.ID]; old != nil {
		record.CreatedUnixMS = old.CreatedUnixMS
	}
	s.Put(record)
}
