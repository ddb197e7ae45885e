package consensus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/sqlstate"
	"skein/storage"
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
	lonely := r.sole()
	err := fmt.Errorf("%w: %w", ErrReplicaDamaged, cause)
	if !r.damage.CompareAndSwap(nil, &err) {
		return !lonely
	}
	if lonely {
		r.log.Error("the only replica of this tablet is damaged: there is nothing to rebuild it from", "error", cause)
		return false
	}
	r.log.Error("replica is damaged and will be rebuilt", "error", cause)
	r.notify()
	if r.leads() {
		h.background(func(ctx context.Context) { h.stepDown(ctx, r) })
	}
	return true
}

// stepDown moves the leadership of a damaged replica's group to another one.
func (h *Host) stepDown(ctx context.Context, r *replica) {
	others := h.othersOf(r)
	if len(others) == 0 {
		return
	}
	if err := r.handOver(ctx, others); err != nil {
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

// Defaults of Config. At this rate a node reads 100 GB in seven hours.
const (
	defaultScrubBytes = 4 << 20
	defaultScrubEvery = 6 * time.Hour
)

// scrub reads all that the local replicas hold, slowly and over and over, so
// that damage is found and repaired while the other replicas are well.
func (h *Host) scrub(ctx context.Context) {
	if h.cfg.ScrubBytes < 0 {
		return
	}
	for syncutil.Sleep(ctx, h.cfg.ScrubEvery) {
		for _, status := range h.Tablets() {
			store, ok := h.Tablet(status.Tablet)
			if !ok {
				continue
			}
			err := store.Verify(ctx, h.pace)
			switch {
			case ctx.Err() != nil:
				return
			case sqlstate.CodeOf(err) == sqlstate.DataCorrupted:
				h.ReportDamage(status.Tablet, err)
			case err != nil && !errors.Is(err, storage.ErrClosed):
				h.log.Warn("reading a tablet for damage failed", "tablet", uint64(status.Tablet), "error", err)
			}
		}
	}
}

// pace waits as long as bytes take at the configured rate.
func (h *Host) pace(ctx context.Context, bytes int) error {
	if !syncutil.Sleep(ctx, time.Duration(float64(bytes)/float64(h.cfg.ScrubBytes)*float64(time.Second))) {
		return context.Cause(ctx)
	}
	return nil
}
