package consensus

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/sleep"
)

// The bounds of the messages that wait for one replica to wake. Raft repeats those that are dropped.
const (
	maxHeldMessages = 256
	maxHeldBytes    = 32 << 20
)

// sleeper stands in for a replica that is parked or quiesced (see quiescence). It presumes a leader, answers probes, and
// wakes the replica for a Raft message. Its methods never wait for dragonboat, so the transport may call them.
type sleeper struct {
	group *group
	// presumed, if not nil, replaces the leader that dragonboat has last reported. It is set while the replica sleeps, and
	// afterwards until the election that follows has ended or is overdue.
	presumed atomic.Pointer[uint64]
	// unconfirmed says that no request has reached a quorum since the replica slept, so it may have missed an election.
	unconfirmed atomic.Bool

	mu       sync.Mutex
	belief   *sleep.Belief // nil while the replica is awake
	since    time.Time     // when the replica last fell asleep or woke
	received time.Time     // the last Raft message that was not periodic
	probed   time.Time     // the last round of probes
	rounds   int           // of probes, since the belief last lacked an answer
	due      bool          // the members have changed, so the belief is outdated

	waking    bool          // a goroutine of wakeSoon is about to wake the replica
	request   *sleep.Notice // the notice for that goroutine, or nil
	held      []heldMessage
	heldBytes int
}

// heldMessage is a Raft message with the Target of its sender.
type heldMessage struct {
	raftpb.Message
	source string
}

func (s *sleeper) asleep() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.belief != nil
}

// changedAt returns when the replica last fell asleep or woke.
func (s *sleeper) changedAt() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since
}

// begin takes over from the replica, unless that has had a message within quiet, which it may not have handled yet. For
// agreed, see sleep.NewBelief.
func (s *sleeper) begin(at sleep.Position, agreed bool, quiet time.Duration) bool {
	g := s.group
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.received) < quiet {
		return false
	}
	s.belief = sleep.NewBelief(g.id, g.replica, at, g.nodes(), g.host.sleepers.peers.Up, agreed)
	s.unconfirmed.Store(true)
	s.since, s.rounds, s.due = time.Now(), 0, false
	s.presume(s.belief.Presumed())
	s.probe()
	return true
}

// end hands back to the replica, which runs again. With electing, the presumed leader stays until the election ends.
func (s *sleeper) end(electing bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.belief, s.since = nil, time.Now()
	if electing {
		s.group.host.sleepers.watch(s)
	} else {
		s.dropPresumption()
	}
}

// presume needs s.mu.
func (s *sleeper) presume(leader uint64) { s.setPresumed(&leader) }

// dropPresumption needs s.mu.
func (s *sleeper) dropPresumption() { s.setPresumed(nil) }

func (s *sleeper) setPresumed(leader *uint64) {
	g := s.group
	former := g.leaderReplica()
	s.presumed.Store(leader)
	if now := g.leaderReplica(); now != former {
		if now == 0 {
			g.leaderless.Store(&leaderless{former, time.Now()})
		}
		g.notify()
	}
}

// elected ends the presumption of a replica that is awake, because the leader that dragonboat reports is current.
func (s *sleeper) elected() {
	if s.presumed.Load() == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.belief == nil && s.group.raftLeader().LeaderID != 0 {
		s.dropPresumption()
	}
}

// confirm records that a request has reached a quorum.
func (s *sleeper) confirm() {
	if s.unconfirmed.Load() {
		s.elected() // A parked replica gets no event if its leader has stayed.
		s.unconfirmed.Store(false)
	}
}

// plan returns the position of a sleeping replica, and the member that should lead when the replica wakes the group.
func (s *sleeper) plan() (at sleep.Position, candidate uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.belief.Position, s.belief.Candidate()
}

// probe asks the members whose positions are unknown, and reports whether there are any. It needs s.mu.
func (s *sleeper) probe() bool {
	sleepers := s.group.host.sleepers
	if s.belief.Probes(sleepers.peers.Send) == 0 {
		return false
	}
	s.probed, s.rounds = time.Now(), s.rounds+1
	sleepers.watch(s)
	return true
}

// nodeChanged reacts to a node that has gone down or come up.
func (s *sleeper) nodeChanged(node catalog.NodeID, up bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.belief != nil {
		s.belief.NodeChanged(node, up)
		s.presume(s.belief.Presumed())
		s.rounds = 0
		s.probe()
	}
}

// membersChanged makes a sleeping replica wake in the background.
func (s *sleeper) membersChanged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.due = s.belief != nil
	if s.due {
		s.group.host.sleepers.watch(s)
	}
}

