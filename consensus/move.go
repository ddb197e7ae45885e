package consensus

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/consensus/internal/syncutil"
	"skein/internal/metastore"
	"skein/storage"
)

const (
	// concurrentMoves is how many moves a node advances at a time.
	concurrentMoves = 8
	// quietTime is how long a replica must go without local proposals to count as unused.
	quietTime = time.Second
	// catchUpTime is how long a new replica may lag before the leader throttles writes. maxPacing bounds the pause
	// after a write, as a multiple of that write's duration.
	catchUpTime = 2 * time.Second
	maxPacing   = 4
	// defaultDrain is the default of Config.Drain.
	defaultDrain = 30 * time.Second
)

// The fault injection points of a move. The leader's node reaches them, unless stated otherwise.
const (
	moveAdded       faultPoint = "move added"    // the new replica is a learner
	moveAsked       faultPoint = "move asked"    // a round of health confirmation is open
	moveVouched     faultPoint = "move vouched"  // any node has confirmed its own replica
	moveDecided     faultPoint = "move decided"  // the promotion is recorded
	movePromoted    faultPoint = "move promoted" // the new replica is a voter
	moveSwitched    faultPoint = "move switched" // the descriptor names the new replica
	moveTransferred faultPoint = "move handed"   // the old replica has transferred its leadership
	moveRemoved     faultPoint = "move removed"  // the replica is removed from its group
	moveFinished    faultPoint = "move finished"
)

// mover moves replicas between nodes. Every node runs one. Together they take these steps, each of which may be
// interrupted or repeated:
//
//  1. The meta group records the move, with the id of the new replica. The reconciler on the target node starts that
//     replica.
//  2. The tablet's leader adds the new replica as a learner, which receives a snapshot and the log. The leader opens a
//     round of health confirmation, and each replica confirms once it has applied everything committed. While the new
//     replica lags, the leader throttles writes.
//  3. When the new replica and a majority of the enlarged group have confirmed in one round, the leader records the
//     promotion and makes the new replica a voter. From here on, the move cannot be aborted.
//  4. The tablet's descriptor names the new replica instead of the old one, with a new generation, so statements go to
//     the new replica. The old one still votes.
//  5. If the old replica leads, it transfers the leadership. It confirms once no statement uses it, or after
//     Config.Drain.
//  6. When a majority of the remaining members has confirmed, the leader removes the old replica from the group and
//     deletes the record of the move. If the leader dies in between, the old replica's node deletes the record. The
//     reconciler on that node then deletes the replica.
//
// Adding a replica ends after step 4, and removing one starts there.
//
// A move adds before it removes, so a group never has fewer members than the tablet should have replicas. A promotion
// or a removal is decided only on confirmations younger than confirmationTTL, so the new membership has a live quorum.
//
// Membership changes carry no config change index, and need none. Replica ids are never reused, Raft refuses to add a
// removed id or to demote a voter, and each promotion or removal follows a decision that is never revoked. A late or
// repeated change therefore has no effect. OrderedConfigChange must stay off, because it would reject the changes in
// existing logs when they are replayed.
type mover struct {
	host  *Host
	meta  *Meta
	asked *syncutil.Throttle // opens rounds of health confirmation, by the id of the joining replica

	mu      sync.Mutex
	leaving map[uint64]time.Time // by new replica: when this node first saw the old one leaving
	lagging map[uint64]time.Time // by new replica: since when it has lagged
	// staged has, by new replica, the transactions that were open when the move was first seen.
	staged map[uint64][]storage.StagedTxn
}

func newMover(h *Host, m *Meta) *mover {
	return &mover{
		host: h, meta: m, asked: syncutil.NewThrottle(confirmationTTL),
		leaving: map[uint64]time.Time{}, lagging: map[uint64]time.Time{}, staged: map[uint64][]storage.StagedTxn{},
	}
}

// run advances moves after each change, and periodically while there are any, until ctx ends.
func (m *mover) run(ctx context.Context) {
	for {
		host, meta := m.host.changed.Next(), m.meta.sm.version.Next()
		var again <-chan time.Time
		if m.pass(ctx) {
			again = time.After(repairPause/2 + rand.N(repairPause))
		}
		select {
		case <-host:
		case <-meta:
		case <-again:
		case <-ctx.Done():
			return
		}
	}
}

// pass takes the next step of every move and reports whether there are any.
func (m *mover) pass(ctx context.Context) bool {
	moves := m.meta.Local().Moves
	m.forget(moves)
	var all errgroup.Group
	all.SetLimit(concurrentMoves)
	for _, move := range moves {
		all.Go(func() error {
			if err := m.advanceMove(ctx, move); err != nil && ctx.Err() == nil {
				m.host.log.Info("a move does not advance, will retry", "tablet", uint64(move.Tablet),
					"from", uint64(move.Old.Node), "to", uint64(move.New.Node), "phase", move.Phase, "error", err)
			}
			return nil
		})
	}
	_ = all.Wait() // never fails
	return len(moves) > 0
}

