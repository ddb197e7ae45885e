package scheduler

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"skein/consensus/internal/syncutil"
	"skein/internal/base/hlc"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/internal/proto/lockmove"
	"skein/sqlstate"
	"skein/storage"
)

// cutOver seals the sources, copies the remaining changes and publishes the targets. done is false if open transactions
// did not end in time or their locks did not move, and the seals are then released.
func (d *reshape) cutOver(ctx context.Context) (job metastore.Job, done bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, reshapeTimeout)
	defer cancel()
	if err := d.liftBounds(ctx); err != nil {
		return d.job, false, err
	}
	began := time.Now()
	sealed, err := d.seal(ctx)
	if err == nil && sealed != 0 {
		d.reached(FaultSealed)
		job, err = d.publish(ctx, sealed, began)
		if err == nil {
			d.paused = time.Since(began)
			return job, true, nil
		}
	}
	if errors.Is(err, errLocksStay) {
		err = nil
	}
	if err != nil && sealed != 0 {
		// The outcome of the publication is ambiguous, so ask the meta group.
		published, known := d.wasPublished(ctx)
		if !known {
			return d.job, false, err // The sources stay sealed until the next epoch.
		}
		if published != nil {
			return *published, true, nil
		}
	}
	for i := range d.detail.Sources {
		if open := d.release(context.WithoutCancel(ctx), d.detail.Sources[i].ID, d.job.ID, d.sealNumber()); open != nil {
			return d.job, false, errors.Join(err, fmt.Errorf("opening tablet %d: %w", d.detail.Sources[i].ID, open))
		}
	}
	d.reached(FaultReleased)
	return d.job, false, err
}

// liftBounds lifts the bounds of the sources. A Seal would do so too, but a source that is already sealed would then wait for
// the meta group.
func (d *reshape) liftBounds(ctx context.Context) error {
	for _, source := range d.sources {
		if bounds := source.Confinement(); bounds.InForce() {
			if err := d.Host.LiftBounds(ctx, source.ID()); err != nil {
				return err
			}
		}
	}
	return nil
}

// sealNumber returns the next Seal's number. The numbers increase across all epochs of a job.
func (d *reshape) sealNumber() uint64 {
	d.seals++
	return d.job.Epoch<<32 | d.seals
}

// seal seals the sources and waits until their open transactions have ended. It returns the highest seal timestamp, or
// 0 after drainTimeout.
func (d *reshape) seal(ctx context.Context) (sealed uint64, err error) {
	least := hlc.Add(d.Clock.Now(), sealAhead)
	for i := range d.detail.Sources {
		id := d.detail.Sources[i].ID
		result, err := d.Host.Propose(ctx, id, storage.Seal{Job: d.job.ID, Number: d.sealNumber(), Timestamp: least})
		if err == nil && result.Err != nil {
			err = result.Err
		}
		if err != nil {
			return 0, fmt.Errorf("sealing tablet %d: %w", id, err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	for {
		busy := false
		sealed = 0
		for _, tablet := range d.sources {
			state := tablet.Seal()
			busy = busy || state.Unfinished > 0
			sealed = max(sealed, state.Timestamp)
		}
		if !busy {
			return sealed, nil
		}
		if !syncutil.Sleep(ctx, time.Millisecond) {
			return 0, nil
		}
	}
}

// publish copies the remaining changes and replaces the sources with the targets. It first closes the targets up to the
// seal's timestamp, so that they never commit below a read that a source has served.
func (d *reshape) publish(ctx context.Context, sealed uint64, began time.Time) (metastore.Job, error) {
	if _, err := d.rounds(ctx, d.adopt); err != nil {
		return d.job, err
	}
	if err := d.copyBackupMarks(ctx); err != nil {
		return d.job, err
	}
	if err := d.moveLocks(ctx); err != nil {
		return d.job, err
	}
	for i := range d.detail.Targets {
		if err := d.adopt(ctx, storage.CopyStep{Target: i, Adopt: storage.Adopt{Closed: sealed}}); err != nil {
			return d.job, err
		}
	}
	d.reached(FaultComplete)
	if err := d.checkSources(d.job); err != nil { // A verdict may have come during the copy.
		return d.job, err
	}
	reply, err := d.Meta.Submit(ctx, metastore.PublishReshape{
		RequestID: fmt.Sprintf("publish-%d-%d", d.job.ID, d.job.Epoch), ID: d.job.ID, Epoch: d.job.Epoch,
		Note:     fmt.Sprintf("writers waited for %d ms", time.Since(began).Milliseconds()),
		AtUnixMS: walltime.Now().UnixMilli(),
	})
	if err != nil {
		return d.job, fmt.Errorf("publishing the tablets: %w", err)
	}
	return *reply.Job, nil
}

// errLocksStay postpones a cutover.
var errLocksStay = errors.New("some locks did not reach the targets")

// moveLocks gives the targets the locks of the sources, whose rows are final. After lockMoveAttempts failures it lets
// the cutover go on, so that a busy tablet is split at last.
func (d *reshape) moveLocks(ctx context.Context) error {
	mover := d.LockMover()
	if mover == nil {
		return nil
	}
	sources := make([]lockmove.Source, len(d.copies))
	for i, c := range d.copies {
		sources[i] = lockmove.Source{Tablet: d.detail.Sources[i].ID, Locate: c.Locate}
	}
	if err := mover.ToTargets(ctx, sources, metastore.TabletIDs(d.detail.Targets)); err != nil {
		d.lockMoves++
		if d.lockMoves < lockMoveAttempts {
			return errLocksStay
		}
		d.Logger.Warn("a split or merge leaves locks behind, whose transactions will fail", "job", d.job.ID, "error", err)
	}
	return nil
}

// wasPublished resolves an ambiguous publication. It returns the job if this epoch was published, and otherwise ensures
// that the epoch never will be. known is false if the meta group did not answer. The sources must then stay sealed,
// because a write to a replaced source would be lost.
func (d *reshape) wasPublished(ctx context.Context) (published *metastore.Job, known bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reshapeTimeout)
	defer cancel()
	// A new claim fences this epoch. If the claim is refused, the epoch or the job has already ended.
	if _, err := d.Meta.Submit(ctx, metastore.ClaimJob{
		RequestID: uuid.NewString(), ID: d.job.ID, Epoch: d.job.Epoch, Owner: d.NodeID, AtUnixMS: walltime.Now().UnixMilli(),
	}); err != nil && sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
		return nil, false
	}
	snapshot, err := d.Meta.Snapshot(ctx)
	if err != nil {
		return nil, false
	}
	job, ok := snapshot.Job(d.job.ID)
	if !ok {
		return nil, false
	}
	if job.Phase == metastore.PhasePublished || job.State == metastore.JobDone {
		return &job, true
	}
	return nil, true
}
