package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/google/uuid"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/walltime"
	"skein/internal/metastore"
	"skein/sqlstate"
	"skein/storage"
)

const (
	// reshapeEvery is the mean interval between checks of the jobs when the metadata does not change.
	reshapeEvery = time.Second
	// reshapeEpochs is how many attempts a job gets before it is aborted.
	reshapeEpochs = 12
	// reshapeTimeout bounds each step of a job.
	reshapeTimeout = 20 * time.Second
	// drainTimeout is how long a sealed tablet waits for its open transactions. New writers are blocked meanwhile, so
	// the timeout is short and the cutover is retried later.
	drainTimeout = 120 * time.Millisecond
	// sealAhead is how far a seal's timestamp lies ahead of the clock, so that reads continue during the cutover.
	sealAhead = 250 * time.Millisecond
	// longTransaction is the age from which an open transaction postpones the cutover.
	longTransaction = time.Second
	// lockMoveAttempts bounds the cutovers that are postponed because locks did not reach the targets.
	lockMoveAttempts = 10
	// smallRound is the number of changes in a round of copying up to which the cutover may begin.
	smallRound = 4096
	// maxRounds is the number of larger rounds after which a job is aborted, because the writes outrun the copy.
	maxRounds = 500
	// reshapeSpace must be free on the driver's disk beyond the store's own reserve.
	reshapeSpace = 256 << 20
	// retireAfter is how long the sources of a published job are kept for readers with stale metadata.
	retireAfter = 2 * time.Second
)

// FaultPoint names a step of a split or merge at which Config.Fault is called.
type FaultPoint string

// The fault injection points.
const (
	FaultClaimed   FaultPoint = "claimed"    // the job has a new epoch
	FaultOpened    FaultPoint = "opened"     // the seals of earlier epochs are released
	FaultBuilt     FaultPoint = "built"      // the initial copy is done
	FaultCaughtUp  FaultPoint = "caught up"  // few changes remain to copy
	FaultSealed    FaultPoint = "sealed"     // the sources accept no new transactions
	FaultComplete  FaultPoint = "complete"   // the targets have all rows
	FaultPublished FaultPoint = "published"  // the targets have replaced the sources
	FaultEnded     FaultPoint = "ended"      // the job is done
	FaultReleased  FaultPoint = "seal ended" // the sources are open again after a failed cutover
)

// reshaper drives the splits and merges whose first source this node leads, in these steps:
//
//  1. A claim in the meta group begins a new epoch, with new target tablets on the sources' nodes.
//  2. A snapshot of the sources is copied through the targets' logs, and then the changes since, until few are left.
//  3. The sources are sealed: new transactions wait, and open ones finish. The remaining changes and the locks are copied.
//  4. One command of the meta group replaces the sources with the targets. Waiting writers retry on the targets.
//  5. After retireAfter the job ends, and the nodes delete the sources' replicas once they have no readers.
//
// The invariant is that no write commits on a source after the last copy of a published epoch. A seal is therefore
// released only when its epoch can no longer be published, or by a driver that has not tried to publish it.
//
// If a driver dies before step 4, the next leader claims the job, which fences the old epoch and discards its targets.
// The new driver releases the old seals and starts again.
type reshaper struct {
	Config

	mu      sync.Mutex
	driving map[uint64]bool // the jobs with a running driver
	failed  map[uint64]time.Time
	drivers sync.WaitGroup

	// The remaining fields belong to survey. refused holds, plus one, the table layout in which a tablet could not be
	// split.
	surveyEvery time.Duration
	surveyed    time.Time
	loads       map[catalog.TabletID]*tabletLoad
	refused     map[catalog.TabletID]uint64
	// indivisible has the row counts of tablets whose rows had one partition key
	// or bucket. Such a tablet is sampled again when it has doubled.
	indivisible map[catalog.TabletID]uint64
	observer    *observer
	saturation  saturation
	strained    map[catalog.TableID]bool // the tables with a tablet that is large or busy
	postponed   bool                     // A due job has not fitted into the budget.
}

