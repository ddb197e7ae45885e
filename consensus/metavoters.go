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
	// membershipInterval is between looks at the meta group's members.
	membershipInterval = time.Second
	// membershipTimeout bounds one change of them.
	membershipTimeout = 5 * time.Second
	// maxHeartbeatAge is how old the last heartbeat of a node may be that is given a vote,
	// or counted on when another's vote is taken away.
	maxHeartbeatAge = 4 * metastore.HeartbeatInterval
	// maxPromotionLag is how many entries a node may be behind that is given a vote.
	maxPromotionLag = 1000
)

// metaMembership keeps the meta group's members what the metadata asks for. Each node runs
// one, and the one whose node leads the group acts, one change at a time, each of
// which may be repeated or interrupted:
//
//   - a node that is no member is added without a vote, and follows the group;
//   - while fewer nodes vote than the setting meta_voters asks for, nodes that are
//     there and have caught up get a vote, by twos: an even number of voters bears
//     no more failures than one less;
//   - a node that was removed loses its vote and its membership when a majority of the
//     other voters is there, after another has got a vote in its stead. A leader that
//     was removed hands over first.
type metaMembership struct {
	host *Host
	meta *Meta
	now  func() time.Time
}

func newMetaMembership(h *Host, m *Meta) *metaMembership {
	return &metaMembership{host: h, meta: m, now: time.Now}
}

// run works until ctx ends.
func (s *metaMembership) run(ctx context.Context) {
	for {
		changed := s.meta.sm.changed.Next()
		if s.meta.IsLeader() {
			if err := s.pass(ctx); err != nil && ctx.Err() == nil {
				s.host.log.Warn("the meta group's members are not what they should be, will retry", "error", err)
			}
		} else {
			select { // followers have nothing to do until one leads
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

// record writes down who votes, which the Raft group has decided.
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

// alive are the nodes that were heard of lately and have caught up. While a voter leaves, they
// must also answer now. That is all that is asked of a removed voter, which gives no heartbeats.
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

// majorityWithout reports whether most voters besides one are alive.
func majorityWithout(id uint64, members *dragonboat.Membership, alive map[uint64]bool) bool {
	healthy := 0
	for other := range members.Nodes {
		if other != id && alive[other] {
			healthy++
		}
	}
	return healthy > (len(members.Nodes)-1)/2
}

// memberAction is a change of the meta group's members.
type memberAction int

const (
	memberNone memberAction = iota
	memberAdd
	memberPromote
	memberRemove
	memberTransfer // the leadership, to node
)

type memberChange struct {
	action memberAction
	node   uint64
}

// nextMemberChange decides on the next change. It depends on its arguments only.
func nextMemberChange(snapshot *metastore.MetaSnapshot, members *dragonboat.Membership, alive map[uint64]bool, leader uint64) memberChange {
	var removed, candidates []uint64
	voters := 0 // of the nodes that stay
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
			continue // the group may need it for its quorum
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

// apply makes a change.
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
