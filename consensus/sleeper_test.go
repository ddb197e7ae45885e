package consensus

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/sleep"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
)

// sleepCase is a tablet with one row on three nodes.
type sleepCase struct {
	*testCluster
	table  *catalog.Table
	tablet catalog.TabletID
}

func newSleepCase(t *testing.T, adjust func(*NodeConfig)) sleepCase {
	c := sleepCase{testCluster: newCluster(t, 3, adjust)}
	c.start(1, 2, 3)
	c.ready()
	c.set(metastore.SettingRebalance, "false")
	c.table = c.create(1, metastoretest.PlainTable("t", 3))
	c.tablet = c.table.Tablets[0].ID
	c.commit(1, c.table, c.tablet, 0)
	return c
}

// awaitAll waits until a condition holds for the replicas of all running nodes at once.
func (c sleepCase) awaitAll(what string, holds func(*replica) bool) {
	c.t.Helper()
	for _, waiting := range c.nodes {
		c.eventually(waiting, func() bool {
			for _, n := range c.nodes {
				if r, ok := n.Host().replicas.get(c.tablet); !ok || !holds(r) {
					return false
				}
			}
			return true
		}, "the replicas are not %s", what)
	}
}

func (c sleepCase) awaitAllQuiesced() {
	c.t.Helper()
	c.awaitAll("quiesced", func(r *replica) bool { return r.quiescence.quiesced.Load() })
}

// vanish stops a node without a word to the others, as a machine that loses its power.
func (c sleepCase) vanish(id catalog.NodeID) {
	c.nodes[id].Host().transport.Halt()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = c.nodes[id].Close(ended) // It has no time to transfer its leaderships, and stop waits for the rest.
	c.stop(id)
}

func TestReplicatedTabletSleepsAndWakes(t *testing.T) {
	t.Parallel()
	c := newSleepCase(t, nil)
	for id := range catalog.NodeID(3) {
		c.awaitAllQuiesced()
		c.leader(c.tablet)
		c.commit(id+1, c.table, c.tablet, int64(id+1))
		c.awaitAllQuiesced()
		c.expectRows(c.tablet, int(id+2))
	}
}

func TestSleepingTabletOutlivesItsLeader(t *testing.T) {
	t.Parallel()
	for name, restAfter := range map[string]time.Duration{"quiesced": 100 * time.Millisecond, "parked": 15 * time.Second} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newSleepCase(t, func(cfg *NodeConfig) { cfg.Host.RestAfter = restAfter })
			asleep := func(r *replica) bool {
				return r.quiescence.quiesced.Load() || name == "parked" && r.quiescence.asleep()
			}
			c.awaitAll("asleep", asleep)
			dead := c.leader(c.tablet)
			c.vanish(dead)
			successor := c.leader(c.tablet)
			c.commit(6-dead-successor, c.table, c.tablet, 1)
			c.awaitAll("asleep without the dead node", asleep)

			// No request follows, so only the probes can show the node that it has missed a write.
			c.start(dead)
			c.awaitAll("up to date and asleep", func(r *replica) bool { return r.sm.tablet.Rows() == 2 && asleep(r) })
			c.leader(c.tablet)

			c.vanish(1)
			c.vanish(2)
			c.awaitAll("without a leader", func(r *replica) bool { return r.leaderReplica() == 0 })
			c.start(2)
			c.leader(c.tablet)
			c.expectRows(c.tablet, 2)
		})
	}
}

func TestRestartLeavesAGroupAsleep(t *testing.T) {
	t.Parallel()
	var messages atomic.Int64
	c := newSleepCase(t, func(cfg *NodeConfig) {
		cfg.Host.alter = func(m *raftpb.Message) {
			if m.ShardID != catalog.MetaGroupID {
				messages.Add(1)
			}
		}
	})
	// A split vote, or a heartbeat that crosses the notice to sleep, costs one more election.
	for range 5 {
		c.awaitAllQuiesced()
		for id := range c.members {
			c.vanish(id)
		}
		messages.Store(0)
		c.start(1, 2, 3)
		c.ready()
		c.leader(c.tablet)
		for _, n := range c.nodes {
			c.eventually(n, func() bool { return n.CatchingUp() == nil }, "the node does not catch up")
		}
		if messages.Load() == 0 {
			c.expectRows(c.tablet, 1)
			return
		}
	}
	t.Error("each restart has woken the group")
}

