package worker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/singleflight"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/proto/lockmove"
	"skein/sqlstate"
	"skein/storage"
)

// resolver ends the transactions that their coordinators have abandoned, on the tablets that this node leads.
//
// # Transaction recovery
//
// A coordinator (a gateway) keeps no durable state. Its crash leaves a participant in one of two states:
//
//   - Staged: the tablet has rows but no Prepare. It has promised nothing, so it may abort by itself. It proposes
//     Resolve and not Abort, because Resolve spares a transaction that has meanwhile been prepared for another primary.
//   - Prepared: the tablet may neither commit nor abort by itself. It asks the primary, and applies the answer. Readers
//     that need the outcome do the same (awaitOutcomes).
//
// The question is itself a Resolve entry in the primary's log, which aborts the transaction unless it has committed.
// The log thus orders the question against the coordinator's Commit, and whichever comes first decides for everybody.
// Merely reading the primary's state would let a delayed Commit succeed after a participant had aborted.
//
// Any node may therefore resolve any transaction at any time. Heartbeats and timeouts only avoid aborting a transaction
// whose coordinator is alive. Presuming abort relies on the primary keeping its commit record (see releaser).
type resolver struct {
	service *writeService
	asking  singleflight.Group          // by tablet and transaction
	seen    map[pendingTxn]lastProgress // of the last round; only run uses it
	// inquired has, by tablet, the term for which resolveInherited has run.
	inquired sync.Map
	forgot   time.Time // the last search of forgetRemoved

	silences   silences
	recoveries recoveries

	mu         sync.Mutex
	heartbeats map[string]time.Time // time of the last heartbeat, by transaction
	// renewed has the transactions that sent Begin since the last round.
	renewed []pendingTxn
}

// maxTrackedTxns bounds the transactions whose heartbeats are tracked. A transaction beyond the bound may be aborted
// before its slowest participant is prepared.
const maxTrackedTxns = 10_000

// heartbeat records that the coordinator of the transactions is alive, and renews their locks.
func (r *resolver) heartbeat(txns ...string) {
	r.service.locks.Renew(txns...)
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.service.now()
	for known, at := range r.heartbeats {
		if now.Sub(at) >= max(r.service.cfg.resolveAfter, r.service.cfg.stagedAlone) {
			delete(r.heartbeats, known)
		}
	}
	for _, txn := range txns {
		if _, known := r.heartbeats[txn]; known || len(r.heartbeats) < maxTrackedTxns {
			r.heartbeats[txn] = now
		}
	}
}

// renew counts a Begin as progress. A coordinator repeats Begin while the rows
// of its transaction go to other tablets.
func (r *resolver) renew(tablet catalog.TabletID, txn string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.renewed) < maxTrackedTxns {
		r.renewed = append(r.renewed, pendingTxn{tablet, txn, storage.Staged})
	}
}

// coordinatorAlive reports whether a heartbeat for a transaction or its parent arrived within the given time.
func (r *resolver) coordinatorAlive(txn string, within time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	oldest := r.service.now().Add(-within)
	return r.heartbeats[txn].After(oldest) || r.heartbeats[flightproto.ParentTransaction(txn)].After(oldest)
}

// pendingTxn identifies an unfinished transaction on a tablet.
type pendingTxn struct {
	tablet catalog.TabletID
	txn    string
	state  storage.Outcome // Prepared or Staged
}

// lastProgress records when the resolver last saw a transaction make progress.
type lastProgress struct {
	since    time.Time
	progress uint64
}

// resolveTimeout bounds one attempt to resolve one transaction.
const resolveTimeout = 10 * time.Second

func newResolver(s *writeService) *resolver {
	return &resolver{service: s, seen: map[pendingTxn]lastProgress{}, heartbeats: map[string]time.Time{}}
}

// run runs rounds until the server closes.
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

// round expires locks, and checks each tablet that this node leads for abandoned transactions.
func (r *resolver) round(ctx context.Context) {
	r.service.locks.Expire(lockLease)
	r.service.retainHistory("", 0) // expires the snapshots of silent gateways
	now := r.service.now()
	r.forgetRemoved(now)
	r.mu.Lock()
	for _, w := range r.renewed {
		delete(r.seen, w)
	}
	r.renewed = nil
	r.mu.Unlock()
	r.silences.expire()
	seen := map[pendingTxn]lastProgress{}
	var overdue []overdueTxn
	var ending errgroup.Group
	ending.SetLimit(releaseCalls)
	for _, id := range ledWithTransactions(r.service.node) {
		tablet, ok := r.service.node.Tablet(id)
		if !ok {
			continue
		}
		for _, t := range tablet.InDoubt() {
			if r.idle(seen, pendingTxn{id, t.Txn, storage.Prepared}, 0, now) >= r.service.cfg.resolveAfter {
				overdue = append(overdue, overdueTxn{id, t})
			}
		}
		for _, t := range tablet.Staged() {
			idle, alone := r.idle(seen, pendingTxn{id, t.Txn, storage.Staged}, t.Bytes, r.service.now()), r.service.cfg.stagedAlone
			if idle >= r.service.cfg.stagedIdle && !r.mayIdle(id, t) || idle >= alone && !r.coordinatorAlive(t.Txn, alone) {
				ending.Go(func() error { r.abortStaged(ctx, id, t.Txn); return nil })
			}
		}
	}
	r.recoverAll(ctx, overdue)
	_ = ending.Wait() // Failures are logged.
	r.seen = seen
}

