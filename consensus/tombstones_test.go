package consensus

import (
	"path/filepath"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/raftdir"
	"skein/internal/metastore/metastoretest"
)

func TestTombstonesGoWithTheirTablets(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	n, ctx := c.nodes[1], consensustest.Context(t)
	count := func(tablet catalog.TabletID) int {
		found, err := raftdir.Tombstones(filepath.Dir(string(n.host.logs.store(0))), func(group uint64) bool { return group == uint64(tablet) })
		if err != nil {
			t.Fatal(err)
		}
		return len(found)
	}
	dropped := c.dropVia(1, c.create(1, metastoretest.PlainTable("dropped", 1)))
	c.eventually(n, func() bool { return count(dropped) == 1 }, "the dropped tablet has no tombstone")
	removed := time.Now()
	listed := c.create(1, metastoretest.PlainTable("listed", 1)).Tablets[0]
	if err := n.host.RemoveTablet(ctx, listed.ID, listed.Replicas[0].ID); err != nil {
		t.Fatal(err)
	}

	sweeper := &tombstoneSweeper{host: n.host, meta: n.meta}
	if err := sweeper.sweep(ctx, removed); err != nil || count(dropped) != 1 {
		t.Errorf("a new tombstone must stay: %d are left, error %v", count(dropped), err)
	}
	if err := sweeper.sweep(ctx, time.Now().Add(tombstoneLife)); err != nil || count(dropped) != 0 {
		t.Errorf("an old tombstone must go: %d are left, error %v", count(dropped), err)
	}
	if count(listed.ID) != 1 {
		t.Error("a tablet that the metadata lists has lost its tombstone")
	}
}
