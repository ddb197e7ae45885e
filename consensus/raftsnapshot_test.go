package consensus

import (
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
