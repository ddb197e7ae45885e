package consensus

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

func TestSnapshotThatDoesNotFitIsRefused(t *testing.T) {
	t.Parallel()
	c, free := newClusterWithVolumes(t, 3, func(cfg *NodeConfig) { cfg.Host.LogBytes = 1 << 20 })
	table := c.create(1, metastoretest.PlainTable("t", 3))
	tablet := table.Tablets[0].ID
	c.stop(3)
	c.commit(1, table, tablet, 1)
	c.truncateLogs(tablet)
	free[3].Store(128<<20 + 100)
	c.start(3)
	c.awaitOutOfSpace(3, tablet)
	if failure := c.status(3, tablet).Failure; !strings.Contains(failure, "receiving a snapshot") {
		t.Errorf("the replica has stopped with %s", failure)
	}
	c.setFree(free, 3, plenty)
	c.awaitApplied(3, 1, tablet)
	c.expectRows(tablet, 1)
}

func TestBulkLoadStopsAReplicaAboveTheReserve(t *testing.T) {
	t.Parallel()
	c, free := newClusterWithVolumes(t, 3, nil)
	table := c.create(1, metastoretest.PlainTable("t", 3))
	tablet := table.Tablets[0].ID
	c.setFree(free, 3, 150<<20)
	c.commit(1, table, tablet, 1)
	c.expectRows(tablet, 1)
	c.propose(1, tablet, bulk("load", 1<<20))
	c.awaitOutOfSpace(3, tablet)
	c.commit(1, table, tablet, 2)
	c.setFree(free, 3, plenty)
	c.awaitApplied(3, 1, tablet)
	c.expectRows(tablet, 2)
}

func TestRowsNeedAMajorityWithSpace(t *testing.T) {
	h := newFakeHost(t)
	h.addReplica(7, 3, 1)
	h.metadata.Space[2] = metastore.NodeSpace{Low: true}
	if err := h.AdmitRows(7); err != nil {
		t.Errorf("with one of three low: %v", err)
	}
	h.metadata.Space[3] = metastore.NodeSpace{Low: true}
	if err := h.AdmitRows(7); !errors.Is(err, ErrNoRoom) || sqlstate.CodeOf(err) != sqlstate.DiskFull {
		t.Errorf("with two of three low: %v", err)
	}
	clear(h.metadata.Space)
	h.setFree(lowWatermark - 1)
	if err := h.AdmitRows(7); !errors.Is(err, errVolumeFull) {
		t.Errorf("with only this node low: %v", err)
	}
}

func TestBulkEntriesWaitForRecentOnes(t *testing.T) {
	h, halts := newFakeHost(t), 0
	h.admission.background = func(func(context.Context)) { halts++ }
	h.addReplica(7, 3, 2)
	const size = 1 << 20
	bulk := &raftpb.Message{ShardID: 7, Entries: []raftpb.Entry{{Cmd: make([]byte, size)}}}
	expect := func(when string, m *raftpb.Message, refused bool, stops int) {
		t.Helper()
		if got := h.admission.refuseEntries(m); got != refused || halts != stops {
			t.Errorf("%s: refused %t, %d stops", when, got, halts)
		}
	}
	h.setFree(bulkMargin + 3*size)
	expect("the first message", bulk, false, 0)
	expect("beside the first", bulk, true, 0)
	for range 8 {
		h.admission.tick()
	}
	expect("some ticks later", bulk, false, 0)

	h.setFree(bulkMargin)
	expect("a small message", &raftpb.Message{ShardID: 7, Entries: []raftpb.Entry{{Cmd: []byte("row")}}}, false, 0)
	expect("without space for it alone", bulk, true, 1)
	expect("while the replica stops", bulk, true, 1)
}

func TestSnapshotNeedsTwiceItsReportedSize(t *testing.T) {
	h, halts := newFakeHost(t), 0
	h.admission.background = func(func(context.Context)) { halts++ }
	r := h.addReplica(7, 3, 2)
	h.metadata.Reports = map[catalog.NodeID][]metastore.TabletReport{2: {{Tablet: 7, Bytes: 1000}}}
	first := &raftpb.Chunk{ShardID: 7, Data: []byte("rows")}
	if h.setFree(2001); !h.admission.admitChunk(first) {
		t.Error("a snapshot that fits is refused")
	}
	if h.setFree(1999); h.admission.admitChunk(first) || halts != 1 || r.snapshotSpace.Load() != 2000 {
		t.Errorf("a snapshot that does not fit: %d stops, needs %d bytes", halts, r.snapshotSpace.Load())
	}
	if !h.admission.admitChunk(&raftpb.Chunk{ShardID: catalog.MetaGroupID}) {
		t.Error("a snapshot of the meta group is refused")
	}
}
