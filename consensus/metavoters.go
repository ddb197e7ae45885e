package consensus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/google/uuid"
	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/metagroup"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
)

const (
	// membershipInterval is the mean time between checks of the meta group's membership.
	membershipInterval = time.Second
	// membershipTimeout bounds one membership change.
	membershipTimeout = 5 * time.Second
	// maxHeartbeatAge is the age of its last heartbeat from which a node no longer counts as alive.
	maxHeartbeatAge = 4 * metastore.HeartbeatInterval
	// maxPromotionLag is how many entries a learner may be behind and still be promoted.
	maxPromotionLag = 1000
	// probeTimeout is how long a member may take to store an entry and still count as alive.
	probeTimeout = 2 * time.Second
)

// metaMembership makes the changes to the meta group's Raft membership that package metagroup chooses. Every node runs
// one, but only the leader's acts.
type metaMembership struct {
	host *Host
	meta *Meta
	// silences are kept on followers too, so that an election does not postpone a replacement.
	silences map[catalog.NodeID]silence
	measured time.Time
}

// silence is how long a node's last heartbeat has stayed the same, by the local clock.
type silence struct {
	last   metastore.Heartbeat
	length time.Duration
}

func newMetaMembership(h *Host, m *Meta) *metaMembership {
	return &metaMembership{host: h, meta: m, silences: map[catalog.NodeID]silence{}, measured: time.Now()}
}

func (s *metaMembership) run(ctx context.Context) {
	for ctx.Err() == nil {
		elected := s.meta.sm.group().changed.Next()
		if s.measureSilences(); s.meta.IsLeader() {
			changed, err := s.pass(ctx)
			if err != nil && ctx.Err() == nil {
				s.host.log.Warn("changing the meta group's membership failed, will retry", "error", err)
			}
			if changed { // A demoted node is cut off from the metadata until the next change.
				continue
			}
		}
		select {
		case <-elected:
		case <-time.After(membershipInterval/2 + rand.N(membershipInterval)):
		case <-ctx.Done():
		}
	}
}

// measureSilences counts neither a time without a leader nor a pause of this process against the other nodes.
func (s *metaMembership) measureSilences() {
	elapsed := min(time.Since(s.measured), membershipTimeout)
	s.measured = time.Now()
	if _, led := s.meta.Leader(); !led {
		return
	}
	seen, now := s.meta.Local().Seen, map[catalog.NodeID]silence{}
	for _, id := range s.host.registry.Members(catalog.MetaGroupID) {
		node := metagroup.Node(id)
		now[node] = silence{last: seen[node]}
		if before, known := s.silences[node]; known && before.last == seen[node] {
			now[node] = silence{before.last, before.length + elapsed}
		}
	}
	s.silences = now
}

// pass makes the next change, if one is due.
func (s *metaMembership) pass(ctx context.Context) (changed bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout+membershipTimeout)
	defer cancel()
	g := s.meta.sm.group()
	term := g.raftLeader()
	members, err := s.host.raft.SyncGetShardMembership(ctx, catalog.MetaGroupID)
	if err != nil {
		if temporary(err) || errors.Is(err, dragonboat.ErrShardNotFound) || errors.Is(err, dragonboat.ErrClosed) {
			return false, nil // no quorum, or stopping
		}
		return false, fmt.Errorf("reading the members: %w", err)
	}
	view := s.view(members)
	if err := s.record(ctx, view); err != nil {
		return false, err
	}
	change := view.Next()
	if change.Action != "" && change.Action != metagroup.Add {
		if err := s.probe(ctx, view); err != nil {
			return false, err
		}
		change = view.Next()
	}
	if change.Action == "" {
		return false, nil
	}
	node := metagroup.Node(change.Replica)
	if err := s.apply(ctx, g, term, change); err != nil {
		return false, fmt.Errorf("node %d was not %s the meta group: %w", node, change.Action, err)
	}
	s.host.log.Info("a node was "+string(change.Action)+" the meta group", "member", uint64(node))
	return true, nil
}

