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
	// seatsPause is between looks at the meta group's members.
	seatsPause = time.Second
	// seatsTimeout bounds one change of them.
	seatsTimeout = 5 * time.Second
	// aliveFor is how old the last heartbeat of a node may be that is given a vote,
	// or counted on when another's vote is taken away.
	aliveFor = 4 * metastore.HeartbeatInterval
	// lagForVote is how many entries a node may be behind that is given a vote.
	lagForVote = 1000
)

// seats keeps the meta group's members what the metadata asks for. Each node runs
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
type seats struct {
	host *Host
	meta *Meta
	now  func() time.Time
}

func newSeats(h *Host, m *Meta) *seats { return &seats{host: h, meta: m, now: time.Now} }

// run works until ctx ends.
func (s *seats) run(ctx context.Context) {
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
		if !syncutil.Sleep(ctx, seatsPause/2+rand.N(seatsPause)) {
			return
		}
	}
}

// pass makes the next change, if one is due.
func (s *seats) pass(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, seatsTimeout)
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
	step := nextSeat(snapshot, members, s.alive(ctx, snapshot), uint64(s.host.cfg.NodeID))
	return s.take(ctx, step)
}

// record writes down who votes, which the Raft group has decided.
func (s *seats) record(ctx context.Context, snapshot *metastore.MetaSnapshot, members *dragonboat.Membership) error {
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
func (s *seats) alive(ctx context.Context, snapshot *metastore.MetaSnapshot) map[uint64]bool {
	alive := map[uint64]bool{uint64(s.host.cfg.NodeID): true}
	for id, beat := range snapshot.Seen {
		if s.now().Sub(time.UnixMilli(beat.UnixMS)) < aliveFor && beat.Applied+lagForVote >= s.meta.Applied() {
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
	well := 0
	for other := range members.Nodes {
		if other != id && alive[other] {
			well++
		}
	}
	return well > (len(members.Nodes)-1)/2
}

// seatAction is a change of the meta group's members.
type seatAction int

const (
	seatNone seatAction = iota
	seatAdd
	seatPromote
	seatRemove
	seatHandOver // the leadership, to node
)

type seatStep struct {
	action seatAction
	node   uint64
}

// nextSeat decides on the next change. It depends on its arguments only.
func nextSeat(snapshot *metastore.MetaSnapshot, members *dragonboat.Membership, alive map[uint64]bool, leader uint64) seatStep {
	var removed, candidates []uint64
	voters := 0 // of the nodes that stay
	for _, n := range snapshot.Nodes {
		id := uint64(n.ID)
		_, votes := members.Nodes[id]
		_, follows := members.NonVotings[id]
		_, gone := members.Removed[id]
		switch {
		case n.State == metastore.NodeRemoved:
			if votes || follows {
				removed = append(removed, id)
			}
		case votes:
			voters++
		case follows:
			if alive[id] && n.State != metastore.NodeDraining && n.State != metastore.NodeJoining {
				candidates = append(candidates, id)
			}
		case !gone:
			return seatStep{seatAdd, id}
		}
	}
	want := min(int(snapshot.SettingInt(metastore.SettingMetaVoters)), voters+len(candidates))
	if want%2 == 0 {
		want--
	}
	if voters < want {
		return seatStep{seatPromote, candidates[0]}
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
				return seatStep{seatHandOver, uint64(snapshot.Nodes[to].ID)}
			}
			continue
		}
		return seatStep{seatRemove, id}
	}
	return seatStep{}
}

// take makes a change.
func (s *seats) take(ctx context.Context, step seatStep) error {
	raft, group := s.host.raft, s.meta.sm.group
	target := s.host.book.Target(catalog.NodeID(step.node))
	what := map[seatAction]string{seatAdd: "added to", seatPromote: "given a vote in", seatRemove: "removed from"}[step.action]
	var err error
	switch step.action {
	case seatNone:
		return nil
	case seatHandOver:
		return group.transfer(ctx, step.node)
	default:
		_, err = group.retry(ctx, seatsTimeout, func(timeout time.Duration) (*dragonboat.RequestState, error) {
			switch step.action {
			case seatAdd:
				return raft.RequestAddNonVoting(group.id, step.node, target, 0, timeout)
			case seatPromote:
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
