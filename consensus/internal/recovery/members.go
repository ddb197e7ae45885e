package recovery

import (
	"fmt"
	"maps"
	"slices"

	"github.com/lni/dragonboat/v4/raftpb"
)

// members is the membership of a Raft group. The values of voters and learners name nodes.
type members struct {
	voters, learners map[uint64]string
	removed          map[uint64]bool
}

func newMembers(voters, learners map[uint64]string, removed map[uint64]bool) members {
	m := members{map[uint64]string{}, map[uint64]string{}, map[uint64]bool{}}
	maps.Copy(m.voters, voters)
	maps.Copy(m.learners, learners)
	maps.Copy(m.removed, removed)
	return m
}

func (m members) clone() members { return newMembers(m.voters, m.learners, m.removed) }

func (m members) all() map[uint64]string {
	all := maps.Clone(m.voters)
	maps.Copy(all, m.learners)
	return all
}

// apply applies a membership change by dragonboat's rules, which ignore invalid changes.
func (m members) apply(c raftpb.ConfigChange) {
	id := c.ReplicaID
	switch {
	case c.Type == raftpb.RemoveNode:
		if len(m.voters) != 1 || m.voters[id] == "" {
			delete(m.voters, id)
			delete(m.learners, id)
			m.removed[id] = true
		}
	case m.removed[id] || m.voters[id] != "":
	case m.learners[id] != "":
		if c.Type == raftpb.AddNode && m.learners[id] == c.Address {
			delete(m.learners, id)
			m.voters[id] = c.Address
		}
	case slices.Contains(slices.Collect(maps.Values(m.all())), c.Address):
	case c.Type == raftpb.AddNode:
		m.voters[id] = c.Address
	case c.Type == raftpb.AddNonVoting:
		m.learners[id] = c.Address
	}
}

// reduce returns the changes that make the replica own a voter on the node target, and that remove every other member
// for which keep is false.
func (m members) reduce(own uint64, target string, keep func(id uint64) bool) ([]raftpb.ConfigChange, error) {
	m = m.clone()
	var changes []raftpb.ConfigChange
	change := func(kind raftpb.ConfigChangeType, id uint64, address string) {
		changes = append(changes, raftpb.ConfigChange{Type: kind, ReplicaID: id, Address: address})
		m.apply(changes[len(changes)-1])
	}
	all := m.all()
	ids := slices.Sorted(maps.Keys(all))
	for _, id := range ids {
		if id != own && all[id] == target { // An earlier replica on the same node must go first.
			change(raftpb.RemoveNode, id, "")
		}
	}
	if all[own] == "" { // A replica that starts as a learner becomes a voter only by promotion.
		change(raftpb.AddNonVoting, own, target)
	}
	if m.voters[own] == "" {
		change(raftpb.AddNode, own, target)
	}
	for _, id := range ids {
		if all[id] != target && !keep(id) {
			change(raftpb.RemoveNode, id, "")
		}
	}
	if m.voters[own] == "" {
		return nil, fmt.Errorf("its log does not let replica %d become a voter", own)
	}
	return changes, nil
}
