package consensus

import (
	"context"
	"fmt"

	"skein/catalog"
)

// ReportDamage reports that data of a tablet's local replica has failed its checksum (SQLSTATE XX001). If the tablet
// has other replicas, this one stops serving, transfers its leadership and is rebuilt, and the result is true. A
// tablet's only replica keeps serving the data that is still readable.
func (h *Host) ReportDamage(id catalog.TabletID, cause error) bool {
	r, ok := h.replicas.get(id)
	return ok && h.damaged(r, cause)
}

func (h *Host) damaged(r *replica, cause error) bool {
	unreplicated := r.unreplicated()
	err := fmt.Errorf("%w: %w", ErrReplicaDamaged, cause)
	h.replicas.everDamaged.Store(true)
	if !r.damage.CompareAndSwap(nil, &err) {
		return !unreplicated
	}
	if unreplicated {
		r.log.Error("the only replica of this tablet is damaged: there is no other replica to rebuild it from", "error", cause)
		return false
	}
	r.log.Error("replica is damaged and will be rebuilt", "error", cause)
	r.notify()
	if r.leads() {
		h.background(r.stepDown)
	}
	return true
}

// stepDown transfers the leadership from a damaged replica to another member.
func (r *replica) stepDown(ctx context.Context) {
	others := r.reachablePeers()
	if len(others) == 0 {
		return
	}
	if err := r.transferToAny(ctx, others); err != nil {
		r.log.Warn("a damaged replica is still the leader: the leadership transfer failed", "error", err)
	}
}

// damage identifies a replica that must be rebuilt, and the cause.
type damage struct {
	tablet  catalog.TabletID
	table   catalog.TableID
	replica uint64
	cause   error
}
