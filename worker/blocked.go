package worker

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/internal/base/parallel"
	"skein/sqlstate"
	"skein/storage"
)

// A prepared transaction blocks the reads of its tablet, the writes of its keys, and the changes of its table. This file
// decides how long those wait.
//
//   - While the coordinator is alive, they wait without a limit, because a large commit can take long.
//   - If the primary does not answer, they fail after Config.ReadDoubtWait with an error that names it. The error has no
//     reason, so the gateway does not retry: every other replica would wait for the same primary again.
//   - If this replica is cut off or cannot apply the outcome, they fail after the same time, and the gateway tries another replica.

// outcomePoll bounds one wait for a change of the tablet.
const outcomePoll = 50 * time.Millisecond

// askAfter is how long a request waits before it asks the primary. Most transactions are decided within milliseconds.
func (c *writeConfig) askAfter() time.Duration { return min(c.resolveAfter, c.readDoubtWait/4) }

// silenceLimit is how long a primary may leave its questions unanswered before the requests that wait for it fail.
func (c *writeConfig) silenceLimit() time.Duration { return c.readDoubtWait - c.askAfter() }

// attempted is the result of one attempt on each transaction that blocks a request.
type attempted struct {
	lives bool  // a coordinator is alive and has yet to decide
	err   error // of one attempt that has failed
}

// awaitOutcomes waits for the transactions that block a request. It calls retry after each change, and returns the first
// result that is no InDoubtError.
func (r *resolver) awaitOutcomes(ctx context.Context, doubt *storage.InDoubtError, retry func() error) error {
	cfg, started := &r.service.cfg, time.Now()
	r.resolveInherited(ctx, doubt.Tablet)
	lastAlive, nextAttempt := started, started.Add(cfg.askAfter())
	if r.unreachablePrimary(doubt, cfg.silenceLimit()) != nil {
		nextAttempt = started // The request will fail early, so it first finds out whether the primary is back.
	}
	var running <-chan attempted
	var last attempted
	asked := false
	for r.awaitEnd(ctx, doubt.Tablet, doubt.Txns[0].Txn) {
		if err := retry(); !errors.As(err, &doubt) {
			return err
		}
		select {
		case last = <-running:
			running, nextAttempt = nil, time.Now().Add(cfg.askAfter()/10)
		default:
		}
		if errors.Is(last.err, errPrimaryDamaged) {
			return last.err // No wait can help.
		}
		if last.lives || r.anyCoordinatorAlive(doubt) {
			lastAlive, last.lives = time.Now(), false
		}
		outOfTime := time.Since(lastAlive) >= cfg.readDoubtWait
		hopeless := time.Since(started) >= cfg.readDoubtWait/4 && r.unreachablePrimary(doubt, cfg.silenceLimit()) != nil
		if asked && (outOfTime || hopeless) {
			return r.giveUp(ctx, doubt, last.err, retry)
		}
		if running == nil && !time.Now().Before(nextAttempt) {
			running, asked = r.attemptAll(doubt), true
		}
	}
	return context.Cause(ctx)
}

func (r *resolver) anyCoordinatorAlive(doubt *storage.InDoubtError) bool {
	return slices.ContainsFunc(doubt.Txns, func(t storage.InDoubt) bool { return r.coordinatorAlive(t.Txn, r.service.cfg.askAfter()) })
}

// attemptAll tries to resolve some transactions in the background, because a hung primary would keep the request beyond its limit.
func (r *resolver) attemptAll(doubt *storage.InDoubtError) <-chan attempted {
	done := make(chan attempted, 1)
	r.service.tasks.Go(func() {
		each := make([]attempted, len(doubt.Txns))
		_ = parallel.Each(len(each), releaseCalls, func(i int) error {
			each[i].lives, each[i].err = r.attempt(r.service.ctx, doubt.Tablet, doubt.Txns[i])
			return nil
		})
		var all attempted
		for _, one := range each {
			all.lives = all.lives || one.lives
			if one.err != nil && !errors.Is(all.err, errPrimaryDamaged) {
				all.err = one.err
			}
		}
		done <- all
	})
	return done
}

// awaitEnd waits until a transaction is no longer in doubt on a tablet, but only briefly. It returns false if ctx has ended.
func (r *resolver) awaitEnd(ctx context.Context, id catalog.TabletID, txn string) bool {
	timer := time.NewTimer(outcomePoll)
	defer timer.Stop()
	tablet, _ := r.service.node.Tablet(id)
	for {
		var changed <-chan struct{}
		if stored, ok := tablet.(realTablet); ok {
			if changed = stored.Changed(); !stored.Prepared(txn) {
				return ctx.Err() == nil
			}
		}
		select {
		case <-changed:
		case <-timer.C:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// giveUp ends a request that has waited long enough. failure is that of the last attempt, or nil.
//
// A worker that is cut off reaches no primary either, while the other replicas have the outcome. The primary is therefore blamed
// only if the transaction is still in doubt after this replica has caught up with its quorum.
func (r *resolver) giveUp(ctx context.Context, doubt *storage.InDoubtError, failure error, retry func() error) error {
	catchingUp, cancel := context.WithTimeout(ctx, r.service.cfg.readDoubtWait/5)
	defer cancel()
	current := r.catchUp(catchingUp, []catalog.TabletID{doubt.Tablet}) == nil
	if err := retry(); !errors.As(err, &doubt) {
		return err
	}
	if err := r.unreachablePrimary(doubt, r.service.cfg.silenceLimit()/2); err != nil && current {
		return err
	}
	detail := fmt.Sprintf("%d transactions are prepared and their coordinators have not answered within %v.", len(doubt.Txns), r.service.cfg.readDoubtWait)
	if failure != nil {
		detail += fmt.Sprintf(" The last attempt to resolve one failed: %v.", failure)
	}
	return flightproto.WithReason(flightproto.Unavailable,
		sqlstate.New(sqlstate.ConnectionFailure, "tablet %d waits for the outcome of transaction %s", doubt.Tablet, doubt.Txns[0].Txn).
			WithDetail("%s", detail).
			WithHint("Check that a majority of the workers is running."))
}

// awaitPrepared waits until the transactions that a tablet has prepared now have ended.
func (r *resolver) awaitPrepared(ctx context.Context, id catalog.TabletID) error {
	tablet, hosted := r.service.node.Tablet(id)
	if !hosted {
		return nil
	}
	return r.awaitThose(ctx, id, tablet.InDoubt())
}

// awaitAbandoned is awaitPrepared for the transactions whose primary has left a question unanswered.
func (r *resolver) awaitAbandoned(ctx context.Context, id catalog.TabletID) error {
	return r.awaitThose(ctx, id, r.unanswered(id))
}

// awaitThose waits until some prepared transactions of a tablet have ended.
func (r *resolver) awaitThose(ctx context.Context, id catalog.TabletID, txns []storage.InDoubt) error {
	if len(txns) == 0 {
		return nil
	}
	return r.awaitOutcomes(ctx, &storage.InDoubtError{Tablet: id, Txns: txns}, func() error {
		tablet, hosted := r.service.node.Tablet(id)
		if !hosted {
			return nil // The request's next step reports that.
		}
		left := slices.DeleteFunc(tablet.InDoubt(), func(t storage.InDoubt) bool { return !slices.Contains(txns, t) })
		if len(left) == 0 {
			return nil
		}
		return &storage.InDoubtError{Tablet: id, Txns: left}
	})
}
