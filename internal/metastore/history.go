package metastore

import (
	"cmp"
	"math"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// RetireCause says how a table has left the name space.
type RetireCause string

// The causes, as the system table shows them.
const (
	TableDropped   RetireCause = "dropped"
	TableReplaced  RetireCause = "replaced"
	TableRewritten RetireCause = "rewritten" // by ALTER TABLE, into a table with another id
)

// Retirement records the end of a table whose tablets are kept for its history.
type Retirement struct {
	// At is the commit timestamp of the end.
	At    uint64      `json:"at"`
	Cause RetireCause `json:"cause"`
	// Restored says that the rewrite was a RESTORE TABLE.
	Restored bool `json:"restored,omitempty"`
}

// RetiredTable is a dropped, replaced or rewritten table whose history has not ended. Nodes
// run, move and repair its tablets like any others. It has no name and takes no writes.
type RetiredTable struct {
	// Table has the last name and definition. See MetaSnapshot.PresentACL for its grants.
	Table *catalog.Table `json:"table"`
	Retirement
	// Sequences are those that the table owned or that its defaults used, as they were at its end.
	Sequences []*SequenceState `json:"sequences,omitempty"`
	// Seal is nil while the table's end, grants and columns imply it.
	Seal *access.Seal `json:"seal,omitempty"`
}

// SealOf returns the seal that hides a retired table from later grants. A rewrite by ALTER TABLE hides nothing.
func SealOf(r RetiredTable) access.Seal {
	switch {
	case r.Seal != nil:
		return *r.Seal
	case r.Cause != TableRewritten:
		return access.Seal{At: r.At, Readers: access.Readers(r.Table.ACL), Columns: access.ColumnIDs(r.Table)}
	case r.Restored:
		return access.Seal{At: r.At, Readers: access.Readers(r.Table.ACL)}
	}
	return access.Seal{}
}

// CanUndrop reports whether an UndropTable can name the table.
func (r RetiredTable) CanUndrop() bool { return r.Cause != TableRewritten && r.Table.View == nil }

// PastTable is a table as it was at a timestamp.
type PastTable struct {
	// Table has the name and columns of that time, and the current id, version, tablets and ACL. A replica must never
	// adopt it as its definition.
	Table *catalog.Table
	// Retired says that MetaSnapshot.Table does not find the id. MetaSnapshot.Stored does.
	Retired bool
}

// NoHistoryError is the cause of TableAt's error for a name that can only be read at later times.
type NoHistoryError struct {
	// Oldest is the first such timestamp.
	Oldest uint64
}

// Error rounds the time up, so that a read at it succeeds.
func (e *NoHistoryError) Error() string {
	return "the oldest time available is " + TimeText(hlc.Add(e.Oldest-1, time.Microsecond))
}

// Stored returns a visible, hidden or retired table by id.
func (s *MetaSnapshot) Stored(id catalog.TableID) (*catalog.Table, bool) {
	if t, ok := s.Table(id); ok {
		return t, true
	}
	r, ok := s.RetiredByID(id)
	return r.Table, ok
}

// RetiredByID returns a retired table.
func (s *MetaSnapshot) RetiredByID(id catalog.TableID) (RetiredTable, bool) {
	return retiredList.Find(s.Retired, id)
}

// DroppedColumns returns the columns that a stored table has lost and that its history still has.
// A column leaves the list without a new version of the table.
func (s *MetaSnapshot) DroppedColumns(t *catalog.Table) []catalog.DroppedColumn {
	return s.Histories[t.ID].DroppedColumns(t)
}

// Lineage returns the id that a table shares with those that it has replaced or was rewritten from.
func (s *MetaSnapshot) Lineage(t *catalog.Table) catalog.TableID {
	return s.Histories[t.ID].LineageOf(t)
}

// PresentACL returns the owner and grants of a retired table. They are those of the newest
// table of its lineage, so a REVOKE covers the history too.
// The grants on columns have the column ids of that table.
func (s *MetaSnapshot) PresentACL(r RetiredTable) *privilege.ACL { return s.Newest(r).ACL }

// Newest returns the newest table in the lineage of a retired table.
func (s *MetaSnapshot) Newest(r RetiredTable) *catalog.Table {
	visible, retired := splitLineage(s, r.Table)
	if visible != nil {
		return visible
	}
	return slices.MaxFunc(append([]RetiredTable{r}, retired...), CompareRetired).Table
}

// PastColumns returns the ids of the columns that a role with SELECT may read in a stored table's history, or nil if
// the role owns the table and may read all. The error is 42501 if the table was retired before the role got the
// privilege, and 55000 if the table no longer exists.
func (s *MetaSnapshot) PastColumns(a Access, id catalog.TableID) ([]int, error) {
	last, stored := s.Stored(id)
	if !stored {
		return nil, sqlstate.New(sqlstate.ObjectNotInState, "the history of a table has ended while the statement used it").
			WithHint("skein.table_history lists what can be read.")
	}
	acl := last.ACL
	r, retired := s.RetiredByID(id)
	if retired {
		acl = s.PresentACL(r)
	}
	if a.Owns(acl) {
		return nil, nil
	}
	var seal access.Seal
	if retired {
		visible, later := splitLineage(s, last)
		later = slices.DeleteFunc(later, func(o RetiredTable) bool { return CompareRetired(o, r) < 0 })
		slices.SortFunc(later, CompareRetired)
		for ; len(later) > 0 && seal.Columns == nil; later = later[1:] {
			seal, last = seal.Then(SealOf(later[0])), later[0].Table
		}
		last = cmp.Or(visible, last)
	}
	if !seal.Admits(a.Name, acl, s.Policy.OrInitial(), s.Joins) {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for the history of table %s before %s", r.Table.QualifiedName(), TimeText(hlc.Add(seal.At, time.Microsecond))).
			WithDetail("The table was replaced, restored or dropped then, and role %q has got SELECT only later.", a.Name).
			WithHint("Read a later time. The table's owner can copy earlier rows with CREATE TABLE AS.")
	}
	if seal.Columns != nil {
		return seal.Columns, nil
	}
	return access.ColumnIDs(last), nil
}

// CompareRetired orders tables by their ends.
func CompareRetired(a, b RetiredTable) int {
	return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Table.ID, b.Table.ID))
}