func newReshaper(cfg Config) *reshaper {
	return &reshaper{
		Config: cfg, driving: map[uint64]bool{}, failed: map[uint64]time.Time{},
		surveyEvery: cmp.Or(cfg.SurveyEvery, surveyEvery), refused: map[catalog.TabletID]uint64{},
		indivisible: map[catalog.TabletID]uint64{}, observer: newObserver(cfg), loads: map[catalog.TabletID]*tabletLoad{},
	}
}

// run works until ctx ends, and returns when all drivers have stopped.
func (r *reshaper) run(ctx context.Context) {
	defer r.drivers.Wait()
	for {
		changed := r.Meta.Changed()
		r.pass(ctx)
		timer := time.NewTimer(reshapeEvery/2 + rand.N(reshapeEvery))
		select {
		case <-changed:
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return
		}
		timer.Stop()
	}
}

// pass starts a driver for each job that this node leads, releases stale seals, and runs a survey.
func (r *reshaper) pass(ctx context.Context) {
	snapshot := r.Meta.Local()
	var aborted []Replica
	for _, job := range snapshot.Jobs {
		for i := 0; job.State == metastore.JobAborted && i < len(job.Tablets); i++ {
			aborted = append(aborted, r.Host.Replica(job.Tablets[i]))
		}
		if job.State != metastore.JobRunning {
			continue
		}
		if _, ok := job.Reshape(); !ok || !r.leads(job.Tablets[0]) || !r.begin(job.ID) {
			continue
		}
		r.drivers.Go(func() {
			err := r.drive(ctx, job)
			r.end(job.ID, err)
			if err != nil && ctx.Err() == nil {
				r.Logger.Warn("a split or merge failed, will retry", "job", job.ID, "kind", job.Kind, "error", err)
			}
		})
	}
	r.releaseStaleSeals(ctx, snapshot, aborted)
	if time.Since(r.surveyed) >= r.surveyEvery {
		r.surveyed = time.Now()
		all := r.Host.Replicas()
		r.releaseStaleSeals(ctx, snapshot, all) // The metadata lists only the newest jobs.
		r.survey(snapshot, all)
		r.startDue(ctx, snapshot)
	} else if r.postponed && r.budget(snapshot).reshapes > 0 {
		r.startDue(ctx, snapshot)
	}
}

func (r *reshaper) leads(id catalog.TabletID) bool {
	replica := r.Host.Replica(id)
	return replica.Healthy && replica.Leader
}

// begin marks a job as driven here. It returns false if the job already has a driver or has just failed.
func (r *reshaper) begin(id uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.failed, func(_ uint64, at time.Time) bool { return time.Since(at) >= reshapeEvery })
	if _, failed := r.failed[id]; failed || r.driving[id] {
		return false
	}
	r.driving[id] = true
	return true
}

func (r *reshaper) end(id uint64, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.driving, id)
	delete(r.failed, id)
	if err != nil {
		r.failed[id] = time.Now()
	}
}

// releaseStaleSeals releases the seals of jobs that have ended without being published.
func (r *reshaper) releaseStaleSeals(ctx context.Context, snapshot *metastore.MetaSnapshot, replicas []Replica) {
	for _, status := range replicas {
		if !status.Healthy || !status.Leader {
			continue
		}
		seal := status.Data.Seal()
		if !seal.Sealed || !metastore.JobEnded(snapshot, seal.Job) || snapshot.Replaced(status.Tablet) {
			continue
		}
		if err := r.release(ctx, status.Tablet, seal.Job, seal.Number+1); err != nil && ctx.Err() == nil {
			r.Logger.Warn("releasing the seal of a tablet failed, will retry", "tablet", uint64(status.Tablet), "error", err)
		}
	}
}

func (r *reshaper) release(ctx context.Context, id catalog.TabletID, job, number uint64) error {
	ctx, cancel := context.WithTimeout(ctx, reshapeTimeout)
	defer cancel()
	result, err := r.Host.Propose(ctx, id, storage.Seal{Job: job, Number: number, Release: true})
	if err == nil && result.Err != nil {
		err = result.Err
	}
	return err
}

