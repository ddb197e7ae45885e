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
	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/catalog"
	"skein/consensus/internal/transport"
)

// founding says how a replica that has no log yet comes to its group: as one of
// those that it begins with, or by being added to it.
type founding struct {
	members map[uint64]dragonboat.Target // by Raft replica id, nil to be added
	// strict has members compared with the recorded ones at every later start.
	strict bool
}

// foundersOf finds how this node's replica of a tablet comes to its group.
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

// startGroup starts a local replica. applied is what the store holds for it.
func (h *Host) startGroup(ctx context.Context, g *group, found founding, applied uint64, machine sm.IOnDiskStateMachine) error {
	known, err := h.logs.has(g)
	if err != nil {
		return err
	}
	if applied > 0 && !known {
		// A group that lost its log would be elected as a new, empty one.
		return fmt.Errorf("the store in use has applied entry %d of group %d but its Raft log is missing; restore the Raft directory", applied, g.id)
	}
	members, join := found.members, found.members == nil
	if known && !found.strict {
		members, join = nil, false // as recorded, and changed since
	}
	if err := g.quiescence.lock(ctx); err != nil {
		return err
	}
	defer g.quiescence.unlock()
	next := newRun(machine)
	if !known && h.starter != nil {
		if next.dirSynced, err = h.starter.MakeDir(g.id, g.replica); err != nil {
			return err
		}
		defer func() { _ = next.dirSynced() }() // shift.Open reports a failure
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

// startFirstElection has a group that was just started elect a leader, where there can be none yet.
func (h *Host) startFirstElection(g *group, found founding, known bool) {
	switch {
	case !known && found.members != nil:
		h.campaigner.started(g, slices.Sorted(maps.Keys(found.members)), transport.FoundingTerm)
		h.transport.DeliverEarly(g.id)
	case g.singleReplica.Load() || g.onlyVoter:
		h.campaigner.started(g, []uint64{g.replica}, 0)
	}
}

// launch has the library run a replica. The caller holds the door of g.rest.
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
		PreVote:            true, // also where there is nobody to ask: members that differ in it end the process
		HeartbeatRTT:       ticks(h.cfg.Heartbeat),
		ElectionRTT:        ticks(h.cfg.Election),
		SnapshotEntries:    h.cfg.LogEntries,
		CompactionOverhead: h.cfg.LogEntries / 10,
		MaxInMemLogSize:    maxLogInMemory,
	}
}

// maxLogInMemory bounds a group's entries that are not applied yet. Beyond it
// proposals are refused as busy and retried. It is far above the largest entry, and
// above what several hosts have in flight and repeat to a new leader: the library looks
// for an end of such a state only every ten election timeouts.
const maxLogInMemory = 128 << 20