// Definitions returns the definitions of a stored table that can be read at the timestamp now,
// oldest first. Until is math.MaxUint64 for the present definition of a visible table.
func (s *MetaSnapshot) Definitions(t *catalog.Table, now uint64) []catalog.FormerDefinition {
	end, history := uint64(math.MaxUint64), s.Histories[t.ID]
	if r, retired := s.RetiredByID(t.ID); retired {
		end = r.At
	}
	all := append(slices.Clone(history.OrEmpty().Former), history.Present(t, end))
	oldest := max(s.HistoryBegan, s.retainedFrom(t, now))
	for i := range all {
		all[i].From = max(all[i].From, oldest)
	}
	return slices.DeleteFunc(all, func(d catalog.FormerDefinition) bool { return d.From >= d.Until })
}

// retainedFrom returns the oldest timestamp that a table's retention covers at the timestamp now.
func (s *MetaSnapshot) retainedFrom(t *catalog.Table, now uint64) uint64 {
	return now - min(now, hlc.Add(0, s.HistoryRetention(t)))
}

// ExpiredHistory returns what is older than its retention at the timestamp now, as EndHistory.Until. It leaves out
// what an archive holds.
func (s *MetaSnapshot) ExpiredHistory(now uint64) map[catalog.TableID]uint64 {
	until, held := map[catalog.TableID]uint64{}, cmp.Or(HeldFrom(s, now), now)
	keptFrom := func(t *catalog.Table) uint64 { return min(s.retainedFrom(t, now), held) }
	for _, r := range s.Retired {
		if from := keptFrom(r.Table); r.At <= from {
			until[r.Table.ID] = from
		}
	}
	for id, history := range s.Histories {
		former := history.OrEmpty().Former
		if len(former) == 0 {
			continue
		}
		r, _ := s.RetiredByID(id)
		if t := cmp.Or(r.Table, VisibleTable(s, id)); t != nil && former[0].Until <= keptFrom(t) {
			until[id] = keptFrom(t)
		}
	}
	return until
}

// TableAt returns the table or materialized view that had a name at the timestamp at, if its retention still covers at
// as of now. The snapshot must include all changes up to at. The tablets may nevertheless have discarded the rows of
// that time.
//
// The error is 42P01 if no table has had the name since. Otherwise it is 55000, with a NoHistoryError.
func (s *MetaSnapshot) TableAt(schema, name string, at, now uint64) (PastTable, error) {
	var found PastTable
	var then *catalog.FormerDefinition // of the table that has the name now
	oldest := uint64(math.MaxUint64)
	for _, t := range TablesEverNamed(s, schema, name) {
		named := func(d catalog.FormerDefinition) bool { return d.Schema == schema && d.Name == name }
		last := t.Schema == schema && t.Name == name
		r, retired := s.RetiredByID(t.ID)
		for _, d := range s.Definitions(t, now) {
			switch covers := d.From <= at && at < d.Until; {
			case covers && named(d):
				if found = (PastTable{d.Over(t, at), retired}); retired {
					found.Table.ACL = s.PresentACL(r)
				}
			case covers && last && !retired:
				then = &d
			case named(d) && d.From > at:
				oldest = min(oldest, d.From)
			}
		}
	}
	if found.Table != nil {
		return found, nil
	}
	shown := (&catalog.Table{Schema: schema, Name: name}).QualifiedName()
	if oldest == math.MaxUint64 {
		return found, sqlstate.New(sqlstate.UndefinedTable, "table %s did not exist at %s, or its history is gone", shown, TimeText(at)).
			WithHint("skein.table_history lists what can be read.")
	}
	err := sqlstate.New(sqlstate.ObjectNotInState, "table %s has no history at %s: %w", shown, TimeText(at), &NoHistoryError{oldest})
	if then != nil {
		return found, err.WithHint("The table had the name %s then. Use that name.", (&catalog.Table{Schema: then.Schema, Name: then.Name}).QualifiedName())
	}
	return found, err.WithHint("The table did not exist yet, or history_retention, VACUUM or a lack of disk space has ended that history.")
}

// TimeText formats a timestamp for messages.
func TimeText(timestamp uint64) string {
	return hlc.TimeOf(timestamp).UTC().Format("2006-01-02 15:04:05.000000+00")
}

// HistoryRetention returns how long the history of a table lasts: its own option, else the
// cluster's setting. With 0, only what running statements and transactions need is kept.
func (s *MetaSnapshot) HistoryRetention(t *catalog.Table) time.Duration {
	if t.HistoryRetention != nil {
		return *t.HistoryRetention
	}
	return s.SettingDuration(SettingHistoryRetention)
}
