package simulation

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/lni/dragonboat/v4"
	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/internal/base/raftapi"
)

// A change of a group's members takes effect when it reaches the leader, and has no log entry. A new
// replica applies the whole log, so the model needs no snapshots.

// membership lists the replicas of a group by id.
type membership struct {
	voters, nonVoters map[uint64]dragonboat.Target
	removed           map[uint64]bool
}

func newMembership() membership {
	return membership{map[uint64]dragonboat.Target{}, map[uint64]dragonboat.Target{}, map[uint64]bool{}}
}

func (m membership) votes(id uint64) bool { return m.voters[id] != "" }
func (m membership) has(id uint64) bool   { return m.votes(id) || m.nonVoters[id] != "" }

// SetRegistry implements raftapi.Model.
func (h *raftHost) SetRegistry(registry raftapi.Registry) { h.registry = registry }

// learnMembers gives a replica's node the addresses of the members. A removed replica stops.
func (r *replica) learnMembers() {
	g, h := r.group, r.host
	if !slices.Contains(g.running, r) || r.cutOff() && g.removed[r.id] {
		return
	}
	if g.removed[r.id] {
		h.registry.RemoveShard(g.id)
		check(h.StopReplica(g.id, r.id))
		return
	}
	for _, members := range []map[uint64]dragonboat.Target{g.voters, g.nonVoters} {
		for id, target := range members {
			h.registry.Add(g.id, id, target)
		}
	}
}

func (h *raftHost) SyncGetShardMembership(_ context.Context, group uint64) (*dragonboat.Membership, error) {
	r, err := h.replica(group)
	if err != nil {
		return nil, err
	}
	return &dragonboat.Membership{Nodes: maps.Clone(r.group.voters), NonVotings: maps.Clone(r.group.nonVoters)}, nil
}

func (h *raftHost) RequestAddNonVoting(group, id uint64, target dragonboat.Target, _ uint64, timeout time.Duration) (*dragonboat.RequestState, error) {
	return h.changeMembers(group, timeout, func(m membership) bool {
		if m.removed[id] || m.has(id) {
			return false
		}
		m.nonVoters[id] = target
		return true
	})
}

func (h *raftHost) RequestAddReplica(group, id uint64, target dragonboat.Target, _ uint64, timeout time.Duration) (*dragonboat.RequestState, error) {
	return h.changeMembers(group, timeout, func(m membership) bool {
		if m.removed[id] || m.votes(id) {
			return false
		}
		delete(m.nonVoters, id)
		m.voters[id] = target
		return true
	})
}

func (h *raftHost) RequestDeleteReplica(group, id, _ uint64, timeout time.Duration) (*dragonboat.RequestState, error) {
	return h.changeMembers(group, timeout, func(m membership) bool {
		if m.votes(id) && len(m.voters) == 1 {
			return false
		}
		delete(m.voters, id)
		delete(m.nonVoters, id)
		m.removed[id] = true
		return true
	})
}

// changeMembers runs change on the leader. change reports whether dragonboat would accept it.
func (h *raftHost) changeMembers(group uint64, timeout time.Duration, change func(membership) bool) (*dragonboat.RequestState, error) {
	r, err := h.replica(group)
	if err != nil {
		return nil, err
	}
	s, g, q := h.sim, r.group, r.newRequest(timeout)
	r.toLeader(q, func() {
		if !change(g.membership) {
			q.finish(requestRejected, sm.Result{})
			return
		}
		s.tracef("group %d has the voters %v and the other members %v", g.id, g.voters, g.nonVoters)
		r.learnMembers()
		q.finish(requestCompleted, sm.Result{})
		g.review()
		s.step(writeStep, h.process, h.process)
	})
	return &q.state, nil
}