// observe handles a Probe or a Reply.
func (s *sleeper) observe(n sleep.Notice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.belief == nil {
		if n.Kind == sleep.Probe && s.group.isOpen() {
			s.tell(n.From, sleep.Awake, sleep.Position{})
		}
		return
	}
	s.belief.Observe(n.From, n.Position)
	if s.presume(s.belief.Presumed()); s.belief.Stale() {
		s.group.host.sleepers.watch(s)
	}
	if n.Kind == sleep.Probe {
		s.tell(n.From, sleep.Reply, s.belief.Position)
	}
}

// behind reports whether a replica is asleep, and if so whether it may lack entries that a running majority has.
func (s *sleeper) behind() (asleep, behind bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.belief != nil, s.belief != nil && s.belief.Presumed() == 0 && s.belief.QuorumUp()
}

// maxProbeRounds is the number of unanswered rounds of probes after which Raft must find out the group's state.
const maxProbeRounds = 4

// tick repeats probes, and ends a presumption whose election is overdue. It reports whether the replica needs more ticks,
// and whether it should wake to catch up.
func (s *sleeper) tick(timeout time.Duration) (again, wake bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.belief == nil:
		if time.Since(s.since) > timeout {
			s.dropPresumption()
		}
		return s.presumed.Load() != nil, false
	case s.due || s.belief.Stale() && s.belief.QuorumUp():
		return true, true
	case time.Since(s.probed) < timeout<<max(s.rounds-1, 0):
		return true, false
	case s.rounds < maxProbeRounds:
		s.belief.TimeOut()
		s.presume(s.belief.Presumed())
		return s.probe(), false
	}
	wake = s.belief.Presumed() == 0 && s.belief.QuorumUp()
	return wake, wake
}

// tell sends a notice to one member.
func (s *sleeper) tell(member uint64, kind sleep.Kind, at sleep.Position) {
	g := s.group
	if node, ok := g.nodes()[member]; ok && member != g.replica {
		g.host.sleepers.peers.Send(node, sleep.Notice{Kind: kind, Group: g.id, From: g.replica, To: member, Position: at})
	}
}

// tellAll sends a notice to the other members.
func (s *sleeper) tellAll(kind sleep.Kind, at sleep.Position) {
	for member := range s.group.nodes() {
		s.tell(member, kind, at)
	}
}

// hold reports whether it has taken a Raft message from dragonboat, because the replica is asleep. It delivers the message
// once the replica is awake.
func (s *sleeper) hold(source string, m *raftpb.Message) bool {
	periodic := m.Type == raftpb.RateLimit || (m.Type == raftpb.Heartbeat || m.Type == raftpb.HeartbeatResp) && m.Hint == 0
	s.mu.Lock()
	defer s.mu.Unlock()
	if !periodic {
		s.received = time.Now()
	}
	switch {
	case s.belief == nil:
		return false
	case periodic && m.Type != raftpb.Heartbeat && m.Term == s.belief.Term && s.belief.Leader == s.group.replica:
		// The follower has missed the notice, or the last heartbeat arrived after it.
		s.tell(m.From, sleep.Sleep, s.belief.Position)
		return true
	case len(s.held) < maxHeldMessages && s.heldBytes < maxHeldBytes:
		s.held, s.heldBytes = append(s.held, heldMessage{*m, source}), s.heldBytes+m.SizeUpperLimit()
		s.held[len(s.held)-1].Entries = slices.Clone(m.Entries)
	}
	s.wakeSoon()
	return true
}

// woken handles a Wake or an Awake.
func (s *sleeper) woken(n sleep.Notice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.received = time.Now()
	if n.Leader == s.group.replica || s.belief != nil && (s.request == nil || s.request.Kind == sleep.Awake) {
		s.request = &n
		s.wakeSoon()
	}
}

// wakeSoon wakes the replica in the background, and delivers the held messages. It needs s.mu.
func (s *sleeper) wakeSoon() {
	if s.waking {
		return
	}
	s.waking = true
	g := s.group
	g.host.background(func(ctx context.Context) {
		for {
			s.mu.Lock()
			request, held := s.request, s.held
			s.request, s.held, s.heldBytes, s.waking = nil, nil, 0, request != nil || held != nil
			s.mu.Unlock()
			if request == nil && held == nil {
				return
			}
			if err := g.quiescence.wakeForPeer(ctx, request, held); err != nil {
				g.log.Debug("waking the replica for its group failed", "error", err)
				continue
			}
			for i := range held {
				g.host.transport.Redeliver(held[i].source, held[i].Message)
			}
		}
	})
}
