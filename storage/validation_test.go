package storage

import (
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/types/rowid"
	"skein/storage/internal/vectortest"
)

func TestValidationSeesPreparedAndLaterRows(t *testing.T) {
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt))
	mustOutcome(t, tab, Committed, Commit{Txn: "old", Timestamp: 10, Inline: pairs(t, 1, 0, 2, 0, 3, 0).Parts()[0]})
	// Each writer deletes one of the old rows, and inserts its own.
	write := func(writer int64) string {
		txn := strconv.FormatInt(writer, 10)
		apply(t, tab, stages(txn, 0, pairs(t, 10*writer, 0))...)
		apply(t, tab, StageDelete{Txn: txn, Snapshot: 10, Rows: []uint64{uint64(writer - 1)}})
		mustOutcome(t, tab, Prepared, Prepare{Txn: txn, Primary: tab.ID(), Segments: 1, Deletes: 1})
		return txn
	}
	own, later := write(1), write(2)
	write(3)
	mustOutcome(t, tab, Committed, Commit{Txn: later, Timestamp: 30, Segments: 1, Deletes: 1})
	apply(t, tab, stages("unprepared", 0, pairs(t, 40, 0))...)
	s, err := tab.ValidationSnapshot(20, own)
	if err != nil {
		t.Fatal(err)
	}
	ids := scanned(t, s)
	if !slices.Equal(slices.Sorted(maps.Keys(ids)), []int64{2, 3, 10, 20, 30}) ||
		ids[10] < rowid.Uncommitted || ids[20] >= rowid.Prepared || ids[30] < rowid.Prepared || ids[30] >= rowid.Uncommitted {
		t.Errorf("%x", ids)
	}
	for end, want := range map[uint64][]int64{0: {2, 3, 20, 30}, 2: {3, 20, 30}, 3: {20, 30}, 4: {30}} {
		if s, err = tab.PrecheckedSnapshot(20, own, end); err != nil {
			t.Fatal(err)
		}
		if ids = scanned(t, s); !slices.Equal(slices.Sorted(maps.Keys(ids)), want) {
			t.Errorf("rows from %d: %x", end, ids)
		}
	}
	// All three old rows are deleted or may be, and the third writer may abort.
	if s, err = tab.CertainSnapshot(20, own); err != nil {
		t.Fatal(err)
	}
	if ids = scanned(t, s); !slices.Equal(slices.Sorted(maps.Keys(ids)), []int64{10, 20}) || ids[10] < rowid.Uncommitted {
		t.Errorf("certain rows: %x", ids)
	}
}

func TestPrecheckedSnapshotSurvivesCompaction(t *testing.T) {
	l := newTimeline(t, Options{})
	tab := l.tablet(1)
	var prechecked uint64
	for key := range int64(40) {
		if l.upsert(tab, key); key == 29 {
			_, prechecked = tab.RowIDs()
		}
	}
	l.upsert(tab, 7)
	want := append([]int64{7}, vectortest.Sequence(0, 40)[30:]...)
	for _, age := range []time.Duration{0, 2 * time.Minute, 2 * time.Hour} {
		l.after(age)
		settle(t, tab)
		s, err := tab.PrecheckedSnapshot(l.after(time.Second), "none", prechecked)
		if err != nil {
			t.Fatal(err)
		}
		if got := slices.Sorted(maps.Keys(scanned(t, s))); !slices.Equal(got, want) {
			t.Errorf("the keys are %v, want %v", got, want)
		}
	}
}
