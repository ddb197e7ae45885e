package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"skein/catalog"
	"skein/internal/base/clocksync"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// reconciler starts and deletes a host's replicas so that they match the metadata. The first pass compares all
// of them, and later ones only the tablets that have changed since. A pass may be interrupted or repeated at any time. A
// replica may be started from stale metadata, but is deleted only on a linearizable read (remover) or for a replica with
// a higher id (Host.replaceOld).
type reconciler struct {
	host *Host
	meta *Meta
	wake chan struct{} // capacity 1: a pass is due

	// Only pass uses these. last is the metadata of the last pass, and nil before the first.
	last    *metastore.MetaSnapshot
	remover remover
}

func newReconciler(h *Host, m *Meta) *reconciler {
	r := &reconciler{host: h, meta: m, wake: make(chan struct{}, 1)}
	r.remover = remover{host: h, unplaced: map[catalog.TabletID]struct{}{}, read: map[catalog.TabletID]time.Time{}}
	h.cfg.Store.SetRetention(func(t *catalog.Table) (storage.Retention, bool) {
		retention, known := retentionOf(r.meta.Local(), t, h.agingTime(metastore.HoldLife))
		retention.Period += clocksync.Of(h.clock).RecentLead(retention.Period)
		return retention, known
	})
	return r
}

// changed asks for a pass. It never blocks.
func (r *reconciler) changed() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// run makes a pass at once and after every change, until ctx ends. It retries a failed pass with backoff. It also runs
// the hand-over of dropped tablets.
func (r *reconciler) run(ctx context.Context) {
	var handing sync.WaitGroup
	defer handing.Wait()
	handing.Go(func() { (&handOvers{r.host, r.meta, r.changed}).run(ctx) })
	pause := &backoff.ExponentialBackOff{
		InitialInterval: 100 * time.Millisecond, RandomizationFactor: 0.3, Multiplier: 2, MaxInterval: 10 * time.Second,
	}
	pause.Reset()
	for {
		var retry <-chan time.Time
		if err := r.pass(ctx); err != nil && ctx.Err() == nil {
			wait := pause.NextBackOff()
			level := r.host.log.Warn
			if errors.Is(err, ErrNotReady) || errors.Is(err, ErrUnavailable) {
				level = r.host.log.Debug
			}
			level("replicas differ from the metadata, will retry", "error", err, "in", wait)
			retry = time.After(wait)
		} else {
			pause.Reset()
		}
		select {
		case <-r.wake:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// pass starts the missing replicas, and deletes those that are no longer placed here.
func (r *reconciler) pass(ctx context.Context) error {
	h, first := r.host, r.last == nil
	// The flag is cleared first, so that a replica which stops during this pass sets it again.
	diverged, snapshot := h.replicas.diverged.Swap(false), r.meta.Local()
	h.book.Update(snapshot.Nodes, h.cfg.NodeID, h.cfg.Told)
	if first || diverged {
		r.last = &metastore.MetaSnapshot{}
		for id := range h.replicas.stored() {
			r.remover.unplaced[id] = struct{}{}
		}
	}
	changed, former := changedTablets(r.last, snapshot)
	r.last = snapshot
	for _, id := range former {
		if _, stored := h.replicas.storedID(id); stored {
			r.remover.unplaced[id] = struct{}{}
		}
	}
	var local []placedReplica
	for _, p := range changed {
		if running := snapshot.Running(p.tablet); metastore.HasReplica(running, h.cfg.NodeID) {
			local = append(local, placedReplica{p.table, running, p.tablet})
			delete(r.remover.unplaced, p.tablet.ID)
		}
	}
	if first {
		local = h.opener.postpone(snapshot, local, r.retry)
	}
	err := r.start(ctx, snapshot, local)
	if first {
		h.opener.begin()
	}
	if h.Opening() > 0 && len(r.remover.unplaced) > 0 && h.sleepers.enabled() { // A removal would hold up the messages that open replicas.
		return errors.Join(err, fmt.Errorf("removing replicas: %w: others are still opening", ErrNotReady))
	}
	return errors.Join(err, r.remover.pass(ctx, r.meta, func() bool { return len(r.wake) > 0 }))
}

// retry asks for a pass over all replicas.
func (r *reconciler) retry() {
	r.host.replicas.diverged.Store(true)
	r.changed()
}

// start starts replicas, or updates their descriptors. After an error, the next pass compares all replicas.
func (r *reconciler) start(ctx context.Context, snapshot *metastore.MetaSnapshot, local []placedReplica) error {
	var errs []error
	for _, p := range local {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		// A permanent failure was already logged where it occurred.
		if err := r.host.startTablet(ctx, p); err != nil && !permanentFailure(err) {
			errs = append(errs, err)
			r.host.replicas.diverged.Store(true)
		}
		if retired, ok := snapshot.RetiredByID(p.table.ID); ok {
			if tablet, ok := r.host.Tablet(p.running.ID); ok {
				tablet.NoteRetired(retired.At)
			}
		}
	}
	return errors.Join(errs...)
}

// permanentFailure reports whether a replica failed to start for a reason that a retry cannot fix.
func permanentFailure(err error) bool {
	return errors.Is(err, ErrReplicaFailed) || errors.Is(err, ErrReplicaDamaged) || sqlstate.CodeOf(err) == sqlstate.DataCorrupted
}
