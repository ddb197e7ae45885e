package consensus

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4"
	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/internal/metastore/metastoretest"
	"skein/sqlstate"
)

// TestSnapshotFailuresAbort checks that dragonboat gets no error that it panics on.
func TestSnapshotFailuresAbort(t *testing.T) {
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	tablet := c.create(1, metastoretest.PlainTable("t", 1)).Tablets[0].ID
	h := c.nodes[1].Host()
	r, _ := h.replicas.get(tablet)
	c.stop(1) // a closed store pins nothing
	for _, machine := range []sm.IOnDiskStateMachine{r.sm, h.Meta().sm} {
		view, err := machine.PrepareSnapshot()
		if err != nil {
			t.Fatalf("%T: %v", machine, err)
		}
		for _, view := range []any{view, failedView{sqlstate.New(sqlstate.DataCorrupted, "damaged")}} {
			if err := machine.SaveSnapshot(view, io.Discard, nil); !errors.Is(err, sm.ErrSnapshotAborted) {
				t.Errorf("%T: %v", machine, err)
			}
		}
	}
}

func TestTruncationOfAFailedReplicaIsDropped(t *testing.T) {
	t.Parallel()
	c, _ := newClusterWithVolumes(t, 1, func(cfg *NodeConfig) { cfg.Host.RestAfter = time.Hour })
	table := c.create(1, metastoretest.PlainTable("t", 1))
	tablet := table.Tablets[0].ID
	c.commit(1, table, tablet, 1)
	r, _ := c.nodes[1].Host().replicas.get(tablet)
	r.failure.Store(&ErrReplicaFailed)
	request, err := r.host.raft.RequestSnapshot(r.id, dragonboat.SnapshotOption{OverrideCompactionOverhead: true}, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	if result := <-request.ResultC(); result.Completed() || c.firstLogged(1, tablet) != 1 {
		t.Errorf("the log was truncated and begins at %d", c.firstLogged(1, tablet))
	}
}

// After a failed installation, dragonboat counts entries as applied that the replica lacks.
func TestUnreadableSnapshotStopsTheReplicaAndKeepsItsRows(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.RestAfter = time.Hour })
	c.start(1)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 1))
	tablet := table.Tablets[0].ID
	c.commit(1, table, tablet, 1)
	r, _ := c.nodes[1].Host().replicas.get(tablet)
	var stream bytes.Buffer
	save := func() error {
		stream.Reset()
		view, err := r.sm.PrepareSnapshot()
		if err != nil {
			t.Fatal(err)
		}
		return r.sm.SaveSnapshot(view, &stream, nil)
	}
	if err := save(); err != nil {
		t.Fatal(err)
	}
	c.commit(1, table, tablet, 2)
	stream.Truncate(stream.Len() - 1)
	if err := r.sm.RecoverFromSnapshot(&stream, nil); !errors.Is(err, sm.ErrSnapshotStopped) || !errors.Is(r.err(), ErrReplicaFailed) {
		t.Fatalf("the installation ends with %v, and the replica's failure is %v", err, r.err())
	}
	if err := save(); !errors.Is(err, sm.ErrSnapshotAborted) || stream.Len() != 0 {
		t.Errorf("the failed replica streams %d bytes: %v", stream.Len(), err)
	}
	c.stop(1)
	c.start(1)
	c.ready()
	c.expectRows(tablet, 2)
}
