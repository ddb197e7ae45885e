package storage

import (
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/storage/internal/vectortest"
)

func TestHoldsKeys(t *testing.T) {
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.IntsTable())
	keyOf := func(key int64) [][]byte {
		return [][]byte{catalog.EncodeKeys([]*columnar.Vector{vectortest.Ints(key)}, 1).Key(0)}
	}
	commitAsPrimary(t, tab, "deleted later", 1)
	commitAsPrimary(t, tab, "untouched", 2)
	var first uint64
	if err := tab.FindKeys(0, &Uncommitted{}, keyOf(1), func(_ []byte, row uint64) bool { first = row; return true }); err != nil {
		t.Fatal(err)
	}
	mustOutcome(t, tab, Staged, stages("txn", 0, encoded(t, tab.Table(), vectortest.IntsBatch(10, 30)))...)
	mustOutcome(t, tab, Staged, StageDelete{Txn: "txn", Rows: []uint64{first}, Snapshot: 25})
	mustOutcome(t, tab, Prepared, Prepare{Txn: "txn", Segments: 1, Deletes: 1, Primary: 7})
	for key, want := range map[int64]bool{1: true, 2: false, 10: true, 20: false, 30: true} {
		if holds, err := HoldsKeys(tab, "txn", keyOf(key)); holds != want || err != nil {
			t.Errorf("key %d: %t, %v", key, holds, err)
		}
	}
	mustOutcome(t, tab, Aborted, Abort{Txn: "txn"})
	if holds, err := HoldsKeys(tab, "txn", keyOf(10)); holds || err != nil {
		t.Errorf("after the abort: %t, %v", holds, err)
	}
}
