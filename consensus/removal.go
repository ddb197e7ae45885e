package consensus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/metastore"
)

// remover deletes the replicas that are no longer placed on a host. Only the reconciler uses it.
type remover struct {
	host *Host
	// unplaced holds the tablets that the local metadata has stopped placing here.
	unplaced map[catalog.TabletID]struct{}
	// read holds the replicas whose deletion waits for readers, and the start of each wait.
	read map[catalog.TabletID]time.Time
}

// pass deletes unplaced replicas. After a crash the local metadata may be older than the replicas, so it confirms with a
// linearizable read before it deletes anything. After each deletion it returns early if yield says so, so that a new
// table does not wait for the removal of a thousand others.
func (r *remover) pass(ctx context.Context, meta *Meta, yield func() bool) error {
	if len(r.unplaced) == 0 {
		return nil
	}
	snapshot, err := meta.Snapshot(ctx)
	if err != nil {
		return fmt.Errorf("confirming that %d tablets are gone: %w", len(r.unplaced), err)
	}
	var errs []error
	transient := transientTablets(snapshot)
	for _, id := range slices.Sorted(maps.Keys(r.unplaced)) {
		replica, stored := r.host.replicas.storedID(id)
		switch {
		case !stored:
			delete(r.unplaced, id)
		case r.placed(snapshot, transient, id): // The reconciler has yet to see this version.
		case snapshot.Replaced(id) && r.stillRead(id):
			errs = append(errs, fmt.Errorf("removing tablet %d, which others have replaced: %w: it is still read", id, ErrNotReady))
		default:
			r.host.log.Info("removing a replica that is not placed here", "tablet", uint64(id))
			if err := r.host.RemoveTablet(ctx, id, replica); err != nil {
				errs = append(errs, err)
				continue
			}
			delete(r.read, id)
			if delete(r.unplaced, id); yield() {
				return errors.Join(errs...)
			}
		}
	}
	return errors.Join(errs...)
}

// placed reports whether a snapshot places a replica of a tablet here.
func (r *remover) placed(snapshot *metastore.MetaSnapshot, transient map[catalog.TabletID]placedTablet, id catalog.TabletID) bool {
	tablet := transient[id].tablet
	if table := snapshot.TableOf(id); table != nil {
		tablet, _ = table.Tablet(id)
	}
	return tablet != nil && metastore.HasReplica(snapshot.Running(tablet), r.host.cfg.NodeID)
}

// readTimeout is how long the rows of a split or merged tablet are kept for its remaining readers.
const readTimeout = 15 * time.Minute

// stillRead reports whether a tablet has open storage snapshots, until readTimeout has passed.
func (r *remover) stillRead(id catalog.TabletID) bool {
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
