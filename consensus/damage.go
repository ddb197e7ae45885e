package consensus

import (
	"context"
	"errors"
	"fmt"

	"skein/catalog"
	"skein/consensus/internal/ledger"
	"skein/storage"
)

// ReportDamage reports that data of a tablet's local replica has failed its checksum (SQLSTATE XX001). If the tablet
// has other replicas, this one stops serving, transfers its leadership and is rebuilt, and the result is true. A
// tablet's only replica keeps serving the data that is still readable. An error of the bucket is no damage of a replica.
func (h *Host) ReportDamage(id catalog.TabletID, cause error) bool {
	r, ok := h.replicas.get(id)
	return ok && h.damaged(r, cause)
}

func (h *Host) damaged(r *replica, cause error) bool {
	if storage.IsBucketError(cause) { // A new replica would read the same object.
		return false
	}
	unreplicated := r.unreplicated()
	err := fmt.Errorf("%w: %w", ErrReplicaDamaged, cause)
	h.replicas.everDamaged.Store(true)
	if !r.damage.CompareAndSwap(nil, &err) {
		return !unreplicated
	}
	recordDamage(h.ledger, r.tabletID, r.replica, cause)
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

// recordDamage shows damage in the replica's status, and keeps it across restarts.
func recordDamage(in *ledger.Ledger, id catalog.TabletID, replica uint64, cause error) {
	in.Update(id, replica, func(record *ledger.Record) {
		record.Damage, record.Diverged = cause.Error(), errors.Is(cause, errDiverged)
	})
}

// watchDamage lets the store report the damage of a starting replica, and restores what was known before.
//
// A corrupt replica of a replicated tablet starts unmarked, and is scrubbed again soon. Its checksums keep it from giving
// wrong rows, and its files may have been put right meanwhile.
func watchDamage(r *replica, known ledger.Record) {
	storage.ObserveDamage(r.sm.tablet, func(cause error) { r.host.damaged(r, cause) })
	if known.Damage != "" && (known.Diverged || r.unreplicated()) {
		err := fmt.Errorf("%w: %s", ErrReplicaDamaged, known.Damage)
		r.host.replicas.everDamaged.Store(true)
		r.damage.Store(&err)
	}
}

// clearDamage follows a whole scrub that has found nothing, as after a TRUNCATE. It spares a replica that is being rebuilt.
func clearDamage(r *replica) {
	r.host.ledger.Update(r.tabletID, r.replica, func(record *ledger.Record) {
		if record.Diverged || r.health() != nil {
			return
		}
		record.Damage = ""
		if r.unreplicated() {
			r.damage.Store(nil)
		}
	})
}

// inConflict reports whether the tablet's replicas differ without a majority. Any of them may be the right one, so neither
// the balancer nor a split may delete one.
func inConflict(r *replica) bool { return r.host.ledger.Get(r.tabletID).Conflict != "" }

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
