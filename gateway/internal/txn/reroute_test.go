package txn

import (
	"maps"
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/proto/lockmove"
)

// TestLockMoveExample runs the gateway's side of the example in package lockmove.
func TestLockMoveExample(t *testing.T) {
	writes := newLayer(&catalog.Table{}, 0)
	writes.tablet(1).deleted.AddMany([]uint64{5, 8})
	replaced := func(id catalog.TabletID) bool { return id == 1 }
	expect := func(want map[catalog.TabletID][]uint64) {
		t.Helper()
		got := map[catalog.TabletID][]uint64{}
		for id, tablet := range writes.tablets {
			got[id] = tablet.deleted.ToArray()
		}
		if !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("the transaction deletes %v, want %v", got, want)
		}
	}
	moved := []lockmove.MovedRows{{Source: 1, Target: 2, IDs: map[uint64]uint64{5: 3}}, {Source: 1, Target: 3, IDs: map[uint64]uint64{8: 4}}}

	if writes.translate(replaced, moved[:1]) {
		t.Error("the writes are translated without a new id for row 8")
	}
	expect(map[catalog.TabletID][]uint64{1: {5, 8}})
	if !writes.translate(replaced, moved) {
		t.Error("the writes are not translated")
	}
	expect(map[catalog.TabletID][]uint64{2: {3}, 3: {4}})
}
