package consensus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/catalog"
	"skein/consensus/internal/transport"
)

// founding says how a replica without a log enters its group: as a founder, which is one of the initial members, or by
// a later membership change.
type founding struct {
	members map[uint64]dragonboat.Target // the founders by Raft replica id; nil for a replica that joins
	// strict makes every later start compare members with the recorded founders.
	strict bool
}

// foundersOf returns how this node's replica of a tablet enters its group.
func foundersOf(book *transport.AddressBook, tablet *catalog.Tablet, own catalog.Replica) (founding, error) {
	for _, member := range tablet.Replicas {
		if !book.Known(member.Node) {
			return founding{}, fmt.Errorf("%w: the Raft address of node %d is unknown", ErrNotReady, member.Node)
		}
	}
	if own.ID == 0 {
		return founding{}, ErrTabletNotHere
	}
	if own.Joined {
		return founding{}, nil
	}
	founders := tablet.Founders
	if founders == nil {
		founders = tablet.Replicas
	}
	f := founding{members: make(map[uint64]dragonboat.Target, len(founders))}
	for _, member := range founders {
		f.members[member.ID] = book.Target(member.Node)
	}
	return f, nil
}

// startGroup starts a local replica. applied is the last log index that the store has applied for it.
func (h *Host) startGroup(ctx context.Context, g *group, found founding, applied uint64, machine sm.IOnDiskStateMachine) error {
	known, err := h.logs.has(g)
	if err != nil {
		return err
	}
	if applied > 0 && !known {
		// A replica that has lost its log would start again as a member of a new, empty group.
		return fmt.Errorf("the store in use has applied entry %d of group %d but its Raft log is missing; restore the Raft directory", applied, g.id)
	}
	members, join := found.members, found.members == nil
	if known && !found.strict {
		members, join = nil, false // dragonboat uses the membership in the log.
	}
	if err := g.quiescence.lock(ctx); err != nil {
		return err
	}
	defer g.quiescence.unlock()
	next := newRun(machine)
	if !known && h.starter != nil {
		next.dirSynced, err = h.starter.MakeDir(g.id, g.replica)
		if err != nil {
			return err
		}
		defer func() { _ = next.dirSynced() }() // run.Open reports a failure
		// dragonboat would sync this record under a lock that the requests of all groups need.
		if err := h.logs.shared.SaveBootstrapInfo(g.id, g.replica, raftpb.NewBootstrapInfo(join, raftpb.OnDiskStateMachine, members)); err != nil {
			return fmt.Errorf("recording the members of group %d: %w", g.id, err)
		}
	}
	h.leaders.add(g)
	h.registry.Track(g.id)
	if err := h.launch(ctx, g, members, join, next); err != nil {
		h.leaders.remove(g)
		h.registry.Forget(g.id)
		if errors.Is(err, dragonboat.ErrInvalidShardSettings) {
			return fmt.Errorf("%w: group %d", ErrMembership, g.id)
		}
		return err
	}
	h.startFirstElection(g, found, known)
	return nil
}

// startAsleep opens a stored replica as quiesced, if its log needs no replay. It reports whether it has done so.
func (h *Host) startAsleep(ctx context.Context, r *replica) (bool, error) {
	if h.logs.shared == nil || h.replicas.logOwner(r.tabletID) != r.replica || !r.maySleep() {
		return false, nil
	}
	applied := r.sm.tablet.Applied()
	at, ok, err := h.logs.position(r.group, applied)
	if !ok {
		return false, err
	}
	if err := r.quiescence.lock(ctx); err != nil {
		return false, err
	}
	defer r.quiescence.unlock()
	r.quiescence.run = newRun(r.sm)
	close(r.quiescence.run.closed)
	r.quiescence.quiesced.Store(true)
	r.leader.Store(&raftio.LeaderInfo{ShardID: r.id, ReplicaID: r.replica, Term: at.Term})
	h.leaders.add(r.group)
	r.sleeper.begin(at, false, 0)
	r.open(nil, applied)
	return true, nil
}

// startFirstElection campaigns at once in a group that cannot have a leader yet: a new group, or one whose only voter
// has just started. known says that the replica had a log before this start.
func (h *Host) startFirstElection(g *group, found founding, known bool) {
	switch {
	case !known && found.members != nil:
		h.campaigner.started(g, slices.Sorted(maps.Keys(found.members)), transport.FoundingTerm)
		h.transport.DeliverEarly(g.id)
	case g.singleReplica.Load() || g.onlyVoter:
		h.campaigner.started(g, []uint64{g.replica}, 0)
	}
}

// launch starts a replica in dragonboat. The caller holds the lock of g.quiescence.
func (h *Host) launch(ctx context.Context, g *group, members map[uint64]dragonboat.Target, join bool, next *run) error {
	factory := func(uint64, uint64) sm.IOnDiskStateMachine { return next }
	for {
		err := h.raft.StartOnDiskReplica(members, join, factory, h.groupConfig(g))
		if err == nil {
			g.quiescence.run, g.quiescence.lastUsed = next, time.Now()
			return nil
		}
		if !errors.Is(err, dragonboat.ErrShardAlreadyExist) {
			return err
		}
		// An earlier replica of the group is still unloading.
		timer := time.NewTimer(5 * time.Millisecond)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return fmt.Errorf("%w: the previous replica is still stopping", ErrNotReady)
		}
	}
}

// groupConfig is the Raft configuration of a group's local replica.
func (h *Host) groupConfig(g *group) config.Config {
	ticks := func(d time.Duration) uint64 { return uint64(max(d/h.cfg.RTT, 1)) }
	return config.Config{
		ReplicaID:          g.replica,
		ShardID:            g.id,
		IsNonVoting:        g.learner,
		CheckQuorum:        !g.singleReplica.Load(),
		PreVote:            true, // even for a single replica: dragonboat panics if members differ in this
		HeartbeatRTT:       ticks(h.cfg.Heartbeat),
		ElectionRTT:        ticks(h.cfg.Election),
		SnapshotEntries:    h.cfg.LogEntries,
		CompactionOverhead: h.cfg.LogEntries / 10,
		MaxInMemLogSize:    maxLogInMemory,
	}
}

// maxLogInMemory bounds the bytes of a group's unapplied entries. Beyond it, dragonboat refuses proposals as busy, and
// re-evaluates that state only every ten election timeouts. The bound is therefore far above the largest entry, and
// above what several hosts may have in flight and retry on a new leader.
const maxLogInMemory = 128 << 20
