package worker

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
	"skein/storage"
)

// resolver finishes what coordinators left behind: prepared transactions whose
// outcome never came, and rows that were staged and forgotten. It looks after
// the tablets that this node leads.
type resolver struct {
	service *writeService
	asking  singleflight.Group   // by tablet and transaction
	seen    map[waiting]sighting // of the last round; only run uses it

	mu   sync.Mutex
	kept map[string]time.Time // transactions whose coordinators have been heard of
	// renewed has the transactions that sent Begin since the last round.
	renewed []waiting
}

// maxKept bounds the transactions that coordinators are known to live for. Those
// beyond it may be aborted before their slowest participant is prepared.
const maxKept = 10_000

// keep notes that the coordinator of transactions lives.
func (r *resolver) keep(txns ...string) {
	r.service.locks.Renew(txns...)
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.service.now()
	for known, heard := range r.kept {
		if now.Sub(heard) >= max(r.service.cfg.resolveAfter, r.service.cfg.stagedAlone) {
			delete(r.kept, known)
		}
	}
	for _, txn := range txns {
		if _, known := r.kept[txn]; known || len(r.kept) < maxKept {
			r.kept[txn] = now
		}
	}
}

// renew counts a Begin as progress. A coordinator repeats Begin while the rows
// of its transaction go to other tablets.
func (r *resolver) renew(tablet catalog.TabletID, txn string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.renewed) < maxKept {
		r.renewed = append(r.renewed, waiting{tablet, txn, storage.Staged})
	}
}

// lives reports whether the coordinator of a transaction was heard of within a time.
func (r *resolver) lives(txn string, within time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	oldest := r.service.now().Add(-within)
	return r.kept[txn].After(oldest) || r.kept[flightproto.ParentTransaction(txn)].After(oldest)
}

// waiting is an unfinished transaction on a tablet.
type waiting struct {
	tablet catalog.TabletID
	txn    string
	state  storage.Outcome // Prepared or Staged
}

// sighting is when a transaction was first seen without progress since.
type sighting struct {
	since    time.Time
	progress uint64
}

// resolveTimeout bounds one attempt to resolve one transaction.
const resolveTimeout = 10 * time.Second

func newResolver(s *writeService) *resolver {
	return &resolver{service: s, seen: map[waiting]sighting{}, kept: map[string]time.Time{}}
}

// run works until the server ends.
func (r *resolver) run() {
	tick := time.NewTicker(r.service.cfg.resolveInterval)
	defer tick.Stop()
	for {
		select {
		case <-r.service.ctx.Done():
			return
		case <-tick.C:
			r.round(r.service.ctx)
		}
	}
}

// round looks at all tablets led here once.
func (r *resolver) round(ctx context.Context) {
	r.service.locks.Expire(lockLease)
	r.service.retainHistory("", 0) // forgets silent gateways
	now := r.service.now()
	r.mu.Lock()
	for _, w := range r.renewed {
		delete(r.seen, w)
	}
	r.renewed = nil
	r.mu.Unlock()
	seen, alive := map[waiting]sighting{}, map[string]bool{}
	var ending errgroup.Group
	ending.SetLimit(releaseCalls)
	for _, status := range r.service.node.Tablets() {
		id := status.Tablet
		if leader, ok := r.service.node.Leader(id); !ok || leader != r.service.node.ID() {
			continue
		}
		tablet, ok := r.service.node.Tablet(id)
		if !ok {
			continue
		}
		for _, t := range tablet.InDoubt() {
			// A transaction may be prepared on thousands of tablets. The first one finds out whether to wait.
			switch lives, asked := alive[t.Txn]; {
			case r.idle(seen, waiting{id, t.Txn, storage.Prepared}, 0, now) < r.service.cfg.resolveAfter:
			case !asked:
				alive[t.Txn] = r.attempt(ctx, id, t)
			case !lives:
				ending.Go(func() error { r.attempt(ctx, id, t); return nil })
			}
		}
		for _, t := range tablet.Staged() {
			idle, alone := r.idle(seen, waiting{id, t.Txn, storage.Staged}, t.Bytes, r.service.now()), r.service.cfg.stagedAlone
			if idle >= r.service.cfg.stagedIdle && !r.mayIdle(id, t.Txn) || idle >= alone && !r.lives(t.Txn, alone) {
				ending.Go(func() error { r.drop(ctx, id, t.Txn); return nil })
			}
		}
	}
	_ = ending.Wait() // Failures are logged.
	r.seen = seen
}

// mayIdle reports whether staged rows may wait for as long as their coordinator lives. Those
// of a subtransaction may, unless they hold up a split or merge.
func (r *resolver) mayIdle(tablet catalog.TabletID, txn string) bool {
	job, _ := r.service.node.Metadata().JobOf(tablet)
	_, reshapes := job.Reshape()
	return flightproto.ParentTransaction(txn) != txn && !reshapes
}

