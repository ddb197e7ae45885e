package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/proto/consistency"
)

// TabletStatus describes one local replica.
type TabletStatus struct {
	Tablet  catalog.TabletID `json:"tablet"`
	Table   catalog.TableID  `json:"table"`
	Replica uint64           `json:"replica"`
	Leader  catalog.NodeID   `json:"leader"` // 0 if unknown
	Applied uint64           `json:"applied"`
	Open    bool             `json:"open"`
	Failure string           `json:"failure,omitempty"`
	// OutOfSpace says that the failure is a lack of disk space. The replica resumes by itself.
	OutOfSpace bool `json:"out_of_space,omitempty"`
	// Findings are the results of scrubs and comparisons. A tablet's only replica can have Damage without a Failure.
	Findings consistency.Findings `json:"findings,omitzero"`
}

// Tablets lists the local replicas by tablet id.
func (h *Host) Tablets() []TabletStatus {
	replicas, unopened := h.replicas.inventory()
	list := make([]TabletStatus, len(replicas))
	for i, r := range replicas {
		list[i] = TabletStatus{
			Tablet: r.tabletID, Table: r.table, Replica: r.replica,
			Leader: r.memberNodes()[r.leaderReplica()], Applied: r.sm.tablet.Applied(), Open: r.isOpen(),
		}
		if err := r.health(); err != nil {
			list[i].Failure, list[i].OutOfSpace = err.Error(), r.outOfSpace()
		}
		if r.err() != nil {
			list[i].Leader = 0 // A stopped replica's last known leader may be stale.
		}
	}
	for _, d := range unopened {
		list = append(list, TabletStatus{Tablet: d.tablet, Table: d.table, Replica: d.replica, Failure: d.cause.Error()})
	}
	for i := range list {
		list[i].Findings = h.ledger.Get(list[i].Tablet).Findings
		if i >= len(list)-len(unopened) { // The ledger may not have the finding yet.
			list[i].Findings.Damage = cmp.Or(list[i].Findings.Damage, list[i].Failure)
		}
	}
	if len(unopened) > 0 {
		slices.SortFunc(list, func(a, b TabletStatus) int { return cmp.Compare(a.Tablet, b.Tablet) })
	}
	return list
}

// Elections returns how often a local replica has become its group's leader.
func (h *Host) Elections() uint64 { return h.leaders.elections.Load() }

// Leader returns the node that leads a tablet hosted here, as far as the local
// replica knows.
func (h *Host) Leader(id catalog.TabletID) (catalog.NodeID, bool) {
	r, ok := h.replicas.get(id)
	if !ok || r.err() != nil {
		return 0, false
	}
	node, ok := r.memberNodes()[r.leaderReplica()]
	return node, ok
}

// Term returns the Raft term of a local replica, as of the last change of its leader. It is 0 if there has been none.
func (h *Host) Term(id catalog.TabletID) uint64 {
	if r, ok := h.replicas.get(id); ok {
		if info := r.leader.Load(); info != nil {
			return info.Term
		}
	}
	return 0
}

// IsLeader reports whether the local replica leads the tablet.
func (h *Host) IsLeader(id catalog.TabletID) bool {
	node, ok := h.Leader(id)
	return ok && node == h.cfg.NodeID
}

// Stopped returns an error that counts the failed replicas and gives the cause of one. Replicas that are being rebuilt
// do not count. If none has failed, it returns an error only while the Raft log waits for disk space.
func (h *Host) Stopped() error {
	var first *replica
	stopped := 0
	for _, r := range h.replicas.all() {
		if !errors.Is(r.health(), ErrReplicaFailed) || r.damage.Load() != nil {
			continue
		}
		if stopped++; first == nil || r.tabletID < first.tabletID {
			first = r
		}
	}
	if first == nil {
		return h.cfg.Store.Stalled()
	}
	return fmt.Errorf("stopped replicas on this worker: %d; tablet %d: %w", stopped, first.tabletID, first.err())
}
