package storage

import (
	"errors"
	"fmt"
	"maps"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/rowid"
	"skein/storage/internal/vectortest"
)

// expectLookups checks the values of the keys from 1 to 5. A ? is in doubt, and a - is missing.
func expectLookups(t *testing.T, tab *Tablet, ts uint64, own *Uncommitted, want string) {
	t.Helper()
	var got []any
	for n := int64(1); n <= 5; n++ {
		key, _ := catalog.AppendKeyValue(nil, catalog.BigInt, n)
		switch row, err := tab.LookUp(ts, own, key, ScanOptions{Columns: []int{1}}); {
		case errors.As(err, new(*InDoubtError)):
			got = append(got, "?")
		case err != nil:
			t.Fatal(err)
		case row == nil:
			got = append(got, "-")
		default:
			got = append(got, columnar.Values[int64](row.Columns[0])[0])
		}
	}
	if fmt.Sprint(got) != want {
		t.Errorf("at %d the keys have %v, want %s", ts, got, want)
	}
}

func TestLookupsWaitOnlyForTheWritersOfTheirRow(t *testing.T) {
	dir, table := t.TempDir(), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt)
	store := openTest(t, dir)
	tab := mustTablet(t, store, table)
	mustOutcome(t, tab, Committed, Commit{Txn: "old", Timestamp: 10, Inline: pairs(t, 1, 10, 2, 20, 3, 30).Parts()[0]})
	write := InlinePrepare{Prepare: Prepare{Txn: "t", Segments: 1, Deletes: 1, Primary: 99, Floor: 20}, Segment: pairs(t, 4, 40).Parts()[0], Rows: []uint64{0}, Snapshot: 10}
	replace := InlinePrepare{Prepare: Prepare{Txn: "r", Segments: 1, Primary: 99, Floor: 21}, Segment: pairs(t, 3, 31).Parts()[0], OnConflict: OnConflictReplace}
	mustOutcome(t, tab, Prepared, write, write, replace)
	for range 2 {
		expectLookups(t, tab, 20, nil, "[10 20 30 - -]")
		expectLookups(t, tab, 22, nil, "[? 20 ? ? -]")
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
		store = openTest(t, dir)
		tab = mustTablet(t, store, table)
	}
	rival := write
	rival.Txn = "rival"
	mustOutcome(t, tab, Aborted, rival, Abort{Txn: "r"}, replace)
	changed := tab.Changed()
	mustOutcome(t, tab, Committed, Commit{Txn: "t", Segments: 1, Timestamp: 30}, write)
	<-changed
	expectLookups(t, tab, 29, nil, "[10 20 30 - -]")
	expectLookups(t, tab, 30, nil, "[- 20 30 40 -]")

	apply(t, tab, Truncate{Txn: "all"}, Prepare{Txn: "all", Primary: 99, Floor: 40})
	expectLookups(t, tab, 41, nil, "[? ? ? ? ?]")
}

func TestBufferedRowsBelongToOneSnapshot(t *testing.T) {
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt))
	mustOutcome(t, tab, Committed, Commit{Txn: "old", Timestamp: 10, Inline: pairs(t, 1, 10, 2, 20).Parts()[0]})
	apply(t, tab, stages("t~1", 0, pairs(t, 3, 30))...)
	var cached []int64
	for value := range int64(40) {
		own := &Uncommitted{Subtransactions: []Subtransaction{{Txn: "t~1", Segments: 1}}, Deleted: rowid.NewSet([]uint64{0}), Buffered: pairs(t, 5, 50, 1, value)}
		if got, _ := seenBy(t, tab, 10, own); !maps.Equal(got, map[int64]int64{1: value, 2: 20, 3: 30, 5: 50}) {
			t.Errorf("the transaction sees %v", got)
		}
		expectLookups(t, tab, 10, own, fmt.Sprintf("[%d 20 30 - 50]", value))
		cached = append(cached, tab.store.cache.Used())
	}
	if cached[39] != cached[38] {
		t.Errorf("the cache keeps growing: %v", cached)
	}
	expectLookups(t, tab, 10, nil, "[10 20 - - -]")
}