// idle records a sighting and tells for how long the transaction has been without
// progress.
func (r *resolver) idle(seen map[waiting]sighting, w waiting, progress uint64, now time.Time) time.Duration {
	s, known := r.seen[w]
	if !known || s.progress != progress {
		s = sighting{since: now, progress: progress}
	}
	seen[w] = s
	return now.Sub(s.since)
}

// attempt resolves a transaction if it can, and reports whether its coordinator
// lives and is still at it.
func (r *resolver) attempt(ctx context.Context, tablet catalog.TabletID, t storage.InDoubt) (lives bool) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	lives, err := r.resolve(ctx, tablet, t)
	if err != nil && r.service.ctx.Err() == nil {
		r.service.log.Warn("resolving a transaction failed, will retry", "txn", t.Txn, "tablet", tablet, "primary", t.Primary, "err", err)
	}
	return lives
}

// drop aborts a transaction whose rows were staged and forgotten, unless it has been
// prepared this very moment and is the primary's to decide.
func (r *resolver) drop(ctx context.Context, tablet catalog.TabletID, txn string) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	result, err := r.service.node.Propose(ctx, tablet, storage.Resolve{Txn: txn, Now: r.service.node.Clock().Now()})
	switch {
	case err != nil:
		r.service.log.Warn("dropping forgotten rows failed, will retry", "txn", txn, "tablet", tablet, "err", err)
	case result.Outcome == storage.Aborted:
		r.service.log.Info("dropped forgotten rows", "txn", txn, "tablet", tablet)
	}
}

// resolve finds the outcome of a prepared transaction, which aborts it if it has
// none, and applies it to the tablet. Any node may do so at any time. While the
// coordinator lives there is nothing to find.
func (r *resolver) resolve(ctx context.Context, tablet catalog.TabletID, t storage.InDoubt) (lives bool, err error) {
	found, err, _ := r.asking.Do(fmt.Sprintf("%d/%s", tablet, t.Txn), func() (any, error) {
		outcome, timestamp, err := r.outcome(ctx, tablet, t)
		if err != nil {
			return false, err
		}
		var command storage.Command
		switch outcome {
		case pb.TransactResponse_COMMITTED:
			command = storage.Commit{Txn: t.Txn, Segments: t.Segments, Timestamp: timestamp, Since: timestamp}
		case pb.TransactResponse_ABORTED:
			command = storage.Abort{Txn: t.Txn, Now: r.service.node.Clock().Now()}
		case pb.TransactResponse_STAGED:
			return true, nil
		default:
			return false, sqlstate.New(sqlstate.InternalError, "primary tablet %d answers %s for transaction %s", t.Primary, outcome, t.Txn)
		}
		result, err := r.service.node.Propose(ctx, tablet, command)
		if err != nil {
			return false, err
		}
		r.service.unlock(tablet, t.Txn, result.Outcome)
		r.service.log.Info("resolved a transaction", "txn", t.Txn, "tablet", tablet, "outcome", result.Outcome)
		// Forgotten says that the transaction has ended here since it was seen in doubt.
		if result.Err != nil && result.Outcome != storage.Aborted && result.Outcome != storage.Forgotten {
			return false, result.Err
		}
		return false, nil
	})
	return err == nil && found.(bool), err
}

// ask gets the outcome from the primary, here or on another node.
func (r *resolver) ask(ctx context.Context, t storage.InDoubt) (pb.TransactResponse_Outcome, uint64, error) {
	// What took a tablet's place knows the outcomes of its transactions.
	if now := r.service.node.Metadata().Follow(t.Primary); len(now) > 0 {
		t.Primary = now[0]
	}
	response, err := r.service.send(ctx, &pb.TransactRequest{
		Step: pb.TransactRequest_RESOLVE, TransactionId: t.Txn, TabletId: uint64(t.Primary), Since: r.service.node.Clock().Now(),
	})
	return response.GetOutcome(), response.GetCommitTimestamp(), err
}

// awaitOutcomes waits for transactions in doubt that a reader ran into. Most are
// decided within milliseconds; those that are not after a while are resolved, or
// waited for as long as their coordinators live.
func (r *resolver) awaitOutcomes(ctx context.Context, doubt *storage.InDoubtError, retry func() error) error {
	started, hope := time.Now(), time.Now()
	timeout := min(r.service.cfg.resolveAfter, r.service.cfg.readDoubtWait/4)
	poll := newPoll(500*time.Microsecond, 50*time.Millisecond)
	for time.Since(hope) < r.service.cfg.readDoubtWait && poll.wait(ctx) {
		if time.Since(started) >= timeout {
			for _, t := range doubt.Txns {
				if r.attempt(ctx, doubt.Tablet, t) {
					hope = time.Now()
				}
			}
		}
		err := retry()
		if !errors.As(err, &doubt) {
			return err
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return flightproto.WithReason(flightproto.Unavailable,
		sqlstate.New(sqlstate.ConnectionFailure, "tablet %d waits for the outcome of transaction %s", doubt.Tablet, doubt.Txns[0].Txn).
			WithDetail("%d transactions are prepared and their coordinators have not answered within %v.", len(doubt.Txns), r.service.cfg.readDoubtWait).
			WithHint("Check that a majority of the workers is running."))
}