// view judges the nodes by their heartbeats. A removed voter sends none, so the probe alone decides for it.
func (s *metaMembership) view(members *dragonboat.Membership) metagroup.View {
	snapshot, own := s.meta.Local(), s.host.cfg.NodeID
	v := metagroup.View{Metadata: snapshot, Members: members, Leader: own, Alive: map[catalog.NodeID]bool{}, Dead: map[catalog.NodeID]bool{}}
	for _, n := range snapshot.Nodes {
		beat := snapshot.Seen[n.ID]
		keepsUp := walltime.Since(time.UnixMilli(beat.UnixMS)) < maxHeartbeatAge && beat.Applied+maxPromotionLag >= s.meta.Applied()
		leaving := n.Voter && n.State == metastore.NodeRemoved && !n.Lost
		if healthy := keepsUp && !s.host.vitals.Of(n.ID).Withdrawn; healthy || leaving || n.ID == own {
			v.Alive[n.ID] = true
		}
	}
	for node, silence := range s.silences {
		v.Dead[node] = silence.length >= snapshot.SettingDuration(metastore.SettingRepairAfter)
	}
	return v
}

// record copies the Raft group's set of voters into the metadata.
func (s *metaMembership) record(ctx context.Context, v metagroup.View) error {
	for _, n := range v.Metadata.Nodes {
		if _, votes := v.Members.Nodes[metagroup.Replica(v.Members, n.ID)]; votes != n.Voter {
			if err := s.recordVote(ctx, n.ID, votes); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *metaMembership) recordVote(ctx context.Context, node catalog.NodeID, votes bool) error {
	if _, err := s.meta.command(ctx, metastore.SetSeat{RequestID: uuid.NewString(), Node: node, Voter: votes}); err != nil {
		return fmt.Errorf("recording that node %d votes (%t): %w", node, votes, err)
	}
	return nil
}

// probe commits an entry that changes nothing, and deletes from v.Alive the nodes that do not store it in time. A heartbeat
// is too old for a change of the quorum, and may be that of a node's former replica.
func (s *metaMembership) probe(ctx context.Context, v metagroup.View) error {
	if err := s.recordVote(ctx, v.Leader, true); err != nil {
		return err
	}
	index := s.meta.Applied()
	for began := time.Now(); ; {
		now, err := s.host.parking.Progress(catalog.MetaGroupID)
		if err != nil {
			return err
		}
		lags := func(node catalog.NodeID, _ bool) bool {
			id := metagroup.Replica(v.Members, node)
			return max(now.Matched[id], now.Learners[id]) < index
		}
		stored := maps.Clone(v.Alive)
		if maps.DeleteFunc(stored, lags); len(stored) == len(v.Alive) || time.Since(began) >= probeTimeout {
			maps.DeleteFunc(v.Alive, lags)
			return nil
		}
		if !syncutil.Sleep(ctx, s.host.cfg.RTT) {
			return context.Cause(ctx)
		}
	}
}

// apply makes a change that was chosen in a term.
func (s *metaMembership) apply(ctx context.Context, g *group, term raftio.LeaderInfo, change metagroup.Change) error {
	if change.Action == metagroup.Transfer {
		return g.transfer(ctx, change.Replica)
	}
	if change.Action == metagroup.Demote {
		s.meta.demotion.Store(&demotion{replica: change.Replica, term: term.Term, after: s.meta.Applied()})
	}
	raft, target := s.host.raft, s.host.book.Target(metagroup.Node(change.Replica))
	_, err := g.retry(ctx, membershipTimeout, func(timeout time.Duration) (*dragonboat.RequestState, error) {
		switch {
		case g.raftLeader() != term || !g.leads(): // Raft would forward the request to a leader that may have chosen otherwise.
			return nil, errors.New("there was an election meanwhile")
		case change.Action == metagroup.Add:
			return raft.RequestAddNonVoting(g.id, change.Replica, target, 0, timeout)
		case change.Action == metagroup.Promote:
			return raft.RequestAddReplica(g.id, change.Replica, target, 0, timeout)
		}
		return raft.RequestDeleteReplica(g.id, change.Replica, 0, timeout)
	})
	if err != nil && change.Action == metagroup.Demote {
		s.meta.demotion.Store(nil) // The voter may stay.
	}
	return err
}

// demotion is the removal of a voter in a term, at some index after a known one.
type demotion struct{ replica, term, after uint64 }

// conceal keeps the voter from learning that its removal is committed, at which it would stop. If the leader died then, the
// others might not know of the commit, and need that vote. The voter stops at the first message to its next id instead,
// whose addition a majority of the others has stored. d may be nil.
func (d *demotion) conceal(m *raftpb.Message) {
	if d != nil && m.To == d.replica && m.Term == d.term {
		m.Commit = min(m.Commit, d.after)
	}
}
