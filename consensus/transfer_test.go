package consensus

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/storage"
)

// TestClosingTheLeaderCostsNoElection: writers on the other nodes do not wait as
// long as an election would take.
func TestClosingTheLeaderCostsNoElection(t *testing.T) {
	testtier.Long(t)
	const election = 12 * time.Second
	c := newCluster(t, 3, func(cfg *NodeConfig) { cfg.Host.Election = election })
	c.start(1, 2, 3)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 3))
	tablet := table.Tablets[0].ID
	leader := c.leader(tablet)
	// Take a read lease, as a tablet in service would have.
	if _, err := c.sum(leader, tablet); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(consensustest.Context(t))
	var slowest, written atomic.Int64
	var writers errgroup.Group
	for id, n := range c.nodes {
		if id == leader {
			continue
		}
		writers.Go(func() error {
			for key := int64(1_000_000) * int64(id); ctx.Err() == nil; key++ {
				began := time.Now()
				r, err := n.Host().Propose(consensustest.Context(t), tablet, insert(t, n, table, key))
				if err != nil || r.Outcome != storage.Committed {
					return fmt.Errorf("key %d: %v, %v, %w", key, r.Outcome, r.Err, err)
				}
				slowest.Store(max(slowest.Load(), int64(time.Since(began))))
				written.Add(1)
			}
			return nil
		})
	}
	c.eventually(c.nodes[leader], func() bool { return written.Load() > 20 }, "nothing is written")
	c.stop(leader)
	after := written.Load()
	other := leader%3 + 1
	c.eventually(c.nodes[other], func() bool { return written.Load() > after+20 }, "writes do not go on")
	stop()
	if err := writers.Wait(); err != nil {
		t.Fatal(err)
	}
	if longest := time.Duration(slowest.Load()); longest > election/2 {
		t.Fatalf("a write took %v while the leader was closed, an election takes %v or more", longest, election)
	}
	t.Logf("the slowest of %d writes took %v", written.Load(), time.Duration(slowest.Load()))
	if leads, ok := c.nodes[other].Host().Leader(tablet); !ok || leads == leader {
		t.Fatalf("node %d leads after it was closed", leads)
	}
}

func TestTransferLeader(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	c.start(1, 2, 3)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 3))
	tablet := table.Tablets[0].ID
	for range 2 {
		for _, to := range []catalog.NodeID{1, 2, 3} {
			c.moveLeader(1, tablet, to)
			if leader, ok := c.nodes[1].Host().Leader(tablet); !ok || leader != to {
				t.Fatalf("node %d leads, not %d", leader, to)
			}
		}
	}
	c.commit(2, table, tablet, 1)
	for _, bad := range []struct {
		tablet catalog.TabletID
		to     catalog.NodeID
	}{{tablet, 9}, {4711, 1}} {
		if err := c.nodes[1].Host().TransferLeader(consensustest.Context(t), bad.tablet, bad.to); err == nil {
			t.Errorf("tablet %d now is led by node %d", bad.tablet, bad.to)
		}
	}
}
