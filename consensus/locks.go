package consensus

import (
	"slices"
	"time"

	"skein/catalog"
	"skein/consensus/placement"
	"skein/internal/metastore"
)

// A change of leader loses a tablet's row locks. These bound how long a move waits for them.
const (
	lockTimeout     = 10 * time.Second
	evenLockTimeout = 5 * time.Minute // for a move that only balances load
)

// ObserveLocks tells the host how to find out whether open transactions hold locks in a local
// replica. The balancer then leaves its leadership alone, and a move waits for a while.
func (h *Host) ObserveLocks(locked func(catalog.TabletID) bool) { h.replicas.locked.Store(&locked) }

func (s *replicaSet) holdsLocks(id catalog.TabletID) bool {
	locked := s.locked.Load()
	return locked != nil && (*locked)(id)
}

// awaitsLocks reports whether the old replica should lead for longer, because it holds locks. A move
// that only balances load gives way sooner while a node drains, because moves are limited.
func (s *moveStep) awaitsLocks() bool {
	timeout := lockTimeout
	draining := func(n metastore.NodeInfo) bool { return n.State == metastore.NodeDraining }
	if placement.Reason(s.move.Cause).Optional() && !slices.ContainsFunc(s.meta.Local().Nodes, draining) {
		timeout = evenLockTimeout
	}
	return s.host.replicas.holdsLocks(s.move.Tablet) && s.leavingFor(s.move) < timeout
}
