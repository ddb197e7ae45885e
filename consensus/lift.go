package consensus

import (
	"context"
	"fmt"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/storage"
)

// liftBounds ends the bounds of a tablet, so that it takes any rows. Gateways skip the tablet by its published bounds, so
// the order matters:
//
//  1. The meta group withdraws the bounds, in a metadata version with a commit timestamp.
//  2. The tablet's log stops enforcing them, and puts all later commits above that timestamp.
//
// A query that can see such a commit thus has a timestamp above that version, and its gateway knows every version up to its
// timestamp. The gateway of a single node shares its clock with the worker instead, so commits also lie above that clock.
//
// Any replica may do this, concurrently with others. If it stops between the steps, the next writer repeats both.
func (h *Host) liftBounds(ctx context.Context, id catalog.TabletID) error {
	r, err := h.running(id)
	if err != nil {
		return err
	}
	meta := h.Meta()
	if meta == nil {
		return fmt.Errorf("tablet %d: %w: %w", id, ErrBoundsNotLifted, ErrNotReady)
	}
	number, published := r.sm.tablet.Confinement().Number, metastore.BoundsOf(meta.Local(), id)
	if published != nil {
		number = max(number, published.Number)
	}
	if err := h.liftings.submit(ctx, meta, metastore.Lifting{Tablet: id, Number: number}); err != nil {
		return fmt.Errorf("tablet %d: %w: %w", id, ErrBoundsNotLifted, err)
	}
	_, err = h.proposeOnce(ctx, id, storage.Lift{Number: number, After: max(meta.Local().Timestamp, h.clock.Now())})
	return err
}

// lacksBounds reports whether a replica has yet to apply the bounds that are published for its tablet. That is normal for a
// follower that lags. But a salvage may have cut them from the log, which would then take any rows.
func (h *Host) lacksBounds(id catalog.TabletID) bool {
	meta := h.Meta()
	if meta == nil {
		return false
	}
	published := metastore.BoundsOf(meta.Local(), id)
	if !published.InForce() {
		return false
	}
	tablet, ok := h.Tablet(id)
	return ok && tablet.Confinement().Number < published.Number
}
