package storage

import (
	"testing"

	"skein/internal/types/rowid"
	"skein/sqlstate"
	"skein/storage/internal/vectortest"
)

// asSet returns the other form of a command.
func asSet(c StageDelete) StageDelete {
	set := rowid.NewSet(c.Rows)
	for piece := range rowid.Pieces(&set) {
		c.Rows, c.Set = nil, piece
	}
	return c
}

func TestDeleteOfAllRemainingRows(t *testing.T) {
	t.Parallel()
	const rows = 3000
	for ts, whole := range map[uint64]bool{20: false, 40: true} {
		dir, table := t.TempDir(), vectortest.IntsTable()
		store := openQuiet(t, dir, epochClock())
		tab := mustTablet(t, store, table)
		reopen := func() {
			t.Helper()
			if err := store.Close(); err != nil {
				t.Fatal(err)
			}
			store = openQuiet(t, dir, epochClock())
			tab = mustTablet(t, store, table)
		}
		insert(t, tab, "load", 10, vectortest.IntsBatch(vectortest.Sequence(0, rows)...))
		mustOutcome(t, tab, Staged, asSet(StageDelete{Txn: "rest", Rows: idsFrom(5, rows-5)}), asSet(StageDelete{Txn: "late", Rows: idsFrom(0, rows)}))
		mustOutcome(t, tab, Prepared, Prepare{Txn: "rest", Deletes: 1, Primary: testTablet})
		mustOutcome(t, tab, Committed, Commit{Txn: "few", Timestamp: 30, InlineDelete: idsFrom(0, 5)})
		reopen()
		mustOutcome(t, tab, Committed, Commit{Txn: "rest", Timestamp: ts, Deletes: 1})
		reopen()
		if got := tab.views.current().manifest[0].Dropped != 0; got != whole || tab.Rows() != 0 {
			t.Errorf("after a commit at %d, %d rows are left, and the segment is hidden: %t", ts, tab.Rows(), got)
		}
		for _, at := range []uint64{15, 25, 35, 45} {
			var want uint64
			if at < 30 {
				want += 5
			}
			if at < ts {
				want += rows - 5
			}
			s := mustSnapshot(t, tab, at)
			if got := s.Rows(); got != want {
				t.Errorf("a commit at %d leaves %d rows at %d, want %d", ts, got, at, want)
			}
			s.Release()
		}
		if late := apply(t, tab, Commit{Txn: "late", Timestamp: 50, Deletes: 1})[0]; sqlstate.CodeOf(errOf(late)) != sqlstate.SerializationFailure {
			t.Errorf("a second delete of the rows: %+v", late)
		}
		insert(t, tab, "again", 60, vectortest.IntsBatch(0, 7))
	}
}

func TestDamagedDeleteSetAborts(t *testing.T) {
	t.Parallel()
	tab := mustTablet(t, openQuiet(t, t.TempDir(), epochClock()), vectortest.IntsTable())
	if got := apply(t, tab, StageDelete{Txn: "bad", Set: []byte("not a set")})[0]; got.Outcome != Aborted || got.Err.Code != sqlstate.ProtocolViolation {
		t.Errorf("%+v", got)
	}
}
