package system

import (
	"math"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
)

// fillHistory has a row per table that time travel can read: the live ones, and those that were
// dropped, replaced or rewritten. A role sees the tables that it owns or has a privilege on, except
// for those that had ended before it got SELECT.
func fillHistory(s *State, r *rows) {
	access, now := s.Meta.AccessOf(s.Role), hlc.TimestampOf(walltime.Now())
	if !walltime.IsFarAhead(hlc.TimeOf(s.Meta.Timestamp)) {
		now = max(now, s.Meta.Timestamp)
	}
	held := metastore.HeldFrom(s.Meta, now)
	add := func(t *catalog.Table, retired *metastore.RetiredTable) {
		definitions := s.Meta.Definitions(t, now)
		onlyHeld := len(definitions) == 0 && retired != nil && held != 0 && held < retired.At // It still takes space.
		if t.Temporary != nil || len(definitions) == 0 && !onlyHeld || !access.Sees(t) {
			return
		}
		oldest, known := uint64(math.MaxUint64), true
		if !onlyHeld {
			oldest = definitions[0].From
		}
		var count, bytes, history uint64
		for i := range t.Tablets {
			status := s.furthest(&t.Tablets[i])
			if known = known && status != nil; status != nil {
				oldest, count, bytes, history = max(oldest, status.Oldest), count+status.Rows, bytes+status.Bytes, history+status.HistoryBytes
			}
		}
		r.row().setTable(t).set("table_id", t.ID).set("kind", string(t.Kind())).set("owner", ownerName(t.ACL))
		if retired == nil || oldest < retired.At {
			r.set("oldest_time", hlc.TimeOf(oldest-1).Add(time.Microsecond)) // rounded up
		}
		if retired != nil {
			end := hlc.TimeOf(retired.At)
			r.set("state", string(retired.Cause)).set("can_undrop", retired.CanUndrop() && !onlyHeld).set("ended", end).set("expires", end.Add(s.Meta.HistoryRetention(t)))
			history += bytes
		}
		if known && !hidesRows(s, t) && (retired == nil || !hidesHistory(s, access, *retired)) {
			r.set("row_count", count).set("bytes", bytes).set("history_bytes", history)
		}
	}
	for _, t := range selected(s).tables {
		add(t, nil)
	}
	for _, retired := range s.Meta.Retired {
		t := *retired.Table
		t.ACL = s.Meta.PresentACL(retired)
		// A later grant does not reveal the table. A role without SELECT must have had a privilege at that time.
		if _, err := s.Meta.PastColumns(access, t.ID); err == nil || !access.Reads(&t) && access.Sees(retired.Table) {
			add(&t, &retired)
		}
	}
}

// hidesHistory reports whether the policies of a later table may hide rows of a retired one from the role.
func hidesHistory(s *State, access metastore.Access, r metastore.RetiredTable) bool {
	read := metastore.HistoricalRead{Table: r.Table.ID, Schema: r.Table.Schema, Name: r.Table.Name}
	return hidesRows(s, s.Meta.Newest(r)) || slices.ContainsFunc(metastore.Namesakes(s.Meta, access, read), func(t *catalog.Table) bool { return hidesRows(s, t) })
}
