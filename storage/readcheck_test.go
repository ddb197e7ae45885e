package storage

import (
	"errors"
	"slices"
	"testing"

	"skein/catalog"
	"skein/storage/internal/vectortest"
)

func TestReadCheckOrdersPreparedTransactions(t *testing.T) {
	const snapshot, commit = 10*microsecond - 1, 20*microsecond - 1
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt))
	mustOutcome(t, tab, Committed, Commit{Txn: "old", Timestamp: microsecond, Inline: pairs(t, 1, 0, 2, 0, 3, 0).Parts()[0]})
	mustOutcome(t, tab, Committed, Commit{Txn: "late", Timestamp: commit - 9, Inline: pairs(t, 4, 0).Parts()[0]})
	// Each writer deletes a row, and inserts one whose key is ten times as great.
	prepare := func(txn string, key int64, floor uint64) {
		apply(t, tab, stages(txn, 0, pairs(t, 10*key, 0))...)
		apply(t, tab, StageDelete{Txn: txn, Snapshot: floor, Rows: []uint64{uint64(key - 1)}})
		mustOutcome(t, tab, Prepared, Prepare{Txn: txn, Primary: tab.ID(), Segments: 1, Deletes: 1, Floor: floor})
	}
	expectChanged := func(txn string, want ...int64) {
		t.Helper()
		s, err := tab.ReadCheckSnapshot(commit, txn)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Release()
		changes, _, err := readChanges(s, snapshot)
		var keys []int64
		for _, c := range changes {
			keys = append(keys, c[2])
		}
		if slices.Sort(keys); err != nil || !slices.Equal(keys, want) {
			t.Errorf("%s finds changes of %v with error %v, want %v", txn, keys, err, want)
		}
	}

	prepare("b", 1, commit-5)
	prepare("above", 2, commit)
	prepare("z above", 3, commit)
	expectChanged("b", 4)
	expectChanged("c", 1, 4, 10)
	if _, err := tab.ReadCheckSnapshot(commit, "a"); !errors.As(err, new(*InDoubtError)) {
		t.Errorf("the older transaction gets %v, and does not wait", err)
	}

	prepare("bb", 4, commit-5) // It may abort, so its delete must not hide the insert of the same microsecond.
	expectChanged("c", 1, 4, 4, 10, 40)
}

func TestReadCheckSeesAPreparedTruncate(t *testing.T) {
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt))
	mustOutcome(t, tab, Committed, Commit{Txn: "old", Timestamp: microsecond, Inline: pairs(t, 1, 0, 2, 0).Parts()[0]})
	apply(t, tab, Truncate{Txn: "a"})
	mustOutcome(t, tab, Prepared, Prepare{Txn: "a", Primary: tab.ID()})
	s, err := tab.ReadCheckSnapshot(20*microsecond-1, "b")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Release()
	if changes, _, err := readChanges(s, 10*microsecond-1); err != nil || len(changes) != 2 {
		t.Errorf("changes %v, with error %v", changes, err)
	}
}
