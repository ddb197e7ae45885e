package consensus

import (
	"slices"
	"time"

	"skein/catalog"
	"skein/consensus/placement"
	"skein/internal/metastore"
)

// A change of leader loses a tablet's row locks. These timeouts bound how long a move waits for their release.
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

// awaitsLocks reports whether the old replica should remain the leader because it holds locks. While a node drains,
// even a move that only balances load uses the short timeout, because it occupies one of a limited number of moves.
func (s *moveStep) awaitsLocks() bool {
	timeout := lockTimeout
	draining := func(n metastore.NodeInfo) bool { return n.State == metastore.NodeDraining }
	if placement.Reason(s.move.Cause).Optional() && !slices.ContainsFunc(s.meta.Local().Nodes, draining) {
		timeout = evenLockTimeout
	}
	return s.host.replicas.holdsLocks(s.move.Tablet) && s.leavingFor(s.move) < timeout
}