func TestOnlyAnElectedLeaderGrantsLocks(t *testing.T) {
	t.Parallel()
	c := newSleepCase(t, func(cfg *NodeConfig) { cfg.Host.RestAfter = 15 * time.Second })
	c.awaitAll("asleep", func(r *replica) bool { return r.quiescence.asleep() })
	h := c.nodes[c.leader(c.tablet)].Host()
	h.transport.Halt()
	if h.IsElected(consensustest.Context(t), c.tablet) {
		t.Error("a presumed leader that is cut off counts as elected")
	}
}

func TestLocksKeepAGroupAwake(t *testing.T) {
	t.Parallel()
	c := newSleepCase(t, nil)
	var locked atomic.Bool
	locked.Store(true)
	for _, n := range c.nodes {
		n.Host().ObserveLocks(func(catalog.TabletID) bool { return locked.Load() })
	}
	c.awaitAll("bound by the locks", func(r *replica) bool { return r.leaderReplica() != 0 && r.maySleep() != r.leads() })
	locked.Store(false)
	c.awaitAllQuiesced()
}

// Writes meet groups in every stage of falling asleep and waking, while nodes come and go.
func TestSleepingGroupsLoseNoWrite(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newSleepCase(t, func(cfg *NodeConfig) { cfg.Host.RestAfter = 30 * time.Millisecond })
	tables, rows := []*catalog.Table{c.table}, []int{1}
	for i := range 7 {
		tables, rows = append(tables, c.create(1, metastoretest.PlainTable(fmt.Sprint("t", i), 3))), append(rows, 0)
	}
	random, down := rand.New(rand.NewPCG(1, 2)), catalog.NodeID(0)
	for step := range 400 {
		node, at := catalog.NodeID(1+random.IntN(3)), random.IntN(1+random.IntN(len(tables)))
		switch tablet := tables[at].Tablets[0].ID; {
		case step%80 == 30:
			down = node
			c.vanish(down)
		case step%80 == 70:
			c.start(down)
			c.ready()
			down = 0
		case node == down:
		case random.IntN(3) == 0:
			if got := c.rows(node, tablet); got != rows[at] {
				t.Fatalf("step %d: node %d reads %d rows of %d", step, node, got, rows[at])
			}
		default:
			c.commit(node, tables[at], tablet, int64(1+step))
			rows[at]++
		}
	}
	for at, table := range tables {
		c.tablet = table.Tablets[0].ID
		c.awaitAll("complete and quiesced", func(r *replica) bool { return int(r.sm.tablet.Rows()) == rows[at] && r.quiescence.quiesced.Load() })
		c.leader(c.tablet)
	}
}

func TestHeldMessagesAreBounded(t *testing.T) {
	h := newFakeHost(t)
	for id, c := range []struct{ bytes, held int }{{0, maxHeldMessages}, {maxHeldBytes / 4, 4}} {
		s := &h.addReplica(catalog.TabletID(id+2), 3, 2).sleeper
		s.begin(sleep.Position{Term: 2, Index: 5, Leader: 2}, true, 0)
		s.waking = true
		m := raftpb.Message{Type: raftpb.Replicate, Entries: []raftpb.Entry{{Cmd: make([]byte, c.bytes)}}}
		for range 2 * maxHeldMessages {
			if !s.hold("", &m) {
				t.Fatal("a message reaches a sleeping replica")
			}
		}
		if len(s.held) != c.held {
			t.Errorf("%d messages of %d bytes are held, want %d", len(s.held), c.bytes, c.held)
		}
	}
}

func TestUnansweredProbesEndInAWake(t *testing.T) {
	s := &newFakeHost(t).addReplica(2, 3, 0).sleeper
	s.begin(sleep.Position{Term: 2, Index: 5, Leader: 2}, false, 0)
	var wakes []bool
	for range maxProbeRounds {
		_, wake := s.tick(0)
		wakes = append(wakes, wake)
	}
	if slices.Index(wakes, true) != maxProbeRounds-1 {
		t.Errorf("the ticks ask for wakes as %v", wakes)
	}
}

func TestAStopWakesFewSleepingGroups(t *testing.T) {
	h := newFakeHost(t)
	for id := range catalog.TabletID(2*maxSleepingTransfers + 1) {
		h.addReplica(2+id, 3, 1).quiescence.quiesced.Store(id < 2*maxSleepingTransfers)
	}
	if led := h.leaderships.led(false); len(led) != maxSleepingTransfers+1 {
		t.Errorf("%d leaderships are to be transferred", len(led))
	}
}
