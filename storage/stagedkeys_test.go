package storage

import (
	"reflect"
	"slices"
	"testing"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/types/rowid"
	"skein/storage/internal/vectortest"
)

func TestStagedKeysAreFoundUntilTheOutcome(t *testing.T) {
	keys := func(ids ...int64) (all [][]byte) {
		for row := range ids {
			all = append(all, catalog.AppendKey(nil, []*columnar.Vector{vectortest.Ints(ids...)}, row))
		}
		return all
	}
	tab := mustTablet(t, openTest(t, t.TempDir()), vectortest.TableOf([]int{0}, catalog.BigInt, catalog.BigInt))
	mustOutcome(t, tab, Committed, Commit{Txn: "old", Timestamp: 10, Inline: pairs(t, 1, 0, 2, 0, 3, 0).Parts()[0]})
	for txn, mode := range map[string]ConflictMode{"replaces": OnConflictReplace, "ignores": OnConflictIgnore} {
		for seq, segment := range []*Segment{pairs(t, 9, 0, 2, 0), pairs(t, 2, 1, 5, 0)} {
			apply(t, tab, Stage{Txn: txn, Seq: uint32(seq), Parts: 1, Data: segment.Parts()[0], OnConflict: mode})
		}
	}
	expect := func(txn string, found, all [][]byte, replaced ...uint64) {
		t.Helper()
		if got, err := tab.FindStagedKeys(txn, keys(7, 2, 1)); err != nil || !reflect.DeepEqual(got, found) {
			t.Errorf("%s has the keys %x: %v", txn, got, err)
		}
		var listed [][]byte
		err := tab.StagedKeys(txn, func(keys [][]byte) (bool, error) { listed = append(listed, keys...); return true, nil })
		if err != nil || !reflect.DeepEqual(listed, all) {
			t.Errorf("%s lists the keys %x: %v", txn, listed, err)
		}
		if got, err := tab.ReplacedAmong(txn, new(rowid.NewSet([]uint64{0, 1, 2, 77}))); err != nil || !slices.Equal(got.ToArray(), replaced) {
			t.Errorf("%s replaces the rows %v: %v", txn, got, err)
		}
	}
	expect("ignores", keys(2), keys(2, 9, 2, 5))
	expect("replaces", keys(2), keys(2, 9, 2, 5), 1)
	mustOutcome(t, tab, Prepared, Prepare{Txn: "replaces", Primary: tab.ID(), Segments: 2})
	expect("replaces", keys(2), keys(2, 9, 2, 5), 1)
	mustOutcome(t, tab, Committed, Commit{Txn: "replaces", Timestamp: 20, Segments: 2})
	expect("replaces", nil, nil)
}
