package consensus

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/sqlstate"
)

// TestIdleLogsAreTrimmed writes less than a cut by size needs, and restarts a node
// before the trimming.
func TestIdleLogsAreTrimmed(t *testing.T) {
	c := newCluster(t, 2, func(cfg *NodeConfig) { cfg.Host.Election = 2 * time.Second })
	c.start(1, 2)
	c.ready()
	table := c.create(1, consensustest.PlainTable("t", 2))
	tablet := table.Tablets[0].ID
	c.commit(1, table, tablet, 1)
	for i := range sharedLogBytes>>20 + 4 {
		c.propose(1, tablet, bulk(fmt.Sprint(i), 1<<20))
	}
	restart := func(id catalog.NodeID) {
		c.stop(id)
		c.start(id)
		c.ready()
		c.leader(tablet)
	}
	restart(2)
	c.expectRows(tablet, 1)
	for id, n := range c.nodes {
		trimmer, ctx := &logTrimmer{host: n.Host()}, consensustest.Context(t)
		store := n.Host().logStore(int(tablet % logStores))
		for {
			trimmer.round(ctx)
			size, err := store.Size()
			if err != nil || ctx.Err() != nil {
				t.Fatalf("node %d keeps %d bytes of log: %v", id, size, err)
			}
			if size < smallLogStore {
				break
			}
			time.Sleep(10 * time.Millisecond) // the library compacts in the background
		}
	}
	restart(1)
	c.commit(1, table, tablet, 2)
	c.expectRows(tablet, 2)
}

// TestSnapshotFailuresAbort checks that the Raft library gets no error that it panics on.
func TestSnapshotFailuresAbort(t *testing.T) {
	c := newCluster(t, 1, nil)
	c.start(1)
	c.ready()
	tablet := c.create(1, consensustest.PlainTable("t", 1)).Tablets[0].ID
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
