package consensus

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
)

func (c *testCluster) awaitQuiesced(on catalog.NodeID, tablet catalog.TabletID) {
	c.t.Helper()
	r, ok := c.nodes[on].Host().replicas.get(tablet)
	if !ok {
		c.t.Fatalf("node %d has no tablet %d", on, tablet)
	}
	c.eventually(c.nodes[on], r.quiescence.quiesced.Load, "tablet %d does not quiesce", tablet)
}

func parkNow(ctx context.Context, r *replica) error {
	_, err := r.quiescence.park(ctx, 0, r.leadsIdleGroup)
	return err
}

func TestTabletOfADroppedTableQuiescesSoon(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.RestAfter = defaultQuiesceAfter })
	c.start(1)
	c.ready()
	definition := metastoretest.PlainTable("t", 1)
	definition.HistoryRetention = nil
	table := c.create(1, definition)
	tablet := table.Tablets[0].ID
	c.commit(1, table, tablet, 1)
	if _, err := c.nodes[1].meta.command(consensustest.Context(t), metastore.DropTable{RequestID: "drop", ID: table.ID}); err != nil {
		t.Fatal(err)
	}
	c.awaitQuiesced(1, tablet)
	if r, _ := c.nodes[1].Host().replicas.get(tablet); r.quiesceAfter() >= defaultQuiesceAfter {
		t.Errorf("it quiesces after %v", r.quiesceAfter())
	}
	c.expectRows(tablet, 1)
}

// A quiesced tablet serves reads, unquiesces for a write, and can be stopped or removed.
func TestIdleTabletQuiesces(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.RestAfter = 50 * time.Millisecond })
	c.start(1)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 1))
	tablet := table.Tablets[0].ID
	for round := range 3 {
		for key := range 3 {
			c.awaitQuiesced(1, tablet)
			c.expectRows(tablet, 4*round+key)
			if h := c.nodes[1].Host(); !h.IsLeader(tablet) || h.ReadAt(consensustest.Context(t), tablet, h.Clock().Now()) != nil {
				t.Fatal("a quiesced tablet is not led, or not read")
			}
			began := time.Now()
			c.commit(1, table, tablet, int64(4*round+key))
			t.Logf("the first write took %v", time.Since(began))
		}
		if round == 1 {
			c.awaitQuiesced(1, tablet)
			if err := c.nodes[1].Host().StopTablet(consensustest.Context(t), tablet); err != nil {
				t.Fatal(err)
			}
			if _, ok := c.nodes[1].Host().Tablet(tablet); ok {
				t.Fatal("a stopped tablet is served")
			}
		} else {
			c.awaitQuiesced(1, tablet)
		}
		c.stop(1)
		c.start(1)
		c.ready()
		c.expectRows(tablet, 4*round+3)
		c.commit(1, table, tablet, int64(4*round+3))
	}
	c.awaitQuiesced(1, tablet)
	h := c.nodes[1].Host()
	if err := h.RemoveTablet(consensustest.Context(t), tablet, table.Tablets[0].Replicas[0].ID); err != nil || len(h.logs.tablets()) != 0 {
		t.Fatalf("removing a quiesced tablet: %v, logs %v", err, h.logs.tablets())
	}
}

// Tablets quiesce and receive writes concurrently, and lose nothing.
func TestTabletsQuiesceUnderLoad(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.RestAfter = time.Millisecond })
	c.start(1)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 1))
	tablet := table.Tablets[0].ID
	n := c.nodes[1]
	var writers errgroup.Group
	var naps atomic.Int64
	const each = 30
	for w := range int64(3) {
		writers.Go(func() error {
			random := rand.New(rand.NewPCG(1, uint64(w)))
			for key := range int64(each) {
				commit, err := insertOf(n, table, w*each+key)
				if err != nil {
					return err
				}
				if _, err := n.Host().Propose(consensustest.Context(t), tablet, commit); err != nil {
					return err
				}
				syncutil.Sleep(consensustest.Context(t), time.Duration(random.IntN(60))*time.Millisecond)
				if r, ok := n.Host().replicas.get(tablet); ok && r.quiescence.quiesced.Load() {
					naps.Add(1)
				}
			}
			return nil
		})
	}
	if err := writers.Wait(); err != nil {
		t.Fatal(err)
	}
	if naps.Load() == 0 {
		t.Error("the tablet never quiesced")
	}
	c.expectRows(tablet, 3*each)
	c.stop(1)
	c.start(1)
	c.ready()
	c.expectRows(tablet, 3*each)
}

// A quiesced tablet moves to another node with all its rows.
func TestQuiescedTabletMoves(t *testing.T) {
	t.Parallel()
	c := newMoveCase(t, 2, 1, func(cfg *NodeConfig) { cfg.Host.RestAfter = 50 * time.Millisecond })
	from, to := c.hosts()[0], c.free()
	c.awaitQuiesced(from, c.tablet)
	if err := c.ask(from, to); err != nil {
		t.Fatal(err)
	}
	c.moved(from, to)
	c.insert(5000)
}

// A parked tablet handles a write, a burst of writes, a failure and the host's shutdown.
func TestParkedTabletWorks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *NodeConfig) { cfg.Host.RestAfter = time.Hour })
	c.start(1)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 1))
	tablet := table.Tablets[0].ID
	park := func() *replica {
		t.Helper()
		h := c.nodes[1].Host()
		r, _ := h.replicas.get(tablet)
		for ctx := consensustest.Context(t); r.quiescence.parked.Load() == nil; syncutil.Sleep(ctx, time.Millisecond) {
			if err := cmp.Or(ctx.Err(), parkNow(ctx, r)); err != nil {
				t.Fatal(err)
			}
		}
		if _, listed := r.shardInfo(); listed || !h.IsLeader(tablet) {
			t.Fatal("dragonboat runs a parked replica, or it is not led")
		}
		return r
	}
	c.commit(1, table, tablet, 0)
	elections := c.nodes[1].Host().Elections()
	park()
	c.commit(1, table, tablet, 1)
	if _, err := park().logExceeds(t.Context(), 1, 0); err != nil {
		t.Errorf("reading the log of a parked replica: %v", err)
	}
	const burst = 200 // more than the queue of proposals has room for at first
	var writers errgroup.Group
	for key := range int64(burst) {
		writers.Go(func() error {
			commit, err := insertOf(c.nodes[1], table, 2+key)
			if err == nil {
				_, err = c.nodes[1].Host().Propose(consensustest.Context(t), tablet, commit)
			}
			return err
		})
	}
	if err := writers.Wait(); err != nil {
		t.Fatal(err)
	}
	if now := c.nodes[1].Host().Elections(); now != elections {
		t.Errorf("%d elections have become %d", elections, now)
	}
	park()
	c.stop(1)
	c.start(1)
	c.ready()
	c.expectRows(tablet, 2+burst)
	park().fail("a test", errors.New("broken")) // returns once dragonboat has stopped it
}
