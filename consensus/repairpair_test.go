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

// TestNodeDiesDuringRepairOfTwo kills the node of the healthy one of two replicas at
// every step of the replacement of the other one. When it is back it must not wait for
// a vote that nobody gives any more.
func TestNodeDiesDuringRepairOfTwo(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, point := range []changePoint{repairAsked, repairVouched, repairRemoved, repairAdded, repairFinished} {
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

// TestRemovalOfDamagedIsLearnt: a damaged replica knows that its removal was agreed on,
// and stops; the only other one, which had to agree, never hears of it from the group.
func TestRemovalOfDamagedIsLearnt(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, tc := range []struct {
		name                  string
		otherAnew, damagedNew int // restarts
	}{{"no restart", 0, 0}, {"the other one restarts", 2, 0}, {"the damaged one restarts", 0, 1}} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			var damaged, agreed atomic.Uint64 // the replica, and what it may tell the other one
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
			if _, err := host.raft.RequestDeleteReplica(r.id, r.replica, 0, defaultPatience); err != nil {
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

// logOf is a Raft log that is read in parts of two entries.
type logOf []raftpb.Entry

func (l logOf) GetRange() (first, last uint64) { return 1, uint64(len(l)) }
func (l logOf) NodeState() (raftpb.State, raftpb.Membership) {
	return raftpb.State{}, raftpb.Membership{}
}
func (l logOf) Term(uint64) (uint64, error) { return 1, nil }
func (l logOf) Snapshot() raftpb.Snapshot   { return raftpb.Snapshot{} }
func (l logOf) Entries(low, high, _ uint64) ([]raftpb.Entry, error) {
	if low < 1 || high > uint64(len(l))+1 {
		return nil, errors.New("out of range")
	}
	return l[low-1 : min(low+1, high-1)], nil
}

// TestNextChangeOfMembers: only the first change counts, and what changes nothing is none.
func TestNextChangeOfMembers(t *testing.T) {
	members := map[uint64]string{1: "a", 2: "b"}
	change := func(kind raftpb.ConfigChangeType, replica uint64) raftpb.Entry {
		body, err := (&raftpb.ConfigChange{Type: kind, ReplicaID: replica}).Marshal()
		if err != nil {
			t.Fatal(err)
		}
		return raftpb.Entry{Type: raftpb.ConfigChangeEntry, Cmd: body}
	}
	row, removal := raftpb.Entry{}, change(raftpb.RemoveNode, 2)
	for name, tc := range map[string]struct {
		log     logOf
		first   uint64
		index   uint64
		replica uint64
	}{
		"none":                 {logOf{row, row, row}, 1, 0, 0},
		"empty":                {nil, 1, 0, 0},
		"removal":              {logOf{row, row, row, removal, row}, 1, 4, 2},
		"applied before":       {logOf{removal, row, row}, 2, 0, 0},
		"member added again":   {logOf{row, change(raftpb.AddNode, 1), removal}, 1, 3, 2},
		"another joins first":  {logOf{row, change(raftpb.AddNode, 3), removal}, 1, 2, 3},
		"another learns first": {logOf{change(raftpb.AddNonVoting, 3), row, removal}, 1, 1, 3},
		"another leaves first": {logOf{row, change(raftpb.RemoveNode, 1), removal}, 1, 2, 1},
	} {
		for i := range tc.log {
			tc.log[i].Index = uint64(i) + 1
		}
		index, next, err := nextChange(tc.log, tc.first, uint64(len(tc.log)), members)
		if err != nil || index != tc.index || next.ReplicaID != tc.replica {
			t.Errorf("%s: entry %d about replica %d, %v", name, index, next.ReplicaID, err)
		}
	}
	if _, _, err := nextChange(logOf{row}, 1, 9, members); err == nil {
		t.Error("a log that cannot be read has no changes")
	}
}
