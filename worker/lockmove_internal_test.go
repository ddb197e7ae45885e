package worker

import (
	"slices"
	"testing"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/proto/lockmove"
	"skein/worker/internal/locktable"
)

// onlyNode is a cluster's only worker, which leads all tablets.
type onlyNode struct{ Node }

func (onlyNode) ID() catalog.NodeID { return 1 }

func (onlyNode) Leader(catalog.TabletID) (catalog.NodeID, bool) { return 1, true }

func (onlyNode) Metadata() *metastore.MetaSnapshot {
	return &metastore.MetaSnapshot{Nodes: []metastore.NodeInfo{{ID: 1}}, Compatibility: compat.Cluster{Active: compat.Version}}
}

// TestLockMoveExample runs the workers' side of the example in package lockmove.
func TestLockMoveExample(t *testing.T) {
	s := &writeService{serviceEnv: serviceEnv{node: onlyNode{}, ctx: t.Context()}, locks: locktable.New(time.Now, func() uint64 { return 1 })}
	s.mover.service = s
	key := [][]byte{[]byte("k")}
	s.locks.Try(&locktable.Request{Owner: "a", Tablet: 1, Rows: *roaring64.BitmapOf(5, 8), Keys: key, Open: true})
	expect := func(tablet catalog.TabletID, keyIsLocked bool, want ...uint64) {
		t.Helper()
		other := &locktable.Request{Owner: "b", Tablet: tablet, Keys: key}
		rows := s.locks.TryEach(other, roaring64.BitmapOf(3, 4, 5, 8)).ToArray()
		if busy := s.locks.BusyKeys(other); !slices.Equal(rows, want) || (len(busy) > 0) != keyIsLocked {
			t.Errorf("tablet %d has locks on the rows %v and on %d keys", tablet, rows, len(busy))
		}
	}

	source := lockmove.Source{Tablet: 1, Locate: func(rows []uint64, found func(row uint64, target int, id uint64)) error {
		for _, row := range rows {
			if row == 5 {
				found(row, 0, 3)
			} else {
				found(row, 1, 4)
			}
		}
		return nil
	}}
	if err := s.mover.ToTargets(t.Context(), []lockmove.Source{source}, []catalog.TabletID{2, 3}); err != nil {
		t.Fatal(err)
	}
	expect(1, true, 5, 8)
	expect(2, true, 3)
	expect(3, true, 4)
	moved := s.locks.Moved("a")
	slices.SortFunc(moved, func(a, b lockmove.MovedRows) int { return int(a.Target) - int(b.Target) })
	want := []lockmove.MovedRows{{Source: 1, Target: 2, IDs: map[uint64]uint64{5: 3}}, {Source: 1, Target: 3, IDs: map[uint64]uint64{8: 4}}}
	if diff := cmp.Diff(want, moved); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}

	s.releaseLocks(1, "a")
	for _, tablet := range []catalog.TabletID{1, 2, 3} {
		expect(tablet, false)
	}
}
