package consensus

import (
	"context"
	"slices"
	"time"

	"skein/catalog"
	"skein/consensus/placement"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/proto/lockmove"
)

// A change of leader loses the row locks that cannot be moved. These timeouts bound how long a move waits for their release.
const (
	lockTimeout     = 10 * time.Second
	evenLockTimeout = 5 * time.Minute // for a move that only balances load
)

// ObserveLocks registers a function that reports whether open transactions hold locks in a local replica. The balancer
// does not transfer the leadership of such a replica, and a move waits for a bounded time.
func (h *Host) ObserveLocks(locked func(catalog.TabletID) bool) { h.replicas.locked.Store(&locked) }

func (s *replicaSet) holdsLocks(id catalog.TabletID) bool {
	locked := s.locked.Load()
	return locked != nil && (*locked)(id)
}

// MoveLocksWith registers what moves a host's locks in a leadership transfer, a split or a merge.
func MoveLocksWith(h *Host, mover lockmove.Mover) { h.replicas.mover.Store(&mover) }

// lockMover returns nil before MoveLocksWith.
func (s *replicaSet) lockMover() lockmove.Mover {
	if mover := s.mover.Load(); mover != nil {
		return *mover
	}
	return nil
}

// moveLocks copies a tablet's locks to the member that is about to lead it. The caller calls done after the transfer.
func moveLocks(ctx context.Context, g *group, to uint64) (done func()) {
	mover, id := g.host.replicas.lockMover(), catalog.TabletID(g.id)
	if mover == nil || id == catalog.MetaGroupID || g.leaderReplica() != g.replica {
		return func() {}
	}
	return mover.ToLeader(ctx, id, g.nodes()[to])
}

// awaitsLocks reports whether the old replica should remain the leader because it holds locks. While a node drains,
// even a move that only balances load uses the short timeout, because it occupies one of a limited number of moves.
func (s *moveStep) awaitsLocks() bool {
	mover := s.host.replicas.lockMover()
	if mover != nil && s.host.clusterVersion().Open(compat.ReroutedWrites) && len(mover.Immovable(s.move.Tablet)) == 0 {
		return false
	}
	timeout := lockTimeout
	draining := func(n metastore.NodeInfo) bool { return n.State == metastore.NodeDraining }
	if placement.Reason(s.move.Cause).Optional() && !slices.ContainsFunc(s.meta.Local().Nodes, draining) {
		timeout = evenLockTimeout
	}
	return s.host.replicas.holdsLocks(s.move.Tablet) && s.leavingFor(s.move) < timeout
}
