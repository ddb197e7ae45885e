package consensus

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/testing/testtier"
)

// TestNodeDiesDuringRepairOfTwo kills the healthy one of two replicas at every step of the other's repair. After its
// restart, it must not wait for the vote of the removed replica.
func TestNodeDiesDuringRepairOfTwo(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, point := range []faultPoint{repairAsked, repairVouched, repairRemoved, repairAdded, repairFinished} {
		t.Run(string(point), func(t *testing.T) {
			t.Parallel()
			c := newMoveCase(t, 3, 2, nil)
			leader, victim := c.hosts()[0], c.hosts()[1]
			old := c.replicaID(victim, c.tablet)
			c.stop(leader)
			w := childWork{Members: c.members, Node: leader, Dir: c.config(leader).DataDir, Repair: point}
			child := w.start(t)
			c.eventually(c.nodes[victim], func() bool {
				return c.nodes[victim].Host().TransferLeader(consensustest.Context(t), c.tablet, leader) == nil
			}, "node %d does not come to lead", leader)
			if !c.nodes[victim].Host().ReportDamage(c.tablet, errors.New("test")) {
				t.Fatal("a replica with a healthy one beside it is not to be rebuilt")
			}
			if _, err := child(); err != nil {
				t.Fatal(err)
			}
			c.start(leader)
			c.replaced(leader, victim, old)
		})
	}
}

// replaced waits until a node has another replica than before and checks the group.
func (c *moveCase) replaced(leader, victim catalog.NodeID, old uint64) {
	c.t.Helper()
	c.rebuilt(victim, c.tablet, old, c.sum)
	c.insert(5000)
	c.rebuilt(leader, c.tablet, 0, c.sum)
	c.rebuilt(victim, c.tablet, old, c.sum)
	tablet, _ := c.described()
	c.sameMembers(tablet)
}

// A damaged replica sees its removal commit, and stops. The only other member never receives that commit index through
// Raft.
func TestSurvivorCommitsRemovalOfDamagedReplica(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, tc := range []struct {
		name                  string
		otherAnew, damagedNew int // restarts
	}{{"no restart", 0, 0}, {"the other one restarts", 2, 0}, {"the damaged one restarts", 0, 1}} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			var damaged, agreed atomic.Uint64 // the damaged replica, and the highest commit index that it may send
			c := newMoveCase(t, 3, 2, func(cfg *NodeConfig) {
				cfg.Host.alter = func(m *raftpb.Message) {
					if m.ShardID != catalog.MetaGroupID && m.From == damaged.Load() {
						m.Commit = min(m.Commit, agreed.Load())
					}
				}
			})
			other, victim := c.hosts()[0], c.hosts()[1]
			c.lead(victim)
			host := c.nodes[victim].Host()
			r, _ := host.replicas.get(c.tablet)
			log, err := host.raft.GetLogReader(r.id)
			if err != nil {
				t.Fatal(err)
			}
			_, last := log.GetRange()
			agreed.Store(last)
			damaged.Store(r.replica)
			if _, err := host.raft.RequestDeleteReplica(r.id, r.replica, 0, defaultTimeout); err != nil {
				t.Fatal(err)
			}
			<-r.closed
			if !host.ReportDamage(c.tablet, errors.New("test")) {
				t.Fatal("a replica with a healthy one beside it is not to be rebuilt")
			}
			c.eventually(c.nodes[victim], func() bool {
				_, known := c.nodes[victim].Meta().Local().Repair(c.tablet)
				return known
			}, "no repair begins")
			for range tc.otherAnew {
				c.stop(other)
				c.start(other)
			}
			for range tc.damagedNew {
				c.stop(victim)
				c.start(victim)
			}
			c.replaced(other, victim, r.replica)
		})
	}
}
