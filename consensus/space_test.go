package consensus

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftio"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// volumes fakes the free space of a test cluster's nodes, which begin with plenty.
type volumes [8]atomic.Int64

const (
	volumeBytes = 100 << 30
	plenty      = 50 << 30
)

func newClusterWithVolumes(t *testing.T, size int, adjust func(*NodeConfig)) (*testCluster, *volumes) {
	free := &volumes{}
	c := newCluster(t, size, func(cfg *NodeConfig) {
		volume := &free[cfg.NodeID]
		cfg.Store.Volume = func() (int64, int64) { return volume.Load(), volumeBytes }
		cfg.Host.BalanceEvery = 50 * time.Millisecond
		if adjust != nil {
			adjust(cfg)
		}
	})
	for id := 1; id <= size; id++ {
		free[id].Store(plenty)
		c.start(catalog.NodeID(id))
	}
	c.ready()
	return c, free
}

// setFree changes a node's free space and waits until all nodes know of it.
func (c *testCluster) setFree(free *volumes, id catalog.NodeID, bytes int64) metastore.NodeSpace {
	c.t.Helper()
	free[id].Store(bytes)
	for _, n := range c.nodes {
		c.eventually(n, func() bool { return n.Meta().Local().Space[id].Free == bytes }, "the space of node %d is not reported", id)
	}
	return c.nodes[id].Meta().Local().Space[id]
}

func TestSpaceIsReportedWithoutANewVersion(t *testing.T) {
	t.Parallel()
	c, free := newClusterWithVolumes(t, 1, func(cfg *NodeConfig) { cfg.Store.HistoryMinFree = 20 })
	version := c.nodes[1].Meta().Local().Version
	for _, step := range []struct {
		mib           int64
		low, pressure bool
	}{{30 << 10, false, false}, {300, false, true}, {250, true, true}, {300, true, true}, {330, false, true}} {
		got := c.setFree(free, 1, step.mib<<20)
		if got.Low != step.low || got.Pressure != step.pressure || got.Total != volumeBytes {
			t.Errorf("with %d MiB free: %+v", step.mib, got)
		}
	}
	if now := c.nodes[1].Meta().Local().Version; now != version {
		t.Errorf("the metadata went from version %d to %d", version, now)
	}
}

// status is the state of a node's replica of a tablet, zero if it has none.
func (c *testCluster) status(on catalog.NodeID, tablet catalog.TabletID) TabletStatus {
	for _, status := range c.nodes[on].Host().Tablets() {
		if status.Tablet == tablet {
			return status
		}
	}
	return TabletStatus{}
}

func (c *testCluster) awaitOutOfSpace(on catalog.NodeID, tablet catalog.TabletID) {
	c.t.Helper()
	c.eventually(c.nodes[on], func() bool { return c.status(on, tablet).OutOfSpace }, "tablet %d does not stop", tablet)
}

// awaitApplied waits until a replica runs and has applied what another has now.
func (c *testCluster) awaitApplied(on, like catalog.NodeID, tablet catalog.TabletID) *replica {
	c.t.Helper()
	want := c.status(like, tablet).Applied
	c.eventually(c.nodes[on], func() bool {
		status := c.status(on, tablet)
		return status.Open && status.Failure == "" && status.Applied >= want
	}, "tablet %d does not catch up", tablet)
	r, _ := c.nodes[on].Host().replicas.get(tablet)
	return r
}

func TestLowNodeLeadsNothing(t *testing.T) {
	t.Parallel()
	c, free := newClusterWithVolumes(t, 3, nil)
	table := c.create(1, metastoretest.HashTable("t", 3, 3))
	tablet := table.Tablets[0].ID
	low, _ := c.nodes[1].Meta().Leader()
	c.moveLeader(low, tablet, low)
	c.setFree(free, low, 200<<20)
	n, second, third := c.nodes[low], low%3+1, (low+1)%3+1
	c.eventually(n, func() bool { return len(n.Host().leaderships.led(false)) == 0 && c.leader(tablet) != low }, "the node keeps leading")
	if err := c.nodes[second].Host().TransferLeader(t.Context(), tablet, low); sqlstate.CodeOf(err) != sqlstate.DiskFull {
		t.Errorf("a transfer to the node: %v", err)
	}
	if err := n.Host().AdmitRows(tablet); sqlstate.CodeOf(err) != sqlstate.DiskFull || errors.Is(err, ErrNoRoom) {
		t.Errorf("rows through the node: %v", err)
	}
	if err := c.nodes[second].Host().AdmitRows(tablet); err != nil {
		t.Errorf("rows through another node: %v", err)
	}
	c.setFree(free, second, 200<<20)
	if err := c.nodes[third].Host().AdmitRows(tablet); sqlstate.CodeOf(err) != sqlstate.DiskFull || !errors.Is(err, ErrNoRoom) {
		t.Errorf("rows for a majority without space: %v", err)
	}
}

func TestStoppedReplicaLeavesALowNode(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c, free := newClusterWithVolumes(t, 4, func(cfg *NodeConfig) { cfg.Host.Drain = 100 * time.Millisecond })
	table := c.create(1, metastoretest.PlainTable("t", 3))
	tablet := table.Tablets[0].ID
	c.setFree(free, 4, 200<<20)
	c.setFree(free, 3, 100<<20)
	c.commit(1, table, tablet, 1)
	c.awaitOutOfSpace(3, tablet)
	c.setFree(free, 4, plenty)
	c.eventually(c.nodes[3], func() bool { return len(c.nodes[3].Host().logs.tablets()) == 0 }, "the replica stays")
	if rows := c.rows(4, tablet); rows != 1 {
		t.Errorf("the new replica has %d rows", rows)
	}
}

func TestNodeStaysLowUntilTheHighWatermark(t *testing.T) {
	h := newFakeHost(t)
	for _, step := range []struct {
		free     int64
		low      bool
		shortage uint64
	}{
		{lowWatermark, false, 0},
		{lowWatermark - 1, true, highWatermark - lowWatermark + 1},
		{highWatermark - 1, true, 1},
		{highWatermark, false, 0},
		{highWatermark - 1, false, 0},
	} {
		h.setFree(step.free)
		if low, shortage := h.space.isLow(1), h.space.shortage(); low != step.low || shortage != step.shortage {
			t.Errorf("with %d bytes free: low %t, shortage %d, want %+v", step.free, low, shortage, step)
		}
	}
}

func TestMembersBySpace(t *testing.T) {
	h := newFakeHost(t)
	r := h.addReplica(7, 5, 2)
	h.metadata.Space[1] = metastore.NodeSpace{Low: true} // The node's own measurement counts.
	h.metadata.Space[3] = metastore.NodeSpace{Low: true}
	h.metadata.Seen[1], h.metadata.Seen[4] = metastore.Heartbeat{UnixMS: maxHeartbeatAge.Milliseconds() + 1}, metastore.Heartbeat{}
	expect := func(role string, want []uint64, needed bool) {
		t.Helper()
		roomy, low := h.space.membersBySpace(r)
		if slices.Sort(roomy); !slices.Equal(roomy, want) || !slices.Equal(low, []catalog.NodeID{3}) || h.space.mayBeNeeded(r) != needed {
			t.Errorf("%s: roomy %v, low %v, needed %t", role, roomy, low, h.space.mayBeNeeded(r))
		}
	}
	expect("a follower goes by heartbeats", []uint64{1, 2, 5}, true)
	r.leader.Store(&raftio.LeaderInfo{LeaderID: 1})
	expect("a leader goes by its connections", []uint64{1, 2, 4, 5}, false)
}