// drive runs one epoch of a job, or ends a job that is already published.
func (r *reshaper) drive(ctx context.Context, job metastore.Job) error {
	if job.Phase == metastore.PhasePublished {
		return r.retire(ctx, job)
	}
	if err := r.checkSources(job); err != nil {
		return r.abort(ctx, job, err)
	}
	if job.Epoch >= reshapeEpochs {
		return r.abort(ctx, job, fmt.Errorf("it was attempted %d times", job.Epoch))
	}
	reply, err := r.Meta.Submit(ctx, metastore.ClaimJob{
		RequestID: uuid.NewString(), ID: job.ID, Epoch: job.Epoch, Owner: r.NodeID, AtUnixMS: walltime.Now().UnixMilli(),
	})
	if permanent(err) {
		return r.abort(ctx, job, err)
	}
	if err != nil {
		return fmt.Errorf("claiming the job: %w", err)
	}
	d := &reshape{reshaper: r, job: *reply.Job, firstSeen: map[string]time.Time{}}
	d.detail, _ = d.job.Reshape()
	r.reached(FaultClaimed)
	published, err := d.build(ctx)
	if err != nil && permanent(err) {
		return r.abort(ctx, d.job, err)
	}
	if err != nil {
		return err
	}
	r.Logger.Info("tablets have been replaced", "job", job.ID, "kind", job.Kind, "sources", job.Tablets,
		"targets", metastore.TabletIDs(d.detail.Targets), "paused", d.paused)
	return r.retire(ctx, published)
}

// checkSources fails if a comparison has cast doubt on the local rows of a job's tablets.
func (r *reshaper) checkSources(job metastore.Job) error {
	for _, id := range job.Tablets {
		if r.Host.Replica(id).Differs {
			return sqlstate.New(sqlstate.DataCorrupted, "the replicas of tablet %d differ, and only the rows of one would remain", id)
		}
	}
	return nil
}

// permanent reports whether a retry would fail with the same error.
func permanent(err error) bool {
	switch sqlstate.CodeOf(err) {
	case sqlstate.FeatureNotSupported, sqlstate.InvalidParameter, sqlstate.UndefinedObject, sqlstate.DataCorrupted, sqlstate.ProgramLimitExceeded, sqlstate.DiskFull:
		return true
	}
	return storage.IsBucketError(err)
}

// abort ends a job that has not taken effect.
func (r *reshaper) abort(ctx context.Context, job metastore.Job, why error) error {
	_, err := r.Meta.Submit(ctx, metastore.EndJob{
		RequestID: uuid.NewString(), ID: job.ID, Epoch: job.Epoch, From: job.Phase, State: metastore.JobAborted, Error: why.Error(), AtUnixMS: walltime.Now().UnixMilli(),
	})
	if err != nil {
		return fmt.Errorf("aborting the job because %w: %w", why, err)
	}
	r.Logger.Warn("a split or merge was aborted", "job", job.ID, "kind", job.Kind, "tablets", job.Tablets, "error", why)
	return nil
}

// retire ends a published job after retireAfter.
func (r *reshaper) retire(ctx context.Context, job metastore.Job) error {
	r.reached(FaultPublished)
	if !syncutil.Sleep(ctx, retireAfter) {
		return context.Cause(ctx)
	}
	_, err := r.Meta.Submit(ctx, metastore.EndJob{
		RequestID: uuid.NewString(), ID: job.ID, Epoch: job.Epoch, From: metastore.PhasePublished, State: metastore.JobDone, AtUnixMS: walltime.Now().UnixMilli(),
	})
	if err != nil && sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
		return fmt.Errorf("ending the job: %w", err)
	}
	r.reached(FaultEnded)
	return nil
}

// reached calls the fault injection hook.
func (r *reshaper) reached(p FaultPoint) {
	if r.Fault != nil {
		r.Fault(p)
	}
}
