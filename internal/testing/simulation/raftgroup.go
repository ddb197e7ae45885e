package simulation

import (
	"slices"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	sm "github.com/lni/dragonboat/v4/statemachine"
)

// group models a Raft group as a single log of committed entries. The log grows while a leader
// reaches a majority, and each replica applies it at its own pace.
type group struct {
	membership
	sim      *simulation
	id       uint64
	log      []entry
	running  []*replica
	leader   *replica // nil for none
	term     uint64
	electing bool
}

type entry struct {
	command []byte
	answers *request   // nil if the proposer gets no response
	result  *sm.Result // nil until a replica has applied it
}

// replica is one run of a state machine.
type replica struct {
	host    *raftHost
	group   *group
	id      uint64
	machine sm.IOnDiskStateMachine
	stop    chan struct{}

	applied  uint64
	applying bool
	told     raftio.LeaderInfo
	arrival  time.Duration // of its last request at the leader
	pending  []*request
}

// connected reports whether the replica runs, is a member and reaches the voters.
func (r *replica) connected() bool {
	g := r.group
	if !slices.Contains(g.running, r) || !g.has(r.id) {
		return false
	}
	if len(g.voters) > 1 {
		return !r.cutOff()
	}
	return g.votes(r.id) || !r.cutOff() && slices.ContainsFunc(g.running, func(v *replica) bool { return g.votes(v.id) && !v.cutOff() })
}

// electorate returns the connected voters if they are a majority.
func (g *group) electorate() []*replica {
	connected := slices.DeleteFunc(slices.Clone(g.running), func(r *replica) bool { return !r.connected() || !g.votes(r.id) })
	if len(connected) <= len(g.voters)/2 {
		return nil
	}
	return connected
}

// review must be called after every change of the group's replicas or their connections.
func (g *group) review() {
	s, electorate := g.sim, g.electorate()
	if !slices.Contains(electorate, g.leader) {
		g.leader = nil
	}
	if g.leader == nil && electorate != nil && !g.electing {
		g.electing = true
		wait := s.latency()
		if g.term > 0 {
			wait += s.between(0, time.Second)
		}
		s.after(wait, func() {
			g.electing = false
			if g.leader == nil {
				g.elect()
			}
		})
	}
	for _, r := range g.running {
		s.after(s.latency(), func() {
			r.learnMembers()
			r.learnLeader()
		})
		r.catchUp()
	}
}

// elect makes any connected replica the leader.
func (g *group) elect() {
	if electorate := g.electorate(); electorate != nil {
		g.lead(pick(g.sim.scheduler, electorate...))
	}
}

func (g *group) lead(r *replica) {
	g.sim.tracef("%s leads group %d", r.host.process.name, g.id)
	g.leader, g.term = r, g.term+1
	g.review()
}

func (g *group) remove(r *replica) {
	g.running = slices.DeleteFunc(g.running, func(other *replica) bool { return other == r })
	for len(r.pending) > 0 {
		r.pending[0].finish(requestTerminated, sm.Result{})
	}
	g.review()
}

// learnLeader notifies a replica of the leader. An isolated replica keeps its stale view.
func (r *replica) learnLeader() {
	info := raftio.LeaderInfo{ShardID: r.group.id, ReplicaID: r.id, Term: r.group.term}
	if r.group.leader != nil {
		info.LeaderID = r.group.leader.id
	}
	if r.connected() && info != r.told {
		r.told = info
		r.host.listener.LeaderUpdated(info)
	}
}

// toLeader runs arrive when a request has reached the leader. The requests of one replica keep
// their order. Those of a crashed process can still arrive, until its worker starts again.
func (r *replica) toLeader(q *request, arrive func()) {
	s, g := r.group.sim, r.group
	r.arrival = max(r.arrival, s.now()+s.latency())
	s.at(r.arrival, func() {
		posthumous := r.host.process.dead && r.host.worker.process == r.host.process && !r.cutOff() && g.has(r.id)
		switch {
		case g.leader == nil:
			q.finish(requestDropped, sm.Result{})
		case !r.connected() && !posthumous, len(g.voters) > 1 && s.loses():
			s.tracef("%s loses a request to group %d", r.host.process.name, g.id)
			q.timeOutEarly()
		default:
			arrive()
		}
	})
}

func (r *replica) propose(q *request, command []byte) {
	s, g := r.group.sim, r.group
	r.toLeader(q, func() {
		e := entry{command: command, answers: q}
		if s.repeats() {
			e.answers = nil
			q.timeOutEarly() // The node then proposes the command again.
		}
		g.log = append(g.log, e)
		if s.trace != nil {
			s.tracef("%s commits %d/%d %s", r.host.process.name, g.id, len(g.log), describeEntry(g.id, command))
		}
		for _, member := range g.running {
			member.catchUp()
		}
		s.step(writeStep, r.host.process, g.leader.host.process)
	})
}

func (r *replica) readIndex(q *request) {
	r.toLeader(q, func() {
		q.reads, q.index = true, uint64(len(r.group.log))
		r.answerReads()
	})
}

func (r *replica) answerReads() {
	for _, q := range slices.Clone(r.pending) {
		if q.reads && q.index <= r.applied {
			q.finish(requestCompleted, sm.Result{})
		}
	}
}

// catchUp applies a replica's missing entries, a few at a time.
func (r *replica) catchUp() {
	s, g := r.group.sim, r.group
	if r.applying || r.applied == uint64(len(g.log)) {
		return
	}
	r.applying = true
	s.after(s.latency(), func() {
		if r.connected() {
			r.apply(1 + s.IntN(len(g.log)-int(r.applied)))
		}
		r.applying = false
		if r.connected() {
			r.catchUp()
		}
	})
}

func (r *replica) apply(count int) {
	s, g, first := r.group.sim, r.group, r.applied
	entries := make([]sm.Entry, count)
	for i := range entries {
		entries[i] = sm.Entry{Index: first + uint64(i) + 1, Cmd: g.log[int(first)+i].command}
	}
	s.tracef("%s applies %d/%d", r.host.process.name, g.id, int(first)+count)
	entries, err := r.machine.Update(entries)
	if err != nil {
		s.failf("%s cannot apply the log of group %d: %v", r.host.process.name, g.id, err)
	}
	r.applied += uint64(count)
	for _, e := range entries {
		s.checkAgreement(r, e)
		if q := g.log[e.Index-1].answers; q != nil && q.from == r {
			q.finish(requestCompleted, e.Result)
		}
	}
	r.answerReads()
}