// ledWithTransactions lists the tablets that a node leads and that may have unfinished transactions or commit records.
func ledWithTransactions(node Node) (ids []catalog.TabletID) {
	if real, ok := node.(realNode); ok {
		ids = real.node.Host().TabletsWithTransactions()
	} else {
		for _, status := range node.Tablets() {
			ids = append(ids, status.Tablet)
		}
	}
	return slices.DeleteFunc(ids, func(id catalog.TabletID) bool {
		leader, ok := node.Leader(id)
		return !ok || leader != node.ID()
	})
}

// smallStagedBytes is the size of the largest subtransaction that a split or merge never aborts.
const smallStagedBytes = 256 << 10

// mayIdle reports whether staged rows may stay idle for as long as their coordinator is alive. The rows of a
// subtransaction may, unless they are large and block a split or merge.
func (r *resolver) mayIdle(tablet catalog.TabletID, t storage.StagedTxn) bool {
	job, _ := r.service.node.Metadata().JobOf(tablet)
	_, reshapes := job.Reshape()
	return flightproto.ParentTransaction(t.Txn) != t.Txn && (!reshapes || t.Bytes <= smallStagedBytes)
}

// idle records a transaction's progress in seen, and returns the time since it last made any.
func (r *resolver) idle(seen map[pendingTxn]lastProgress, w pendingTxn, progress uint64, now time.Time) time.Duration {
	s, known := r.seen[w]
	if !known || s.progress != progress {
		s = lastProgress{since: now, progress: progress}
	}
	seen[w] = s
	return now.Sub(s.since)
}

// attempt tries once to resolve a transaction, and logs a failure. It reports whether the coordinator is alive and has
// yet to decide.
func (r *resolver) attempt(ctx context.Context, tablet catalog.TabletID, t storage.InDoubt) (lives bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	lives, err = r.resolve(ctx, tablet, t)
	if err != nil && r.service.ctx.Err() == nil {
		r.service.log.Warn("resolving a transaction failed, will retry", "txn", t.Txn, "tablet", tablet, "primary", t.Primary, "err", err)
	}
	return lives, err
}

// abortStaged aborts an abandoned transaction that has only staged rows. If the transaction has meanwhile been
// prepared, the decision stays with its primary.
func (r *resolver) abortStaged(ctx context.Context, tablet catalog.TabletID, txn string) {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	result, err := r.service.node.Propose(ctx, tablet, storage.Resolve{Txn: txn, Now: r.service.node.Clock().Now()})
	switch {
	case err != nil:
		r.service.log.Warn("aborting an abandoned transaction failed, will retry", "txn", txn, "tablet", tablet, "err", err)
	case result.Outcome == storage.Aborted:
		r.service.log.Info("aborted an abandoned transaction and dropped its staged rows", "txn", txn, "tablet", tablet)
	}
}

// resolve gets the outcome of a prepared transaction from its primary, and applies it to the tablet. The primary aborts
// a transaction that has no outcome, unless the coordinator is alive.
func (r *resolver) resolve(ctx context.Context, tablet catalog.TabletID, t storage.InDoubt) (lives bool, err error) {
	found, err, _ := r.asking.Do(fmt.Sprintf("%d/%s", tablet, t.Txn), func() (any, error) {
		outcome, timestamp, err := r.outcome(ctx, tablet, t)
		if err != nil {
			return false, err
		}
		if outcome == pb.TransactResponse_COMMITTED && timestamp != 0 {
			if timestamp, err = r.followCommit(ctx, tablet, t, timestamp); err != nil {
				return false, err
			}
			if timestamp == 0 {
				outcome = pb.TransactResponse_ABORTED
			}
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
		if result.Outcome == storage.Aborted && !r.coordinatorAlive(t.Txn, r.service.cfg.resolveAfter) { // Nobody will repeat the commit.
			r.service.releaseLocks(tablet, lockmove.Committer(t.Txn))
		}
		r.service.unlock(tablet, t.Txn, result.Outcome)
		r.service.log.Info("resolved a transaction", "txn", t.Txn, "tablet", tablet, "outcome", result.Outcome)
		// Forgotten means that the transaction has ended on this tablet since it was listed as in doubt.
		if result.Err != nil && result.Outcome != storage.Aborted && result.Outcome != storage.Forgotten {
			return false, result.Err
		}
		return false, nil
	})
	return err == nil && found.(bool), err
}

// ask gets the outcome from the primary, here or on another node.
func (r *resolver) ask(ctx context.Context, t storage.InDoubt) (pb.TransactResponse_Outcome, uint64, error) {
	// The successors of a split or merged tablet have its outcomes.
	if now := r.service.node.Metadata().Follow(t.Primary); len(now) > 0 {
		t.Primary = now[0]
	}
	var response *pb.TransactResponse
	err := r.service.checkIntact(t.Primary) // send skips a local replica that is not open.
	if err == nil {
		response, err = r.service.send(ctx, &pb.TransactRequest{
			Step: pb.TransactRequest_RESOLVE, TransactionId: t.Txn, TabletId: uint64(t.Primary), Since: r.service.node.Clock().Now(),
		})
	}
	return response.GetOutcome(), response.GetCommitTimestamp(), err
}
