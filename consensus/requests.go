package consensus

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/compat"
	"skein/storage"
)

// Propose replicates a command of a local tablet, and returns when the command is durable on a quorum and applied here.
// The result may carry an error for the user. Commands are idempotent, so Propose retries until ctx ends, or for 30
// seconds if ctx has no deadline. With NodeConfig.LocalGateways, a step that decides no outcome becomes durable with the next
// one that does.
//
// While the tablet is sealed for a split or merge, a new transaction waits until the seal is released or the tablet is
// replaced. After ErrTabletReplaced, retry on the new tablets, which have inherited the outcomes of the old one's
// transactions.
//
// If the tablet's bounds forbid the command, Propose first lifts them. Without the quorum of the meta group, that
// fails with ErrBoundsNotLifted.
func (h *Host) Propose(ctx context.Context, id catalog.TabletID, command storage.Command) (storage.Result, error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultTimeout)
		defer cancel()
	}
	for {
		if h.replaced(id) {
			return storage.Result{}, fmt.Errorf("tablet %d: %w", id, ErrTabletReplaced)
		}
		result, err := storage.Result{Outcome: storage.Confined}, error(nil)
		if !storage.AddsRows(command) || !h.lacksBounds(id) {
			result, err = h.proposeOnce(ctx, id, command)
		}
		if result.Outcome == storage.Confined {
			if err := h.liftBounds(ctx, id); err != nil {
				return storage.Result{}, err
			}
			continue
		}
		if _, seals := command.(storage.Seal); err != nil || seals || result.Outcome != storage.Sealed {
			return result, err
		}
		if err := h.awaitSeal(ctx, id); err != nil {
			return storage.Result{}, fmt.Errorf("proposing to tablet %d: %w", id, err)
		}
	}
}

// sealPoll is the polling interval of awaitSeal.
const sealPoll = 10 * time.Millisecond

// replaced reports whether the local metadata shows a tablet as split or merged.
func (h *Host) replaced(id catalog.TabletID) bool {
	meta := h.Meta()
	return meta != nil && meta.Local().Replaced(id)
}

// clusterVersion returns the version in the local metadata. That may be stale, so a gate may open late, but never
// early.
func (h *Host) clusterVersion() compat.Cluster {
	if meta := h.Meta(); meta != nil {
		return meta.Local().Compatibility
	}
	return compat.Cluster{}
}

// awaitSeal waits until a tablet's seal is released. It returns ErrTabletReplaced if the tablet is replaced instead.
func (h *Host) awaitSeal(ctx context.Context, id catalog.TabletID) error {
	ticker := time.NewTicker(sealPoll)
	defer ticker.Stop()
	for {
		changed := h.changed.Next()
		if h.replaced(id) {
			return ErrTabletReplaced
		}
		r, err := h.running(id)
		if err != nil {
			return err
		}
		if !r.sm.tablet.Seal().Sealed {
			return nil
		}
		select {
		case <-changed:
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("%w: the tablet is being split or merged", ErrNotReady)
		}
	}
}

func (h *Host) proposeOnce(ctx context.Context, id catalog.TabletID, command storage.Command) (storage.Result, error) {
	r, err := h.running(id)
	if err != nil {
		return storage.Result{}, err
	}
	r.uses.Add(1)
	r.proposals.Add(1)
	defer func() {
		r.proposed.Store(syncutil.SteadyNanos())
		r.proposals.Add(-1)
	}()
	defer r.pace.Done(r.pace.Wait(ctx))
	r.awaitTransfer(ctx)
	if err := r.reads.endLongLeaseFor(ctx, command); err != nil {
		return storage.Result{}, fmt.Errorf("proposing to tablet %d: %w", id, err)
	}
	if err := r.reads.revokeFor(ctx, command); err != nil {
		return storage.Result{}, fmt.Errorf("proposing to tablet %d: %w", id, err)
	}
	command, write := r.reads.beginWrite(command)
	entry, err := storage.EncodeCommandIn(h.clusterVersion(), command)
	if err != nil {
		r.reads.endWrite(write, err)
		return storage.Result{}, fmt.Errorf("proposing to tablet %d: %w", id, err)
	}
	result, err := r.replicate(ctx, command, entry)
	r.reads.endWrite(write, err)
	if err != nil {
		return storage.Result{}, fmt.Errorf("proposing to tablet %d: %w", id, err)
	}
	return result, nil
}

// ReadIndex returns once the local replica has applied everything that was
// committed to the tablet before the call.
func (h *Host) ReadIndex(ctx context.Context, id catalog.TabletID) error {
	r, err := h.running(id)
	if err != nil {
		return err
	}
	// Check for a failure afterwards, because dragonboat counts the entries at which a replica has failed as applied.
	if err := cmp.Or(r.readIndex(ctx), r.err()); err != nil {
		return fmt.Errorf("reading tablet %d: %w", id, err)
	}
	return nil
}

// ReadAt returns once the local replica can be read at a timestamp: every write acknowledged at or below it is applied,
// and no other will ever appear there. This node's clock must have observed the timestamp. See readTracker.
func (h *Host) ReadAt(ctx context.Context, id catalog.TabletID, timestamp uint64) error {
	r, err := h.running(id)
	if err != nil {
		return err
	}
	r.uses.Add(1)
	if err := r.reads.awaitReadable(ctx, timestamp); err != nil {
		return fmt.Errorf("reading tablet %d: %w", id, err)
	}
	return nil
}

// ReadableNow is ReadAt for a caller that must not wait. It reports whether the replica is readable.
func (h *Host) ReadableNow(id catalog.TabletID, timestamp uint64) bool {
	r, err := h.replicas.running(id)
	if err != nil || !r.reads.readableNow(timestamp) {
		return false
	}
	r.uses.Add(1)
	return true
}

// AwaitApplied reports whether a local replica has applied a log index within a timeout.
func (h *Host) AwaitApplied(ctx context.Context, tablet *storage.Tablet, index uint64, timeout time.Duration) bool {
	if tablet.Applied() >= index {
		return true
	}
	r, err := h.running(tablet.ID())
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for next := r.reads.progress.Next(); tablet.Applied() < index && ctx.Err() == nil; next = r.reads.progress.Next() {
		select {
		case <-next:
		case <-ctx.Done():
		}
	}
	return tablet.Applied() >= index
}

// Tablet returns the storage of a local replica that is open and healthy. Call ReadIndex first for a read that must see
// all committed rows.
func (h *Host) Tablet(id catalog.TabletID) (*storage.Tablet, bool) {
	r, err := h.running(id)
	if err != nil {
		return nil, false
	}
	return r.sm.tablet, true
}

// TabletsWithTransactions lists the local replicas with a staged or prepared transaction, or a commit record, by id.
func (h *Host) TabletsWithTransactions() (ids []catalog.TabletID) {
	for _, r := range h.replicas.all() {
		if r.sm.tablet.Seal().Unfinished > 0 || r.sm.tablet.CommitRecordCount() > 0 {
			ids = append(ids, r.tabletID)
		}
	}
	return ids
}
