package consensus

import (
	"context"
	"fmt"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// newBalanceCase starts some of four nodes that balance often, and makes a table of
// six tablets with three replicas each.
func newBalanceCase(t *testing.T, start ...catalog.NodeID) *moveCase {
	c := &moveCase{testCluster: newCluster(t, 4, func(cfg *NodeConfig) {
		cfg.Host.Drain, cfg.Host.BalanceEvery = 2*time.Second, 200*time.Millisecond
	})}
	c.start(start...)
	c.ready()
	c.table = c.create(1, metastoretest.HashTable("t", 3, 6))
	c.tablet = c.table.Tablets[0].ID
	for i, tablet := range c.table.Tablets {
		for _, r := range tablet.Replicas {
			if c.nodes[r.Node] != nil {
				c.commit(r.Node, c.table, tablet.ID, int64(1000+i))
				break
			}
		}
	}
	return c
}

// holds waits until a node's number of replicas satisfies a condition and no move is in progress.
func (c *moveCase) holds(node catalog.NodeID, holds func(int) bool) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 90*time.Second)
	defer cancel()
	for {
		_, snapshot := c.described()
		if len(snapshot.Moves) == 0 && holds(snapshot.Holds(node)) {
			return
		}
		if !syncutil.Sleep(ctx, 20*time.Millisecond) {
			c.t.Fatalf("node %d holds %d replicas, moves are %+v, jobs %+v", node, snapshot.Holds(node), snapshot.Moves, snapshot.Jobs)
		}
	}
}

func (c *moveCase) set(name, value string) {
	c.t.Helper()
	_, err := c.anyNode().Meta().SetSetting(consensustest.Context(c.t), metastore.SetSetting{
		RequestID: fmt.Sprint(name, time.Now().UnixNano()), Name: name, Value: value,
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

// whole turns rebalancing off, and checks that every tablet has its row and three members on running nodes.
func (c *moveCase) whole() {
	c.t.Helper()
	c.set(metastore.SettingRebalance, "false")
	for calm := time.Now(); time.Since(calm) < time.Second; syncutil.Sleep(consensustest.Context(c.t), 50*time.Millisecond) {
		if _, snapshot := c.described(); len(snapshot.Moves) > 0 {
			calm = time.Now()
		}
	}
	_, snapshot := c.described()
	table, _ := snapshot.Table(c.table.ID)
	for _, tablet := range table.Tablets {
		c.tablet = tablet.ID
		c.sameMembers(&tablet)
		for _, r := range tablet.Replicas {
			n := c.nodes[r.Node]
			if n == nil {
				c.t.Fatalf("tablet %d is on node %d, which does not run", tablet.ID, r.Node)
			}
			c.eventually(n, func() bool { _, ok := n.Host().Tablet(tablet.ID); return ok }, "tablet %d does not run on node %d", tablet.ID, r.Node)
			if rows := c.rows(r.Node, tablet.ID); rows != 1 {
				c.t.Fatalf("tablet %d has %d rows on node %d", tablet.ID, rows, r.Node)
			}
		}
	}
}

func (c *moveCase) setState(node catalog.NodeID, state metastore.NodeState, id string) error {
	_, err := c.anyNode().Meta().SetNodeState(consensustest.Context(c.t), metastore.SetNodeState{RequestID: id, Node: node, State: state})
	return err
}

// A fourth node receives its share of the replicas and leaderships.
func TestNewNodeIsFilled(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newBalanceCase(t, 1, 2, 3)
	c.start(4)
	c.ready()
	c.holds(4, func(n int) bool { return n >= 4 })
	c.eventually(c.nodes[4], func() bool {
		led := 0
		for _, tablet := range c.table.Tablets {
			if c.nodes[4].Host().IsLeader(tablet.ID) {
				led++
			}
		}
		return led > 0
	}, "the new node leads nothing")
	c.whole()
}

// A drained node loses all its replicas, and can be removed only then.
func TestDrainedNodeEmpties(t *testing.T) {
	t.Parallel()
	c := newBalanceCase(t, 1, 2, 3, 4)
	_, snapshot := c.described()
	if snapshot.Holds(2) == 0 {
		t.Fatal("node 2 has nothing")
	}
	if err := c.setState(2, metastore.NodeRemoved, "early"); sqlstate.CodeOf(err) != sqlstate.ObjectInUse {
		t.Fatalf("removing a node with replicas: %v", err)
	}
	if err := c.setState(2, metastore.NodeDraining, "drain"); err != nil {
		t.Fatal(err)
	}
	if err := c.setState(3, metastore.NodeDraining, "too many"); sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		t.Fatalf("draining a node whose replicas have nowhere to go: %v", err)
	}
	c.holds(2, func(n int) bool { return n == 0 })
	c.eventually(c.nodes[2], func() bool { return len(c.nodes[2].Host().logs.tablets()) == 0 }, "something is left on the drained node")
	c.whole()
	if err := c.setState(2, metastore.NodeRemoved, "remove"); err != nil {
		t.Fatal(err)
	}
}

// The replicas of a node that stays down are rebuilt on other nodes. When the node returns, it deletes its own.
func TestLostNodeIsReplaced(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := newBalanceCase(t, 1, 2, 3, 4)
	c.set(metastore.SettingRepairAfter, "20s") // the minimum
	c.holds(3, func(n int) bool { return n > 0 })
	had := c.nodes[3].Host().logs.tablets()
	c.stop(3)
	c.holds(3, func(n int) bool { return n == 0 })
	c.whole()
	c.start(3)
	c.ready()
	c.eventually(c.nodes[3], func() bool {
		_, snapshot := c.described()
		for tablet, replica := range c.nodes[3].Host().logs.tablets() {
			if had[tablet] == replica {
				return false
			}
		}
		return len(snapshot.Moves) == 0
	}, "replicas of before are left on the node that came back")
	c.whole()
}
