package consensus

import (
	"context"
	"fmt"

	"skein/catalog"
)

// ReportDamage says that a tablet's local replica was found to be damaged: data
// that failed its checksum, SQLSTATE XX001. Where the tablet has other replicas
// this one serves nothing from now on, hands on its leadership and is rebuilt,
// and the answer is true. The only replica goes on, for what can still be read.
func (h *Host) ReportDamage(id catalog.TabletID, cause error) bool {
	r, ok := h.replicas.get(id)
	return ok && h.damaged(r, cause)
}

func (h *Host) damaged(r *replica, cause error) bool {
	unreplicated := r.unreplicated()
	err := fmt.Errorf("%w: %w", ErrReplicaDamaged, cause)
	if !r.damage.CompareAndSwap(nil, &err) {
		return !unreplicated
	}
	if unreplicated {
		r.log.Error("the only replica of this tablet is damaged: there is nothing to rebuild it from", "error", cause)
		return false
	}
	r.log.Error("replica is damaged and will be rebuilt", "error", cause)
	r.notify()
	if r.leads() {
		h.background(r.stepDown)
	}
	return true
}

// stepDown moves the leadership of a damaged replica's group to another one.
func (r *replica) stepDown(ctx context.Context) {
	others := r.reachablePeers()
	if len(others) == 0 {
		return
	}
	if err := r.transferToAny(ctx, others); err != nil {
		r.log.Warn("damaged replica leads: no other member took over", "error", err)
	}
}

// damage is why a replica must be replaced.
type damage struct {
	tablet  catalog.TabletID
	table   catalog.TableID
	replica uint64
	cause   error
}
