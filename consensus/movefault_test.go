package consensus

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
	"skein/storage"
)

// Roles of nodes in a move.
const (
	moveLeader   = "leader"   // the leader, which is not the source
	moveOld      = "old"      // the source, as the leader
	moveFollower = "follower" // the source, as a follower
	moveNew      = "new"
)

// moveDeath is the death of a node at a step of a move.
type moveDeath struct {
	role     string
	replicas int
	point    faultPoint
	fault    storage.FaultPoint
	abort    bool // while the target node is down
}

// TestNodeDiesDuringMove kills the leader, the source and the target at every step of a move. After the restart, the
// move ends as requested, with all acknowledged writes.
func TestNodeDiesDuringMove(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, tc := range []moveDeath{
		{role: moveLeader, replicas: 3, point: moveAdded},
		{role: moveLeader, replicas: 3, point: moveAsked},
		{role: moveLeader, replicas: 3, point: moveVouched},
		{role: moveLeader, replicas: 3, point: moveDecided},
		{role: moveLeader, replicas: 3, point: movePromoted},
		{role: moveLeader, replicas: 3, point: moveSwitched},
		{role: moveLeader, replicas: 3, point: moveRemoved},
		{role: moveLeader, replicas: 3, point: moveFinished},
		{role: moveNew, replicas: 3, point: moveVouched},
		{role: moveNew, replicas: 3, fault: storage.FaultInstallFrame},
		{role: moveNew, replicas: 3, fault: storage.FaultInstallStaged},
		{role: moveNew, replicas: 3, fault: storage.FaultInstallHead},
		{role: moveNew, replicas: 3, fault: storage.FaultInstalled},
		{role: moveOld, replicas: 3, point: movePromoted},
		{role: moveOld, replicas: 3, point: moveTransferred},
		{role: moveFollower, replicas: 3, point: repairDropped},
		{role: moveFollower, replicas: 3, point: repairDurable},
		{role: moveFollower, replicas: 3, point: repairUnlogged},
		{role: moveOld, replicas: 1, point: moveAdded},
		{role: moveOld, replicas: 1, point: moveDecided},
		{role: moveOld, replicas: 1, point: movePromoted},
		{role: moveOld, replicas: 1, point: moveSwitched},
		{role: moveOld, replicas: 1, point: moveTransferred},
		{role: moveNew, replicas: 1, point: moveRemoved},
		{role: moveNew, replicas: 1, point: moveFinished},
		{role: moveLeader, replicas: 3, point: moveRemoved, abort: true},
		{role: moveLeader, replicas: 3, point: moveFinished, abort: true},
	} {
		t.Run(fmt.Sprintf("%s of %d %s%s abort %v", tc.role, tc.replicas, tc.point, tc.fault, tc.abort), func(t *testing.T) {
			t.Parallel()
			// On a busy machine, the leader may change before the fault point, so the test retries.
			for attempt := 1; ; attempt++ {
				err := tc.run(t)
				if err == nil {
					return
				}
				if attempt == 4 || !errors.Is(err, errNotReached) {
					t.Fatal(err)
				}
				t.Log(err)
			}
		})
	}
}

// run kills the node in a new cluster, restarts it, and waits for the end of the move. It
// returns errNotReached if the node did not die.
func (tc moveDeath) run(t *testing.T) error {
	c := newMoveCase(t, 4, tc.replicas, func(cfg *NodeConfig) {
		cfg.Host.LogBytes = 1 << 20
	})
	placed := c.hosts()
	from, to, leader := placed[0], c.free(), placed[len(placed)-1]
	victim := map[string]catalog.NodeID{moveLeader: leader, moveOld: from, moveFollower: from, moveNew: to}[tc.role]
	if tc.role == moveOld {
		leader = from
	}
	if tc.fault != "" {
		c.truncateLogs(c.tablet)
	}
	c.stop(victim)
	if tc.abort {
		c.stop(to)
	}
	w := childWork{
		Members: c.members, Node: victim, Dir: c.config(victim).DataDir,
		Point: tc.fault, Hit: 1, Repair: tc.point, Drain: 2 * time.Second,
	}
	child := w.start(t)
	if tc.replicas > 1 {
		host := c.anyHost(placed)
		c.eventually(host, func() bool {
			return host.Host().TransferLeader(consensustest.Context(t), c.tablet, leader) == nil
		}, "node %d does not come to lead", leader)
	}
	if err := c.ask(from, to); err != nil {
		return err
	}
	if tc.abort {
		_, err := c.anyNode().Meta().AbortMove(consensustest.Context(t), metastore.AbortMove{RequestID: "abort", Tablet: c.tablet})
		if err != nil {
			return err
		}
	}
	if _, err := child(); err != nil {
		return err
	}
	c.start(victim)
	if tc.abort {
		c.start(to)
		c.settled()
		c.eventually(c.nodes[to], func() bool { return len(c.nodes[to].Host().logs.tablets()) == 0 }, "something is left on node %d", to)
		c.sameMembers(&c.table.Tablets[0])
		c.insert(5000)
		for _, id := range placed {
			c.rebuilt(id, c.tablet, 0, c.sum)
		}
		return nil
	}
	c.moved(from, to)
	c.insert(5000)
	c.moved(from, to)
	return nil
}

// anyHost is a running node among some.
func (c *moveCase) anyHost(among []catalog.NodeID) *Node {
	c.t.Helper()
	for _, id := range among {
		if n := c.nodes[id]; n != nil {
			return n
		}
	}
	c.t.Fatal("no node with a replica runs")
	return nil
}
