package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

// reconciler makes the replicas that run on a host the ones that the metadata
// places there. Each pass compares the two and closes the difference, so a pass
// may be interrupted or repeated at any time.
type reconciler struct {
	host *Host
	meta *Meta
	wake chan struct{} // capacity 1: a pass is due
	// read are the replicas to be removed that are still read, and since when that
	// waits. Only passes use it.
	read map[catalog.TabletID]time.Time
}

func newReconciler(h *Host, m *Meta) *reconciler {
	r := &reconciler{host: h, meta: m, wake: make(chan struct{}, 1), read: map[catalog.TabletID]time.Time{}}
	h.cfg.Store.SetRetention(func(t *catalog.Table) (storage.Retention, bool) { return retentionOf(r.meta.Local(), t) })
	return r
}

// changed asks for a pass. It never blocks.
func (r *reconciler) changed() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// run makes a pass now, after every change and, with growing pauses, after a
// pass that failed, until ctx ends. It also hands over dropped tablets.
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

// pass starts what is missing and removes what is gone.
func (r *reconciler) pass(ctx context.Context) error {
	var errs []error
	snapshot := r.meta.Local()
	r.host.book.Update(snapshot.Nodes, r.host.cfg.NodeID, r.host.cfg.Told)
	metastore.EachPlacedTable(snapshot, func(t *catalog.Table) {
		for i := range t.Tablets {
			if tablet := snapshot.Running(&t.Tablets[i]); metastore.HasReplica(tablet, r.host.cfg.NodeID) {
				// What a replica is stopped for is logged where it happened.
				if err := r.host.startTablet(ctx, t, *tablet, &t.Tablets[i]); err != nil && !permanentFailure(err) {
					errs = append(errs, err)
				}
			}
		}
	})
	for _, retired := range snapshot.Retired {
		for i := range retired.Table.Tablets {
			if tablet, ok := r.host.Tablet(retired.Table.Tablets[i].ID); ok {
				tablet.NoteRetired(retired.At)
			}
		}
	}
	if err := r.removeGone(ctx); err != nil {
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// permanentFailure reports whether a replica does not run for a reason that another
// attempt does not mend.
func permanentFailure(err error) bool {
	return errors.Is(err, ErrReplicaFailed) || errors.Is(err, ErrReplicaDamaged) || sqlstate.CodeOf(err) == sqlstate.DataCorrupted
}

// removeGone deletes the replicas that no tablet has here any more. After
// a crash the local metadata may be older than the replicas, so before anything
// is deleted it is brought up to date with the quorum.
func (r *reconciler) removeGone(ctx context.Context) error {
	candidates := r.unplaced(r.meta.Local())
	if len(candidates) == 0 {
		return nil
	}
	snapshot, err := r.meta.Snapshot(ctx)
	if err != nil {
		return fmt.Errorf("confirming that %d tablets are gone: %w", len(candidates), err)
	}
	var errs []error
	for id, replica := range r.unplaced(snapshot) {
		if snapshot.Replaced(id) && r.stillRead(id) {
			errs = append(errs, fmt.Errorf("removing tablet %d, which others have replaced: %w: it is still read", id, ErrNotReady))
			continue
		}
		r.host.log.Info("removing a replica that is not placed here", "tablet", uint64(id))
		errs = append(errs, r.host.RemoveTablet(ctx, id, replica))
	}
	return errors.Join(errs...)
}

// readTimeout is for how long the rows of a tablet that was split or merged are
// kept for those who still read them.
const readTimeout = 15 * time.Minute

// stillRead reports whether snapshots of a tablet are open, for not too long.
func (r *reconciler) stillRead(id catalog.TabletID) bool {
	tablet, ok := r.host.Tablet(id)
	if !ok || tablet.Pins() == 0 {
		delete(r.read, id)
		return false
	}
	if _, seen := r.read[id]; !seen {
		r.read[id] = time.Now()
	}
	return time.Since(r.read[id]) < readTimeout
}

// unplaced lists the tablets that have a log or a replica on this host without
// being placed here by the snapshot, with their Raft replica ids.
func (r *reconciler) unplaced(snapshot *metastore.MetaSnapshot) map[catalog.TabletID]uint64 {
	found := map[catalog.TabletID]uint64{}
	for _, status := range r.host.Tablets() {
		found[status.Tablet] = status.Replica
	}
	for id, replica := range r.host.logs.tablets() {
		found[id] = replica
	}
	metastore.EachPlacedTable(snapshot, func(t *catalog.Table) {
		for i := range t.Tablets {
			if metastore.HasReplica(snapshot.Running(&t.Tablets[i]), r.host.cfg.NodeID) {
				delete(found, t.Tablets[i].ID)
			}
		}
	})
	return found
}
