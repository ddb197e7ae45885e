package consensus

import (
	"sync"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
)

// heldFounders is a cluster of three with a new tablet whose replicas start only when they are
// told to. No election timeout passes in a test.
type heldFounders struct {
	*testCluster
	table  *catalog.Table
	tablet catalog.TabletID
	order  []catalog.NodeID // of the replicas
	begin  map[catalog.NodeID]func()
	asked  sync.Map // the nodes that were asked for a vote in the tablet's group
}

func holdFounders(t *testing.T) *heldFounders {
	c := &heldFounders{begin: map[catalog.NodeID]func(){}}
	c.testCluster = newCluster(t, 3, func(cfg *NodeConfig) {
		cfg.Host.Election = 10 * time.Minute
		cfg.Host.alter = func(m *raftpb.Message) {
			if m.ShardID != catalog.MetaGroupID && m.Type == raftpb.RequestVote {
				c.asked.Store(cfg.NodeID, true)
			}
		}
	})
	c.start(1, 2, 3)
	c.ready()
	for id, n := range c.nodes {
		n.host.replicas.lifecycle.Lock()
		c.begin[id] = sync.OnceFunc(n.host.replicas.lifecycle.Unlock)
		t.Cleanup(c.begin[id])
	}
	reply, err := c.nodes[1].Meta().CreateTable(consensustest.Context(t), metastore.CreateTable{RequestID: "t", Table: metastoretest.PlainTable("t", 3)})
	if err != nil {
		t.Fatal(err)
	}
	c.table, c.tablet = reply.Table, reply.Table.Tablets[0].ID
	for _, r := range reply.Table.Tablets[0].Replicas {
		c.order = append(c.order, r.Node)
	}
	return c
}

// leaderOn returns the leader that a node knows within a wait, or 0.
func (c *heldFounders) leaderOn(node catalog.NodeID, wait time.Duration) catalog.NodeID {
	c.t.Helper()
	request := metastore.AwaitLeaders{Tablets: []catalog.TabletID{c.tablet}, WaitMillis: wait.Milliseconds()}
	reply, err := c.nodes[node].host.awaitLeaders(consensustest.Context(c.t), request)
	if err != nil {
		c.t.Fatal(err)
	}
	return reply.Leaders[c.tablet]
}

// The first founder requests votes once, before the others run, and still wins.
func TestFoundersThatStartLateStillVote(t *testing.T) {
	t.Parallel()
	c := holdFounders(t)
	first, second, third := c.order[0], c.order[1], c.order[2]
	before := c.nodes[first].Host().Elections()
	c.begin[first]()
	c.eventually(c.nodes[second], func() bool { _, ok := c.asked.Load(second); return ok }, "the first founder does not stand")
	if leader := c.leaderOn(first, 0); leader != 0 {
		t.Fatalf("node %d leads without a majority", leader)
	}
	c.begin[second]()
	c.eventually(c.nodes[first], func() bool { return c.nodes[first].Host().Elections() > before }, "the first founder does not win")
	c.commit(first, c.table, c.tablet, 1)
	c.begin[third]()
	c.leaderOn(third, MaxWatch)
	c.expectRows(c.tablet, 1)
}

// The others elect a leader without the first founder. That founder campaigns when it starts, and no row is lost.
func TestFirstFounderStartsLast(t *testing.T) {
	t.Parallel()
	c := holdFounders(t)
	first, second, third := c.order[0], c.order[1], c.order[2]
	c.begin[second]()
	// On a busy machine both could otherwise stand at once, and only an election timeout ends a split vote.
	c.eventually(c.nodes[third], func() bool { _, ok := c.asked.Load(third); return ok }, "the second founder does not stand")
	c.begin[third]()
	if leader := c.leaderOn(second, MaxWatch); leader != second && leader != third {
		t.Fatalf("node %d leads, and only %d and %d run", leader, second, third)
	}
	c.commit(second, c.table, c.tablet, 1)
	c.begin[first]()
	if c.leaderOn(first, MaxWatch) == 0 {
		t.Fatal("the first founder sees no leader")
	}
	c.commit(first, c.table, c.tablet, 2)
	c.expectRows(c.tablet, 2)
	if err := c.nodes[first].host.starter.Prime(consensustest.Context(t), uint64(c.tablet)); err != nil {
		t.Error(err)
	}
}
