package consensus

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/consensus/internal/transport"
)

const (
	// campaignStagger is by how much a member lets the one before it go first. That one
	// may have noticed later, on a busy machine, and two that stand at once split the
	// votes and are stuck for an election timeout.
	campaignStagger = 400 * time.Millisecond
	// campaignRetryInterval is the time between two attempts of a member that comes to
	// nothing because it has entries to apply first.
	campaignRetryInterval = 50 * time.Millisecond
	// campaignTimeout is how long an election gets, on a slow disk say, before
	// another member interferes. It doubles each time.
	campaignTimeout = 600 * time.Millisecond
	// campaignTick is how often vacancies are looked at, while there are any.
	campaignTick = 10 * time.Millisecond
	// campaignLimit is after how long only election timeouts are left.
	campaignLimit = 20 * time.Second
)

// campaigner spares groups the wait for an election timeout where it is certain
// that nobody leads them: when the process that led has died, and when a group is
// new. Timeouts have to be long, for a slow disk must not cost anybody the
// leadership; so they are left to what does not show otherwise, such as a machine
// that hangs or a network that drops packets.
//
// A member stands for election when it gets the message TimeoutNow, by which a
// leader asks for its own replacement: here it comes in the name of the leader that
// is gone. Members take turns, so that they do not split the votes. All that Raft
// asks of an election holds, and one too many costs a moment.
type campaigner struct {
	host *Host

	mu        sync.Mutex
	campaigns map[*group]*campaign
	running   bool            // run is
	probing   map[string]bool // addresses that are being looked at
}

// campaign is a group without a leader.
type campaign struct {
	leader, leaderTerm uint64 // the replica that led, and its term, 0 for none
	term               uint64 // the last one seen
	due, end           time.Time
	timeout            time.Duration
	// first says that the local replica has the first turn, and that nobody has stood yet.
	first bool
}

func newCampaigner(h *Host) *campaigner {
	return &campaigner{host: h, campaigns: map[*group]*campaign{}, probing: map[string]bool{}}
}

// onDisconnect is called when a node has ended a connection. It finds out whether the node's
// process has ended, and then has what it led elect others.
func (s *campaigner) onDisconnect(address string) {
	s.mu.Lock()
	known := s.probing[address]
	s.probing[address] = true
	s.mu.Unlock()
	if known { // several connections end together
		return
	}
	s.host.background(func(ctx context.Context) {
		dead := transport.ProcessGone(ctx, address)
		s.mu.Lock()
		delete(s.probing, address)
		s.mu.Unlock()
		if !dead {
			return
		}
		for _, node := range s.host.book.NodesAt(address) {
			s.failOver(node)
		}
	})
}

// failOver has all groups that a node led elect another leader.
func (s *campaigner) failOver(node catalog.NodeID) {
	led := s.host.leaderships.ledBy(node)
	s.host.log.Info("the process of a node has ended, others take over what it led", "peer", uint64(node), "groups", len(led))
	for g, members := range led {
		s.schedule(g, members, 0)
	}
}

// started is vacant for a replica that the library has just begun to run. If it has the first
// turn, it stands as soon as it can.
func (s *campaigner) started(g *group, members []uint64, term uint64) {
	s.schedule(g, members, term)
	starter := s.host.starter
	if starter == nil {
		return
	}
	s.host.background(func(ctx context.Context) {
		if err := starter.Prime(ctx, g.id); err != nil {
			g.log.Error("the replica starts slowly", "error", err)
		}
		s.mu.Lock()
		var batch []raftpb.Message
		if v := s.campaigns[g]; v != nil && v.first {
			v.due = time.Now()
			batch = s.appendIfDue(batch, g, v, v.due)
		}
		s.mu.Unlock()
		if len(batch) > 0 {
			s.host.transport.Deliver(batch...)
		}
	})
}

// schedule has the local replica of a group without a leader stand for election when
// it is its turn among the members. term is that of a new group, whose leader must not be
// taken for one that is gone. Otherwise it is 0, and the replica's last known term counts.
func (s *campaigner) schedule(g *group, members []uint64, term uint64) {
	now := time.Now()
	v := &campaign{term: term, due: now, end: now.Add(campaignLimit), timeout: campaignTimeout}
	if info := g.leader.Load(); info != nil && term == 0 {
		v.leader, v.leaderTerm, v.term = info.LeaderID, info.Term, info.Term
	}
	// The leader is gone, unless it is the local replica of a group that rested.
	members = slices.DeleteFunc(members, func(id uint64) bool { return id == v.leader && id != g.replica })
	at := slices.Index(members, g.replica)
	if at < 0 {
		return // it has no vote
	}
	// So that leaders spread, turns begin in a new group with the first replica, which
	// placement has chosen for that, and later where the group's number says.
	turn := at
	if v.leader != 0 {
		turn = (at + int(g.id%uint64(len(members)))) % len(members)
	}
	v.due, v.first = v.due.Add(time.Duration(turn)*campaignStagger), turn == 0
	s.mu.Lock()
	running := s.running
	s.campaigns[g], s.running = v, true
	s.mu.Unlock()
	if !running {
		s.host.background(s.run)
	}
}

// run sends members to elections until all groups have leaders.
func (s *campaigner) run(ctx context.Context) {
	ticker := time.NewTicker(campaignTick)
	defer ticker.Stop()
	for {
		if batch := s.dueMessages(time.Now()); len(batch) > 0 {
			s.host.transport.Deliver(batch...)
		}
		s.mu.Lock()
		s.running = len(s.campaigns) > 0
		over := !s.running
		s.mu.Unlock()
		if over {
			return
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// dueMessages are the messages that are due, and forgets groups that are led.
func (s *campaigner) dueMessages(now time.Time) (batch []raftpb.Message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for g, v := range s.campaigns {
		batch = s.appendIfDue(batch, g, v, now)
	}
	return batch
}

// appendIfDue appends the message of one vacancy if it is due. The caller holds s.mu.
func (s *campaigner) appendIfDue(batch []raftpb.Message, g *group, v *campaign, now time.Time) []raftpb.Message {
	var info raftio.LeaderInfo
	if known := g.leader.Load(); known != nil {
		info = *known
	}
	led := info.LeaderID != 0 && (info.LeaderID != v.leader || info.Term != v.leaderTerm)
	switch {
	case led || syncutil.IsClosed(g.closed) || now.After(v.end):
		delete(s.campaigns, g)
	case info.Term > v.term: // somebody stands for election
		v.term, v.due, v.first = info.Term, now.Add(v.timeout), false
		v.timeout *= 2
	case !now.Before(v.due):
		v.due = now.Add(campaignRetryInterval)
		batch = append(batch, raftpb.Message{Type: raftpb.TimeoutNow, ShardID: g.id, To: g.replica, From: v.leader, Term: v.term})
	}
	return batch
}
