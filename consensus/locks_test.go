package consensus

import (
	"sync/atomic"
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
)

// A node that leads all tablets transfers only the leaderships without locks.
func TestBalancerLeavesLockedLeaders(t *testing.T) {
	t.Parallel()
	// Neither an election on a busy machine nor a transfer from before the locks may move a leader.
	c := &moveCase{testCluster: newCluster(t, 3, func(cfg *NodeConfig) {
		cfg.Host.Election, cfg.Host.BalanceEvery = 2*time.Second, 200*time.Millisecond
	})}
	c.start(1, 2, 3)
	c.ready()
	host := c.nodes[1].Host()
	var asked, unlocked atomic.Int64
	host.ObserveLocks(func(catalog.TabletID) bool { asked.Add(1); return unlocked.Load() == 0 })
	c.set(metastore.SettingRebalance, "false")
	c.table = c.create(1, metastoretest.HashTable("t", 3, 6))
	for i, tablet := range c.table.Tablets {
		c.commit(1, c.table, tablet.ID, int64(1000+i))
	}
	led := func() (n int) {
		for _, tablet := range c.table.Tablets {
			if host.IsLeader(tablet.ID) {
				n++
			}
		}
		return n
	}
	for _, tablet := range c.table.Tablets {
		c.tablet = tablet.ID
		c.lead(1)
	}
	asked.Store(0)
	c.set(metastore.SettingRebalance, "true")
	c.eventually(c.nodes[1], func() bool { return asked.Load() >= 12 }, "the balancer does not ask for locks")
	if n := led(); n != len(c.table.Tablets) {
		t.Fatalf("the node leads %d of its locked tablets", n)
	}
	unlocked.Store(1)
	c.eventually(c.nodes[1], func() bool { return led() < len(c.table.Tablets) }, "no leader moves after the locks have gone")
}

// TestMoveWaitsForLocks: the old replica leads until its locks are released.
func TestMoveWaitsForLocks(t *testing.T) {
	t.Parallel()
	c := newMoveCase(t, 4, 3, nil)
	from, to := c.hosts()[0], c.free()
	c.lead(from)
	var asked, unlocked atomic.Int64
	c.nodes[from].Host().ObserveLocks(func(catalog.TabletID) bool { asked.Add(1); return unlocked.Load() == 0 })
	c.set(metastore.SettingRebalance, "false")
	if err := c.ask(from, to); err != nil {
		t.Fatal(err)
	}
	c.eventually(c.nodes[from], func() bool { return asked.Load() >= 3 }, "the move does not wait for locks")
	if !c.nodes[from].Host().IsLeader(c.tablet) {
		t.Fatal("the leader has moved with its locks")
	}
	unlocked.Store(1)
	c.holds(from, func(n int) bool { return n == 0 })
}

// TestDrainOutlastsLocks: locks that are never released do not keep a node from emptying.
func TestDrainOutlastsLocks(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newMoveCase(t, 4, 3, nil)
	from := c.hosts()[0]
	c.lead(from)
	c.nodes[from].Host().ObserveLocks(func(catalog.TabletID) bool { return true })
	if err := c.setState(from, metastore.NodeDraining, "drain"); err != nil {
		t.Fatal(err)
	}
	c.holds(from, func(n int) bool { return n == 0 })
}
