package consensus

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lni/vfs"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/storage"
)

// A replica that was down across a log truncation catches up from a snapshot while rows are inserted.
func TestFollowerCatchesUpWhileWritesGoOn(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newCluster(t, 3, func(cfg *NodeConfig) { cfg.Host.LogBytes = 1 << 20 })
	c.start(1, 2, 3)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 3))
	tablet := table.Tablets[0].ID
	c.bulky(1, table, 0)
	c.agree(tablet)
	c.stop(3)
	behind := c.firstLogged(1, tablet)
	for i := int64(1); c.firstLogged(1, tablet) <= behind+10 || c.firstLogged(2, tablet) <= behind+10; i++ {
		if i > 500 {
			t.Fatal("the logs are not truncated")
		}
		c.propose(1, tablet, bulk(fmt.Sprint("t", i), 100_000))
		c.bulky(1, table, 1000*i)
	}
	ctx, stop := context.WithCancel(consensustest.Context(t))
	var written atomic.Int64
	var writers errgroup.Group
	for _, on := range []catalog.NodeID{1, 2} {
		n := c.nodes[on]
		writers.Go(func() error {
			for key := int64(1_000_000) * int64(on); ctx.Err() == nil; key++ {
				r, err := n.Host().Propose(consensustest.Context(t), tablet, insert(t, n, table, key))
				if err != nil || r.Outcome != storage.Committed {
					return fmt.Errorf("key %d: %v, %v, %w", key, r.Outcome, r.Err, err)
				}
				written.Add(1)
			}
			return nil
		})
	}
	c.start(3)
	c.ready()
	r, ok := c.nodes[3].Host().replicas.get(tablet)
	if !ok {
		t.Fatal("node 3 does not host the tablet")
	}
	c.eventually(c.nodes[3], func() bool { return r.installed.Load() > 0 }, "no snapshot is installed")
	during := written.Load()
	c.eventually(c.nodes[3], func() bool { return written.Load() > during+20 }, "writes do not go on")
	stop()
	if err := writers.Wait(); err != nil {
		t.Fatal(err)
	}
	c.agree(tablet)
	want, err := c.sum(1, tablet)
	if err != nil {
		t.Fatal(err)
	}
	for id := range c.nodes {
		if got, err := c.sum(id, tablet); err != nil || got != want {
			t.Fatalf("node %d holds %d, node 1 %d: %v", id, got, want, err)
		}
	}
	t.Logf("%d rows were written meanwhile, %d before the snapshot was installed", written.Load(), during)
}

// slowDisk delays every sync of the files of a Raft log.
type slowDisk struct {
	delay *atomic.Int64 // nanoseconds
}

// MaybeError implements vfs.Injector.
func (d slowDisk) MaybeError(op vfs.Op) error {
	if op == vfs.OpSync {
		timer := time.NewTimer(time.Duration(d.delay.Load()))
		<-timer.C
	}
	return nil
}

// With the default timing, and syncs that take much longer than a heartbeat on every node, writes slow down but no
// election occurs.
func TestSlowDiskSlowsWritersOnly(t *testing.T) {
	testtier.Long(t)
	var delay atomic.Int64
	c := newCluster(t, 3, func(cfg *NodeConfig) {
		cfg.Host.RTT, cfg.Host.Heartbeat, cfg.Host.Election = 0, 0, 0
		cfg.Host.files = vfs.Wrap(vfs.Default, slowDisk{delay: &delay})
	})
	c.start(1, 2, 3)
	c.ready()
	table := c.create(1, metastoretest.PlainTable("t", 3))
	tablet := table.Tablets[0].ID
	leader := c.leader(tablet)
	write := func(key int64) time.Duration {
		began := time.Now()
		c.commit(leader, table, tablet, key)
		return time.Since(began)
	}
	// A busy test machine may itself cause an election, so the test retries.
	for attempt := int64(1); ; attempt++ {
		leader = c.leader(tablet)
		fast, before := write(100*attempt), c.term(tablet)
		delay.Store(int64(250 * time.Millisecond))
		var writers errgroup.Group
		for i := range int64(4) { // concurrent bulk entries
			writers.Go(func() error {
				_, err := c.nodes[leader].Host().Propose(consensustest.Context(t), tablet, bulk(fmt.Sprint("bulk", attempt, i), 1<<20))
				return err
			})
		}
		slow := time.Duration(0)
		for key := range int64(5) {
			slow = max(slow, write(100*attempt+10+key))
		}
		if err := writers.Wait(); err != nil {
			t.Fatal(err)
		}
		delay.Store(0)
		t.Logf("a write took %v, and up to %v on slow disks", fast, slow)
		if slow < 200*time.Millisecond {
			t.Fatalf("writes took %v at most: the disk was not slow", slow)
		}
		now, term := c.leader(tablet), c.term(tablet)
		if now == leader && term == before {
			return
		}
		t.Logf("node %d leads in term %d, before the disks were slow node %d in term %d", now, term, leader, before)
		if attempt == 3 {
			t.Fatal("slow disks cost leaders their places")
		}
	}
}
