package consensus

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/consensustest"
	"skein/internal/metastore"
	"skein/internal/metastore/metastoretest"
	"skein/internal/testing/testtier"
)

// logOf is a Raft log that is read in parts of two entries.
type logOf []raftpb.Entry

func (l logOf) GetRange() (first, last uint64) { return 1, uint64(len(l)) }

func (l logOf) NodeState() (raftpb.State, raftpb.Membership) {
	return raftpb.State{}, raftpb.Membership{}
}

func (l logOf) Term(uint64) (uint64, error) { return 1, nil }

func (l logOf) Snapshot() raftpb.Snapshot { return raftpb.Snapshot{} }

func (l logOf) Entries(low, high, _ uint64) ([]raftpb.Entry, error) {
	if low < 1 || high > uint64(len(l))+1 {
		return nil, errors.New("out of range")
	}
	return l[low-1 : min(low+1, high-1)], nil
}

// Only the first effective membership change counts.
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

// A leader that dies right after removing the only other member may restart without knowing that the removal committed.
// Here the old replica removes itself while it leads, and the new one never receives the commit index.
func TestLastMemberContinuesAlone(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	for _, restarts := range []int{0, 2} {
		t.Run(fmt.Sprint(restarts, " restarts"), func(t *testing.T) {
			t.Parallel()
			testLastMember(t, restarts)
		})
	}
}

func TestOnlyTheOtherMembersRemovalIsCommitted(t *testing.T) {
	two, three := map[uint64]string{1: "a", 2: "b"}, map[uint64]string{1: "a", 2: "b", 3: "c"}
	for name, tc := range map[string]struct {
		members map[uint64]string
		next    raftpb.ConfigChange
		told    bool
	}{
		"removal":        {two, raftpb.ConfigChange{Type: raftpb.RemoveNode, ReplicaID: 2}, true},
		"own removal":    {two, raftpb.ConfigChange{Type: raftpb.RemoveNode, ReplicaID: 1}, false},
		"another change": {two, raftpb.ConfigChange{Type: raftpb.AddNode, ReplicaID: 3}, false},
		"three members":  {three, raftpb.ConfigChange{Type: raftpb.RemoveNode, ReplicaID: 2}, false},
	} {
		h := newFakeHost(t)
		r := h.addReplica(7, len(tc.members), 0)
		h.fakeRaft.info.ShardInfoList = []dragonboat.ShardInfo{{ShardID: 7, ReplicaID: 1, Nodes: tc.members}}
		h.fakeRaft.log = logOf{{Index: 1}, {Index: 2, Type: raftpb.ConfigChangeEntry, Cmd: raftpb.MustMarshal(&tc.next)}, {Index: 3}}
		var told []raftpb.Message
		h.lastMembers.deliver = func(m ...raftpb.Message) { told = append(told, m...) }
		if err := h.lastMembers.commitRemoval(r.group, 2); err != nil || (told != nil) != tc.told {
			t.Errorf("%s: told %v, %v", name, told, err)
		} else if tc.told && (told[0].Commit != 2 || told[0].From != 2 || told[0].To != 1) {
			t.Errorf("%s: told %+v, want the commit of the removal and of nothing after it", name, told[0])
		}
	}
}

func TestOnlyLeaderlessSingleReplicasAreStuck(t *testing.T) {
	h := newFakeHost(t)
	stuck := h.addReplica(1, 1, 0)
	h.addReplica(2, 1, 1)
	h.addReplica(3, 3, 0)
	stopWith(h.addReplica(4, 1, 0), errVolumeFull)
	if got := h.lastMembers.stuck(); !slices.Equal(got, []*replica{stuck}) {
		t.Errorf("%d replicas are stuck, want that of tablet 1", len(got))
	}
}

// The metadata is real. The replica is a fake one with three entries, which waits for the vote of member 99.
func TestWholeLogIsCommittedOnlyAfterTheMove(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	const gone = 99
	switched, held := make(chan struct{}), make(chan struct{})
	reach, resume := sync.OnceFunc(func() { close(switched) }), sync.OnceFunc(func() { close(held) })
	c := newMoveCase(t, 2, 1, func(cfg *NodeConfig) {
		cfg.Host.repair = func(p faultPoint) {
			if p == moveSwitched {
				reach()
				<-held
			}
		}
	})
	defer resume()
	commits := func(tablet catalog.TabletID, replica uint64, others ...uint64) bool {
		t.Helper()
		h, members := newFakeHost(t), map[uint64]string{replica: "a"}
		for _, id := range others {
			members[id] = "b"
		}
		r := h.addReplica(tablet, 1, 0)
		r.replica = replica
		h.fakeRaft.info.ShardInfoList = []dragonboat.ShardInfo{{ShardID: r.id, ReplicaID: replica, Nodes: members}}
		h.fakeRaft.log = logOf{{Index: 1}, {Index: 2}, {Index: 3}}
		var told []raftpb.Message
		h.lastMembers.meta, h.lastMembers.deliver = c.nodes[1].Meta, func(m ...raftpb.Message) { told = append(told, m...) }
		if err := h.lastMembers.commitAsLastMember(consensustest.Context(t), r); err != nil {
			t.Fatal(err)
		}
		if told != nil && (told[0].Commit != 3 || told[0].From != gone || told[0].To != replica || told[0].ShardID != r.id) {
			t.Errorf("told %+v, want the commit of the whole log", told[0])
		}
		return told != nil
	}
	before, _ := c.described()
	old, to := before.Replicas[0], c.free()
	if err := c.ask(old.Node, to); err != nil {
		t.Fatal(err)
	}
	select {
	case <-switched:
	case <-consensustest.Context(t).Done():
		t.Fatal("the move does not switch")
	}
	after, _ := c.described()
	survivor := metastore.ReplicaOn(after, to).ID
	if len(after.Replicas) != 1 || survivor == 0 {
		t.Fatalf("after the switch, the replicas are %+v", after.Replicas)
	}
	if commits(c.tablet, survivor, gone) {
		t.Error("a replica commits its log during the move")
	}
	resume()
	c.moved(old.Node, to)
	if !commits(c.tablet, survivor, gone) {
		t.Error("the only replica does not commit its log after the move")
	}
	pair := c.create(1, metastoretest.PlainTable("pair", 2)).Tablets[0]
	for name, committed := range map[string]bool{
		"the removed replica":            commits(c.tablet, old.ID, gone),
		"a replica that awaits no vote":  commits(c.tablet, survivor),
		"one of two replicas":            commits(pair.ID, pair.Replicas[0].ID, gone),
		"a replica of an unknown tablet": commits(pair.ID+100, survivor, gone),
	} {
		if committed {
			t.Errorf("%s commits its log", name)
		}
	}
}
