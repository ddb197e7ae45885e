package consensus

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
)

// testCluster is a few nodes in one process, on loopback ports and temporary
// directories.
type testCluster struct {
	t       testing.TB
	dir     string
	members map[catalog.NodeID]Peer
	nodes   map[catalog.NodeID]*Node
	adjust  func(*NodeConfig)
}

func newCluster(t testing.TB, size int, adjust func(*NodeConfig)) *testCluster {
	c := &testCluster{t: t, dir: t.TempDir(), members: map[catalog.NodeID]Peer{}, nodes: map[catalog.NodeID]*Node{}, adjust: adjust}
	for i := 1; i <= size; i++ {
		c.members[catalog.NodeID(i)] = Peer{RaftAddress: consensustest.FreeAddress(t), FlightAddress: fmt.Sprintf("flight-%d:1", i)}
	}
	t.Cleanup(func() {
		var all sync.WaitGroup
		for id, n := range c.nodes {
			all.Go(func() {
				if err := n.Close(consensustest.Context(t)); err != nil {
					t.Errorf("closing node %d: %v", id, err)
				}
			})
		}
		all.Wait()
	})
	return c
}

// testTimeouts returns Raft's timeouts for the tests. With loopback and small data, short ones are safe. A node in a
// child process needs the same, or it takes the lead from the others.
func testTimeouts() Config {
	// Under the race detector, the ticks of the parallel tests' nodes fill two cores. A round of
	// votes then outlasts the timeout, and a cluster that restarts never elects a leader.
	if testtier.Race() {
		return Config{RTT: 50 * time.Millisecond, Heartbeat: 100 * time.Millisecond, Election: time.Second}
	}
	return Config{RTT: 25 * time.Millisecond, Heartbeat: 50 * time.Millisecond, Election: 400 * time.Millisecond}
}

func (c *testCluster) config(id catalog.NodeID) NodeConfig {
	cfg := NodeConfig{
		Cluster: "test", NodeID: id, Members: c.members, Logger: consensustest.Logger(),
		DataDir: filepath.Join(c.dir, fmt.Sprint("node", id)), InitIfEmpty: true, Standalone: len(c.members) == 1, LocalGateways: true,
		Host: testTimeouts(),
	}
	cfg.Host.RestAfter = 100 * time.Millisecond // Tablets quiesce as soon as writes stop, so that every test exercises quiescence.
	if c.adjust != nil {
		c.adjust(&cfg)
	}
	return cfg
}

func (c *testCluster) start(ids ...catalog.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		n, err := StartNode(consensustest.Context(c.t), c.config(id))
		if err != nil {
			c.t.Fatalf("starting node %d: %v", id, err)
		}
		c.nodes[id] = n
	}
}

func (c *testCluster) ready() {
	c.t.Helper()
	for id, n := range c.nodes {
		if err := n.WaitReady(consensustest.Context(c.t)); err != nil {
			c.t.Fatalf("node %d is not ready: %v", id, err)
		}
	}
}

func (c *testCluster) stop(id catalog.NodeID) {
	c.t.Helper()
	n := c.nodes[id]
	if n == nil {
		return
	}
	delete(c.nodes, id)
	if err := n.Close(consensustest.Context(c.t)); err != nil {
		c.t.Errorf("closing node %d: %v", id, err)
	}
}

// create makes a table and waits until every running node serves it.
func (c *testCluster) create(on catalog.NodeID, table *catalog.Table) *catalog.Table {
	c.t.Helper()
	reply, err := c.nodes[on].Meta().CreateTable(consensustest.Context(c.t), metastore.CreateTable{RequestID: "create-" + table.Name, Table: table})
	if err != nil {
		c.t.Fatalf("creating table %s: %v", table.Name, err)
	}
	c.await(reply)
	return reply.Table
}

// moveLeader transfers a tablet's leadership through a node. It retries after a timeout, which a busy machine may
// cause.
func (c *testCluster) moveLeader(on catalog.NodeID, tablet catalog.TabletID, to catalog.NodeID) {
	c.t.Helper()
	var err error
	for ctx := consensustest.Context(c.t); ctx.Err() == nil; {
		if err = c.nodes[on].Host().TransferLeader(consensustest.Context(c.t), tablet, to); err == nil {
			return
		}
	}
	c.t.Fatal(err)
}

// await waits until all running nodes have applied a reply's version and serve
// its table.
func (c *testCluster) await(reply metastore.TableReply) {
	c.t.Helper()
	for id, n := range c.nodes {
		if _, err := n.Meta().Watch(consensustest.Context(c.t), reply.Version-1, 0); err != nil {
			c.t.Fatalf("node %d: %v", id, err)
		}
		if err := n.Host().WaitTablets(consensustest.Context(c.t), reply.Table.ID); err != nil {
			c.t.Fatalf("node %d: %v", id, err)
		}
	}
}
