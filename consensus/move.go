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
	// concurrentMoves is how many moves a node looks at side by side.
	concurrentMoves = 8
	// quietTime is how long nobody must have written through a replica that leaves.
	quietTime = time.Second
	// catchUpTime is how long a new replica may lag before writes pause for it, and maxPacing
	// the longest pause, as a multiple of the write before it.
	catchUpTime = 2 * time.Second
	maxPacing   = 4
	// defaultDrain is how long the readers and writers of a replica that leaves its
	// node are waited for.
	defaultDrain = 30 * time.Second
)

// Places in a move where a node may die.
const (
	moveAdded       faultPoint = "move added"    // without a vote, by the leader's node, as all up to finished but vouched
	moveAsked       faultPoint = "move asked"    // whether the replicas are well
	moveVouched     faultPoint = "move vouched"  // for its own replica
	moveDecided     faultPoint = "move decided"  // to promote
	movePromoted    faultPoint = "move promoted" // in the Raft group
	moveSwitched    faultPoint = "move switched" // in the tablet's description
	moveTransferred faultPoint = "move handed"   // the leadership, by the node that the replica leaves
	moveRemoved     faultPoint = "move removed"  // the old replica from its group
	moveFinished    faultPoint = "move finished"
)

// mover moves replicas from one node to another. Each node runs one, and together
// they take these steps, any of which may be repeated or interrupted:
//
//  1. The meta group has the move recorded, with the id of the new replica. The
//     reconciler of the node that it moves to starts it.
//  2. The node that leads the tablet's group has the new replica added without a
//     vote, which gets a snapshot and the log, and opens a round of vouching. The
//     new replica's node vouches when it has all that was committed. While it
//     lags, the leader paces the writes.
//  3. If in one round the new replica and most of the group vouch, the leader's
//     node records that it is promoted, from where there is no way back, and has
//     it given its vote.
//  4. The tablet's description names the new replica instead of the old one, with
//     a new generation: statements go there from now on. The old one still votes.
//  5. If the old replica leads it hands the leadership on. Its node vouches for it
//     once no statement uses it any more, or after some time.
//  6. If most of the others vouch, the leader's node has the old replica removed
//     from the group, and the move forgotten. If that node dies, the one that was left
//     does the latter. The reconciler of the node that it leaves deletes it.
//
// A group never has fewer members than the tablet should have replicas.
//
// Adding a replica ends after step 4. Removing one starts there.
//
// Membership changes carry no config change index. They need none: replica ids are
// never reused, Raft refuses to add a removed id or to demote a voter, and each
// promotion or removal follows a decision that is never taken back. So a late or
// repeated change has no effect. OrderedConfigChange must stay off, because it
// would reject the changes in existing logs when they are replayed.
type mover struct {
	host  *Host
	meta  *Meta
	asked *syncutil.Throttle // opens rounds of health confirmation, by the id of the joining replica

	mu      sync.Mutex
	leaving map[uint64]time.Time // by new replica: since when the old one is known to leave
	lagging map[uint64]time.Time // by new replica: since when it is known to lag
	// staged has, by new replica, the transactions that were open when the move was first seen.
	staged map[uint64][]storage.StagedTxn
}

func newMover(h *Host, m *Meta) *mover {
	return &mover{
		host: h, meta: m, asked: syncutil.NewThrottle(confirmationTTL),
		leaving: map[uint64]time.Time{}, lagging: map[uint64]time.Time{}, staged: map[uint64][]storage.StagedTxn{},
	}
}

// run works until ctx ends.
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

// forget drops what is remembered of moves that are over.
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

// advanceMove does what this node has to do in a move.
func (m *mover) advanceMove(ctx context.Context, move metastore.Move) error {
	r, ok := m.host.replicas.get(move.Tablet)
	if !ok || !r.isOpen() {
		return nil
	}
	if left := r.removed.Load(); left != 0 && move.Phase == metastore.MoveLeaving && r.replica == move.Old.ID {
		if time.Since(time.Unix(0, left)) < removalTimeout {
			return nil // the leader says so, if it lives
		}
		return (&moveStep{mover: m, leader: r, move: move}).finish(ctx)
	}
	if syncutil.IsClosed(r.closed) {
		if r.outOfSpace() && move.Phase == metastore.MoveLeaving && r.replica == move.Old.ID && move.Round > 0 &&
			!slices.Contains(move.Vouched, r.replica) && m.mayConfirm(r, move) {
			ctx, cancel := context.WithTimeout(ctx, repairTimeout)
			defer cancel()
			return m.submitConfirmation(ctx, r, move) // For the old replica this only means that it is unused.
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
	if move.Round > 0 && !slices.Contains(move.Vouched, r.replica) && m.mayConfirm(r, move) {
		if err := m.confirmHealth(ctx, r, move); err != nil {
			return err
		}
	}
	if !r.leads() {
		return nil
	}
	if err := r.acquire(ctx); err != nil {
		return err
	}
	defer r.release()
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

// mayConfirm reports whether the local replica may be vouched for.
func (m *mover) mayConfirm(r *replica, move metastore.Move) bool {
	if move.Phase != metastore.MoveLeaving || r.replica != move.Old.ID {
		return true
	}
	return r.unused() || m.leavingFor(move) > m.host.cfg.Drain
}

// leavingFor is how long this node has known that the old replica leaves.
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

// confirmHealth says that the local replica is in touch with its group and has all that
// was committed when it asked.
func (m *mover) confirmHealth(ctx context.Context, r *replica, move metastore.Move) error {
	if err := r.readIndex(ctx); err != nil {
		return fmt.Errorf("vouching for replica %d: %w", r.replica, err)
	}
	return m.submitConfirmation(ctx, r, move)
}

// submitConfirmation vouches for the local replica.
func (m *mover) submitConfirmation(ctx context.Context, r *replica, move metastore.Move) error {
	_, err := m.meta.VouchMove(ctx, metastore.VouchMove{
		RequestID: fmt.Sprintf("vouch-move-%d-%d-%d", move.New.ID, move.Round, r.replica),
		Tablet:    move.Tablet, New: move.New.ID, Round: move.Round, Replica: r.replica,
	})
	m.host.reached(moveVouched)
	return ignoreGone(err)
}
