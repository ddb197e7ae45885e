package consensus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/lni/dragonboat/v4"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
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
)

// metaMembership keeps the meta group's Raft membership in line with the nodes in the metadata. Every node runs one,
// but only the leader's acts. It derives one change at a time from the current state, so a change may be interrupted or
// repeated:
//
//   - A new node is added as a learner.
//   - While there are fewer voters than the setting meta_voters asks for, learners that are alive and caught up are
//     promoted. The target is always odd, because an even number of voters tolerates no more failures than one fewer.
//   - A removed node leaves the group after its replacement, if any, has been promoted. A removed leader transfers its
//     leadership first.
//
// A voter is removed only while a majority of the remaining voters is alive. Otherwise the removal itself could cost
// the group its quorum.
type metaMembership struct {
	host *Host
	meta *Meta
	now  func() time.Time
}

func newMetaMembership(h *Host, m *Meta) *metaMembership {
	return &metaMembership{host: h, meta: m, now: time.Now}
}

func (s *metaMembership) run(ctx context.Context) {
	for {
		changed := s.meta.sm.changed.Next()
		if s.meta.IsLeader() {
			if err := s.pass(ctx); err != nil && ctx.Err() == nil {
				s.host.log.Warn("changing the meta group's membership failed, will retry", "error", err)
			}
		} else {
			select { // A follower only waits for a change of leader.
			case <-changed:
				continue
			case <-ctx.Done():
				return
			}
		}
		if !syncutil.Sleep(ctx, membershipInterval/2+rand.N(membershipInterval)) {
			return
		}
	}
}

// pass makes the next change, if one is due.
func (s *metaMembership) pass(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, membershipTimeout)
	defer cancel()
	members, err := s.host.raft.SyncGetShardMembership(ctx, catalog.MetaGroupID)
	if err != nil {
		if temporary(err) || errors.Is(err, dragonboat.ErrShardNotFound) || errors.Is(err, dragonboat.ErrClosed) {
			return nil // no quorum, or stopping
		}
		return fmt.Errorf("reading the members: %w", err)
	}
	snapshot := s.meta.Local()
	if err := s.record(ctx, snapshot, members); err != nil {
		return err
	}
	step := nextMemberChange(snapshot, members, s.alive(ctx, snapshot), uint64(s.host.cfg.NodeID))
	return s.apply(ctx, step)
}

// record copies the Raft group's set of voters into the metadata.
func (s *metaMembership) record(ctx context.Context, snapshot *metastore.MetaSnapshot, members *dragonboat.Membership) error {
	for _, n := range snapshot.Nodes {
		_, votes := members.Nodes[uint64(n.ID)]
		if n.Voter == votes {
			continue
		}
		if _, err := s.meta.command(ctx, metastore.SetSeat{RequestID: uuid.NewString(), Node: n.ID, Voter: votes}); err != nil {
			return fmt.Errorf("recording that node %d votes (%t): %w", n.ID, votes, err)
		}
	}
	return nil
}

// alive returns the nodes that have a recent heartbeat and have caught up. While a voter is being removed, they must
// also answer a hello. A removed voter sends no heartbeats, so the hello alone decides for it.
func (s *metaMembership) alive(ctx context.Context, snapshot *metastore.MetaSnapshot) map[uint64]bool {
	alive := map[uint64]bool{uint64(s.host.cfg.NodeID): true}
	for id, beat := range snapshot.Seen {
		if s.now().Sub(time.UnixMilli(beat.UnixMS)) < maxHeartbeatAge && beat.Applied+maxPromotionLag >= s.meta.Applied() {
			alive[uint64(id)] = true
		}
	}
	leaving := slices.DeleteFunc(slices.Clone(snapshot.Nodes), func(n metastore.NodeInfo) bool { return !n.Voter || n.State != metastore.NodeRemoved })
	if len(leaving) == 0 {
		return alive
	}
	for _, n := range leaving {
		alive[uint64(n.ID)] = true
	}
	for _, id := range s.host.transport.Absent(ctx, append(leaving, snapshot.InUse()...)) {
		delete(alive, uint64(id))
	}
	return alive
}

// majorityWithout reports whether a majority of the voters other than id is alive.
func majorityWithout(id uint64, members *dragonboat.Membership, alive map[uint64]bool) bool {
	healthy := 0
	for other := range members.Nodes {
		if other != id && alive[other] {
			healthy++
		}
	}
	return healthy > (len(members.Nodes)-1)/2
}

// memberAction is a kind of change to the meta group's membership.
type memberAction int

const (
	memberNone memberAction = iota
	memberAdd
	memberPromote
	memberRemove
	memberTransfer // transfers the leadership to the node
)

type memberChange struct {
	action memberAction
	node   uint64
}

// nextMemberChange chooses the next change. It is a pure function.
func nextMemberChange(snapshot *metastore.MetaSnapshot, members *dragonboat.Membership, alive map[uint64]bool, leader uint64) memberChange {
	var removed, candidates []uint64
	voters := 0 // among the nodes that are not removed
	for _, n := range snapshot.Nodes {
		id := uint64(n.ID)
		_, votes := members.Nodes[id]
		_, learner := members.NonVotings[id]
		_, gone := members.Removed[id]
		switch {
		case n.State == metastore.NodeRemoved:
			if votes || learner {
				removed = append(removed, id)
			}
		case votes:
			voters++
		case learner:
			if alive[id] && n.State != metastore.NodeDraining && n.State != metastore.NodeJoining {
				candidates = append(candidates, id)
			}
		case !gone:
			return memberChange{memberAdd, id}
		}
	}
	want := min(int(snapshot.SettingInt(metastore.SettingMetaVoters)), voters+len(candidates))
	if want%2 == 0 {
		want--
	}
	if voters < want {
		return memberChange{memberPromote, candidates[0]}
	}
	for _, id := range removed {
		_, votes := members.Nodes[id]
		switch {
		case votes && !majorityWithout(id, members, alive):
			continue // The group may need it for its quorum.
		case id == leader:
			if to := slices.IndexFunc(snapshot.Nodes, func(n metastore.NodeInfo) bool {
				_, votes := members.Nodes[uint64(n.ID)]
				return votes && n.State != metastore.NodeRemoved && alive[uint64(n.ID)]
			}); to >= 0 {
				return memberChange{memberTransfer, uint64(snapshot.Nodes[to].ID)}
			}
			continue
		}
		return memberChange{memberRemove, id}
	}
	return memberChange{}
}

func (s *metaMembership) apply(ctx context.Context, step memberChange) error {
	raft, group := s.host.raft, s.meta.sm.group
	target := s.host.book.Target(catalog.NodeID(step.node))
	what := map[memberAction]string{memberAdd: "added to", memberPromote: "given a vote in", memberRemove: "removed from"}[step.action]
	var err error
	switch step.action {
	case memberNone:
		return nil
	case memberTransfer:
		return group.transfer(ctx, step.node)
	default:
		_, err = group.retry(ctx, membershipTimeout, func(timeout time.Duration) (*dragonboat.RequestState, error) {
			switch step.action {
			case memberAdd:
				return raft.RequestAddNonVoting(group.id, step.node, target, 0, timeout)
			case memberPromote:
				return raft.RequestAddReplica(group.id, step.node, target, 0, timeout)
			}
			return raft.RequestDeleteReplica(group.id, step.node, 0, timeout)
		})
	}
	if err != nil {
		return fmt.Errorf("node %d was not %s the meta group: %w", step.node, cmp.Or(what, "moved in"), err)
	}
	s.host.log.Info("a node was "+what+" the meta group", "member", step.node)
	return nil
}