// forget drops the in-memory state of finished moves.
func (m *mover) forget(moves []metastore.Move) {
	m.mu.Lock()
	defer m.mu.Unlock()
	over := func(newReplica uint64) bool {
		return !slices.ContainsFunc(moves, func(move metastore.Move) bool { return move.New.ID == newReplica })
	}
	maps.DeleteFunc(m.staged, func(newReplica uint64, _ []storage.StagedTxn) bool { return over(newReplica) })
	maps.DeleteFunc(m.lagging, func(newReplica uint64, _ time.Time) bool { return over(newReplica) })
	maps.DeleteFunc(m.leaving, func(newReplica uint64, _ time.Time) bool {
		if over(newReplica) {
			m.asked.Reset(newReplica)
		}
		return over(newReplica)
	})
}

// advanceMove takes this node's next step in a move.
func (m *mover) advanceMove(ctx context.Context, move metastore.Move) error {
	m.host.opener.open(move.Tablet)
	r, ok := m.host.replicas.get(move.Tablet)
	if !ok || !r.isOpen() {
		return nil
	}
	if left := r.removed.Load(); left != 0 && move.Phase == metastore.MoveLeaving && r.replica == move.Old.ID {
		if syncutil.SteadySince(left) < removalTimeout {
			return nil // Give the leader time to finish the move.
		}
		return (&moveStep{mover: m, leader: r, move: move}).finish(ctx)
	}
	if syncutil.IsClosed(r.closed) {
		if r.outOfSpace() && move.Phase == metastore.MoveLeaving && r.replica == move.Old.ID && move.Round > 0 &&
			!slices.Contains(move.Vouched, r.replica) && m.mayConfirm(r, move) {
			ctx, cancel := context.WithTimeout(ctx, repairTimeout)
			defer cancel()
			return m.submitConfirmation(ctx, r, move) // The old replica's confirmation means only that it is unused.
		}
		return nil
	}
	if r.health() != nil {
		if r.leads() {
			r.stepDown(ctx)
		}
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	if err := r.acquire(ctx); err != nil {
		return err
	}
	defer r.release()
	if move.Round > 0 && !slices.Contains(move.Vouched, r.replica) && m.mayConfirm(r, move) {
		if err := m.confirmHealth(ctx, r, move); err != nil {
			return err
		}
	}
	if r.raftLeader().LeaderID != r.replica { // A presumed leader gets another pass once it is elected.
		return nil
	}
	members, err := m.host.raft.SyncGetShardMembership(ctx, r.id)
	if err != nil {
		return fmt.Errorf("reading the members: %w", err)
	}
	step := moveStep{mover: m, leader: r, move: move, members: members}
	switch move.Phase {
	case metastore.MoveJoining:
		return step.join(ctx)
	case metastore.MovePromoting:
		return step.promote(ctx)
	case metastore.MoveLeaving:
		return step.leave(ctx)
	}
	return step.undo(ctx)
}

// mayConfirm reports whether the local replica may confirm. The old replica first waits until it is unused.
func (m *mover) mayConfirm(r *replica, move metastore.Move) bool {
	if move.Phase != metastore.MoveLeaving || r.replica != move.Old.ID {
		return true
	}
	return r.unused() || m.leavingFor(move) > m.host.cfg.Drain
}

// leavingFor returns the time since this node first saw the move's old replica leaving.
func (m *mover) leavingFor(move metastore.Move) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	since, ok := m.leaving[move.New.ID]
	if !ok {
		since = time.Now()
		m.leaving[move.New.ID] = since
	}
	return time.Since(since)
}

// confirmHealth confirms the local replica after a ReadIndex, which proves that the replica reaches a quorum and has
// applied everything committed.
func (m *mover) confirmHealth(ctx context.Context, r *replica, move metastore.Move) error {
	if err := r.readIndex(ctx); err != nil {
		return fmt.Errorf("confirming the health of replica %d: %w", r.replica, err)
	}
	return m.submitConfirmation(ctx, r, move)
}

// submitConfirmation records the local replica's confirmation in the meta group.
func (m *mover) submitConfirmation(ctx context.Context, r *replica, move metastore.Move) error {
	_, err := m.meta.VouchMove(ctx, metastore.VouchMove{
		RequestID: fmt.Sprintf("vouch-move-%d-%d-%d", move.New.ID, move.Round, r.replica),
		Tablet:    move.Tablet, New: move.New.ID, Round: move.Round, Replica: r.replica,
	})
	m.host.reached(moveVouched)
	return ignoreGone(err)
}
