package consensus

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/catalog"
	"skein/consensus/internal/sleep"
)

// IsElected is IsLeader for a caller that cannot rely on a presumed leader, such as one that grants locks. It wakes the
// group of a replicated tablet, and waits briefly for its election.
func (h *Host) IsElected(ctx context.Context, id catalog.TabletID) bool {
	r, err := h.running(id)
	if err != nil || r.singleReplica.Load() {
		return h.IsLeader(id)
	}
	if err = r.touch(ctx); err == nil && r.sleeper.unconfirmed.Load() {
		ctx, cancel := context.WithTimeout(ctx, minTimeout)
		defer cancel()
		err = r.readIndex(ctx)
	}
	if err != nil || r.raftLeader().LeaderID != r.replica {
		return false
	}
	if h.parking == nil || time.Since(r.sleeper.changedAt()) > h.sleepers.timeout {
		return true
	}
	// ReadIndex succeeds on a follower too, and dragonboat may not have reported the new leader yet.
	now, err := h.parking.Progress(r.id)
	return err == nil && now.Leader == r.replica
}

// touch wakes the replica and its group, or postpones their sleep.
func (g *group) touch(ctx context.Context) error {
	err := g.acquire(ctx)
	if err == nil {
		g.release()
	}
	return err
}

// wakeGroup wakes a sleeping replica and the other members, which thus start at the same time. The caller holds the lock.
func (q *quiescence) wakeGroup(ctx context.Context) error {
	g := q.group
	at, candidate := g.sleeper.plan()
	g.sleeper.tellAll(sleep.Wake, sleep.Position{Term: at.Term, Index: at.Index, Leader: candidate})
	return q.wake(ctx, at, candidate)
}

// wakeForPeer wakes the replica for another member's notice, or for Raft messages if request is nil.
func (q *quiescence) wakeForPeer(ctx context.Context, request *sleep.Notice, held []heldMessage) error {
	g := q.group
	if err := q.lock(ctx); err != nil {
		return err
	}
	defer q.unlock()
	switch {
	case q.stopped || g.err() != nil:
		return dragonboat.ErrShardClosed
	case !q.asleep():
		// A leader that this replica hears stays, even if the sender cannot reach it.
		node, led := g.nodes()[g.raftLeader().LeaderID]
		if request != nil && request.Leader == g.replica && (!led || node != g.host.cfg.NodeID && !g.host.sleepers.peers.Up(node)) {
			g.host.campaigner.woken(g, request.Term)
		}
		return nil
	}
	at, _ := g.sleeper.plan()
	candidate := at.Leader
	switch {
	case request == nil || request.Kind == sleep.Awake || request.Term > at.Term:
		if at.Leader == g.replica && q.quiesced.Load() { // The group may have another leader by now.
			candidate = 0
		}
	case request.Leader == 0 || request.Compare(at) < 0: // The sender is stale.
		return q.wakeGroup(ctx)
	default:
		candidate = request.Leader
	}
	// A member that the sender cannot reach must not go on presuming. But a heartbeat may be the last of a leader that
	// sleeps, which then sends this replica back to sleep.
	if request != nil || slices.ContainsFunc(held, func(m heldMessage) bool { return m.Type != raftpb.Heartbeat || m.Term != at.Term }) {
		g.sleeper.tellAll(sleep.Awake, sleep.Position{})
	}
	return q.wake(ctx, at, candidate)
}

// wake lets dragonboat run a sleeping replica again. The replica campaigns if it is the candidate and does not lead. The
// caller holds the lock.
func (q *quiescence) wake(ctx context.Context, at sleep.Position, candidate uint64) error {
	g := q.group
	restarts := q.quiesced.Load()
	if restarts {
		if err := q.unquiesce(ctx, at); err != nil {
			return fmt.Errorf("restarting a quiesced replica: %w", err)
		}
	}
	q.unpark(ctx)
	q.lastUsed = time.Now()
	g.sleeper.end(restarts || candidate != at.Leader)
	switch {
	case candidate == g.replica:
		g.host.campaigner.woken(g, at.Term)
	case restarts:
		g.host.background(g.prime)
	}
	return nil
}

// unquiesce starts a quiesced replica in dragonboat, as a follower without a leader.
func (q *quiescence) unquiesce(ctx context.Context, at sleep.Position) error {
	g := q.group
	select {
	case <-q.run.closed:
	case <-ctx.Done():
		return fmt.Errorf("waiting until it has stopped: %w", unavailable(ctx))
	}
	g.leader.Store(&raftio.LeaderInfo{ShardID: g.id, ReplicaID: g.replica, Term: at.Term})
	g.host.registry.Track(g.id)
	if err := g.host.launch(ctx, g, nil, false, newRun(q.run.IOnDiskStateMachine)); err != nil {
		return err
	}
	q.quiesced.Store(false)
	g.log.Debug("the replica has unquiesced")
	return nil
}

// prime returns when a replica that dragonboat has just started has applied its committed entries.
func (g *group) prime(ctx context.Context) {
	if err := g.host.starter.Prime(ctx, g.id); err != nil {
		g.log.Error("the replica starts slowly", "error", err)
	}
}
