package consensus

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/consensus/internal/transport"
)

const (
	// campaignStagger is the delay between the turns of two members. It allows for an earlier member that noticed the
	// failure late. Two simultaneous candidates would split the vote, and wait for an election timeout.
	campaignStagger = 400 * time.Millisecond
	// campaignRetryInterval is the time between two attempts of one member. dragonboat ignores TimeoutNow while the
	// member has committed entries to apply.
	campaignRetryInterval = 50 * time.Millisecond
	// campaignTimeout is how long a running election is left undisturbed, which allows for a slow disk. It doubles with
	// each new term.
	campaignTimeout = 600 * time.Millisecond
	// campaignTick is how often the pending campaigns are checked.
	campaignTick = 10 * time.Millisecond
	// campaignLimit is the time after which a group is left to Raft's election timeout.
	campaignLimit = 20 * time.Second
)

// campaigner starts an election at once where a group certainly has no leader: the leader's process has died, or the
// group has just started. The election timeout must be long, so that a slow disk does not depose a leader. It remains
// the fallback for failures without a clear signal, such as a hung machine or dropped packets.
//
// The campaigner delivers TimeoutNow, Raft's message for a leadership transfer, to the local replica in the name of the
// former leader. Members take turns, to avoid a split vote. The election itself follows all of Raft's rules, so safety
// does not depend on the failure detection: an unnecessary election only causes a brief pause.
type campaigner struct {
	host *Host

	mu        sync.Mutex
	campaigns map[*group]*campaign
	running   bool            // the goroutine of run exists
	probing   map[string]bool // addresses with a probe in progress
}

// campaign is the local replica's schedule for an election in a leaderless group.
type campaign struct {
	leader, leaderTerm uint64 // the former leader and its term, 0 for none
	term               uint64 // the latest term seen
	due, end           time.Time
	timeout            time.Duration
	// first says that the local replica has the first turn, and that no member has campaigned yet.
	first bool
}

func newCampaigner(h *Host) *campaigner {
	return &campaigner{host: h, campaigns: map[*group]*campaign{}, probing: map[string]bool{}}
}

// onDisconnect is called when a peer has closed a connection. It probes the address, and fails over if the process has
// exited.
func (s *campaigner) onDisconnect(address string) {
	s.mu.Lock()
	known := s.probing[address]
	s.probing[address] = true
	s.mu.Unlock()
	if known { // Several connections close at once, and one probe is enough.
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
			s.host.sleepers.peers.Exited(node) // The sleeping groups presume other leaders, and need no election.
			s.failOver(node)
		}
	})
}

// failOver schedules a campaign in every group that a node led.
func (s *campaigner) failOver(node catalog.NodeID) {
	led := s.host.leaderships.ledBy(node)
	s.host.log.Info("a node's process has exited, starting elections in the groups that it led", "peer", uint64(node), "groups", len(led))
	for g, members := range led {
		s.schedule(g, members, 0)
	}
}

// started is schedule for a replica that dragonboat has just started. If the replica has the first turn, it campaigns
// as soon as it has applied its committed entries.
func (s *campaigner) started(g *group, members []uint64, term uint64) {
	s.schedule(g, members, term)
	if s.host.starter == nil {
		return
	}
	s.host.background(func(ctx context.Context) {
		g.prime(ctx)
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

// woken makes a replica campaign for its group, which has slept in a term. It does nothing if the replica still leads, or
// if an election has begun since.
func (s *campaigner) woken(g *group, term uint64) {
	if now := g.raftLeader(); now.Term == term && now.LeaderID != g.replica {
		s.started(g, []uint64{g.replica}, term)
	}
}

// schedule makes the local replica of a leaderless group campaign when its turn comes. term is the one in which the
// group was founded or has slept, so that a leader that was just elected is not mistaken for the dead one. With 0, the
// replica's last known term is used.
func (s *campaigner) schedule(g *group, members []uint64, term uint64) {
	now := time.Now()
	v := &campaign{term: term, due: now, end: now.Add(campaignLimit), timeout: campaignTimeout}
	if info := g.raftLeader(); term == 0 || term == info.Term {
		v.leader, v.leaderTerm, v.term = info.LeaderID, info.Term, info.Term
	}
	// The former leader gets no turn, unless it is the local replica.
	members = slices.DeleteFunc(members, func(id uint64) bool { return id == v.leader && id != g.replica })
	at := slices.Index(members, g.replica)
	if at < 0 {
		return // The local replica is not a voter.
	}
	// The order spreads the leaders. A new group begins with its first replica, which placement rotates over the nodes.
	// After a failure, the group's id selects the first member.
	turn := at
	if v.leader != 0 {
		turn = (at + int(g.id%uint64(len(members)))) % len(members)
	}
	if s.host.vitals.Report().Withdrawn && g.toleratesLoss() {
		turn += len(members) // It leads only if no other member can.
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

// scheduled reports whether a group has a campaign.
func (s *campaigner) scheduled(g *group) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.campaigns[g] != nil
}

// run delivers the due messages until no campaign is left.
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

// dueMessages returns the TimeoutNow messages that are due, and deletes the finished campaigns.
func (s *campaigner) dueMessages(now time.Time) (batch []raftpb.Message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for g, v := range s.campaigns {
		batch = s.appendIfDue(batch, g, v, now)
	}
	return batch
}

// appendIfDue appends a campaign's TimeoutNow if it is due, and deletes the campaign if it is finished. The caller
// holds s.mu.
func (s *campaigner) appendIfDue(batch []raftpb.Message, g *group, v *campaign, now time.Time) []raftpb.Message {
	info := g.raftLeader()
	led := info.LeaderID != 0 && (info.LeaderID != v.leader || info.Term != v.leaderTerm)
	switch {
	case led || syncutil.IsClosed(g.closed) || now.After(v.end):
		delete(s.campaigns, g)
	case info.Term > v.term: // An election is running, so back off.
		v.term, v.due, v.first = info.Term, now.Add(v.timeout), false
		v.timeout *= 2
	case !now.Before(v.due):
		v.due = now.Add(campaignRetryInterval)
		batch = append(batch, raftpb.Message{Type: raftpb.TimeoutNow, ShardID: g.id, To: g.replica, From: v.leader, Term: v.term})
	}
	return batch
}
