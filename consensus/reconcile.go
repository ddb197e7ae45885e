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

// reconciler starts and deletes a host's replicas so that they match the metadata. Each pass compares the two and
// corrects the difference, so a pass may be interrupted or repeated at any time. A replica may be started from stale
// metadata, but is deleted only on a linearizable read (removeGone) or for a replica with a higher id
// (Host.replaceOld).
type reconciler struct {
	host *Host
	meta *Meta
	wake chan struct{} // capacity 1: a pass is due
	// read holds the replicas whose deletion waits for readers, and the start of each wait. Only pass uses it.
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
	var errs []error
	snapshot := r.meta.Local()
	r.host.book.Update(snapshot.Nodes, r.host.cfg.NodeID, r.host.cfg.Told)
	metastore.EachPlacedTable(snapshot, func(t *catalog.Table) {
		for i := range t.Tablets {
			if tablet := snapshot.Running(&t.Tablets[i]); metastore.HasReplica(tablet, r.host.cfg.NodeID) {
				// A permanent failure was already logged where it occurred.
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

// permanentFailure reports whether a replica failed to start for a reason that a retry cannot fix.
func permanentFailure(err error) bool {
	return errors.Is(err, ErrReplicaFailed) || errors.Is(err, ErrReplicaDamaged) || sqlstate.CodeOf(err) == sqlstate.DataCorrupted
}

// removeGone deletes the replicas that are no longer placed here. After a crash the local metadata may be older than
// the replicas, so it confirms with a linearizable read before it deletes anything.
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

// readTimeout is how long the rows of a split or merged tablet are kept for its remaining readers.
const readTimeout = 15 * time.Minute

// stillRead reports whether a tablet has open storage snapshots, until readTimeout has passed.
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

// unplaced returns the tablets that have a log or a replica on this host although the metadata does not place them
// here, with their Raft replica ids.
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
