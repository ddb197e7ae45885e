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
	// movesAtOnce is how many moves a node looks at side by side.
	movesAtOnce = 8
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
	moveAdded       changePoint = "move added"    // without a vote, by the leader's node, as all up to finished but vouched
	moveAsked       changePoint = "move asked"    // whether the replicas are well
	moveVouched     changePoint = "move vouched"  // for its own replica
	moveDecided     changePoint = "move decided"  // to promote
	movePromoted    changePoint = "move promoted" // in the Raft group
	moveSwitched    changePoint = "move switched" // in the tablet's description
	moveTransferred changePoint = "move handed"   // the leadership, by the node that the replica leaves
	moveRemoved     changePoint = "move removed"  // the old replica from its group
	moveFinished    changePoint = "move finished"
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
		host: h, meta: m, asked: syncutil.NewThrottle(vouchLife),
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
	all.SetLimit(movesAtOnce)
	for _, under := range moves {
		all.Go(func() error {
			if err := m.help(ctx, under); err != nil && ctx.Err() == nil {
				m.host.log.Info("a move does not advance, will retry", "tablet", uint64(under.Tablet),
					"from", uint64(under.Old.Node), "to", uint64(under.New.Node), "phase", under.Phase, "error", err)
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
	over := func(joins uint64) bool {
		return !slices.ContainsFunc(moves, func(under metastore.Move) bool { return under.New.ID == joins })
	}
	maps.DeleteFunc(m.staged, func(joins uint64, _ []storage.StagedTxn) bool { return over(joins) })
	maps.DeleteFunc(m.lagging, func(joins uint64, _ time.Time) bool { return over(joins) })
	maps.DeleteFunc(m.leaving, func(joins uint64, _ time.Time) bool {
		if over(joins) {
			m.asked.Reset(joins)
		}
		return over(joins)
	})
}

// help does what this node has to do in a move.
func (m *mover) help(ctx context.Context, under metastore.Move) error {
	r, ok := m.host.replicas.get(under.Tablet)
	if !ok || !r.isOpen() {
		return nil
	}
	if left := r.removed.Load(); left != 0 && under.Phase == metastore.MoveLeaving && r.replica == under.Old.ID {
		if time.Since(time.Unix(0, left)) < removalTimeout {
			return nil // the leader says so, if it lives
		}
		return (&moveStep{mover: m, leader: r, move: under}).finish(ctx)
	}
	if syncutil.IsClosed(r.closed) {
		if r.outOfSpace() && under.Phase == metastore.MoveLeaving && r.replica == under.Old.ID && under.Round > 0 &&
			!slices.Contains(under.Vouched, r.replica) && m.ready(r, under) {
			ctx, cancel := context.WithTimeout(ctx, repairTimeout)
			defer cancel()
			return m.say(ctx, r, under) // For the old replica this only means that it is unused.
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
	if under.Round > 0 && !slices.Contains(under.Vouched, r.replica) && m.ready(r, under) {
		if err := m.vouch(ctx, r, under); err != nil {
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
	step := moveStep{mover: m, leader: r, move: under, members: members}
	switch under.Phase {
	case metastore.MoveJoining:
		return step.join(ctx)
	case metastore.MovePromoting:
		return step.promote(ctx)
	case metastore.MoveLeaving:
		return step.leave(ctx)
	}
	return step.undo(ctx)
}

// ready reports whether the local replica may be vouched for.
func (m *mover) ready(r *replica, under metastore.Move) bool {
	if under.Phase != metastore.MoveLeaving || r.replica != under.Old.ID {
		return true
	}
	return r.unused() || m.leavingFor(under) > m.host.cfg.Drain
}

// leavingFor is how long this node has known that the old replica leaves.
func (m *mover) leavingFor(under metastore.Move) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	since, ok := m.leaving[under.New.ID]
	if !ok {
		since = time.Now()
		m.leaving[under.New.ID] = since
	}
	return time.Since(since)
}

// vouch says that the local replica is in touch with its group and has all that
// was committed when it asked.
func (m *mover) vouch(ctx context.Context, r *replica, under metastore.Move) error {
	if err := r.readIndex(ctx); err != nil {
		return fmt.Errorf("vouching for replica %d: %w", r.replica, err)
	}
	return m.say(ctx, r, under)
}

// say vouches for the local replica.
func (m *mover) say(ctx context.Context, r *replica, under metastore.Move) error {
	_, err := m.meta.VouchMove(ctx, metastore.VouchMove{
		RequestID: fmt.Sprintf("vouch-move-%d-%d-%d", under.New.ID, under.Round, r.replica),
		Tablet:    under.Tablet, New: under.New.ID, Round: under.Round, Replica: r.replica,
	})
	m.host.reached(moveVouched)
	return ignoreGone(err)
}
