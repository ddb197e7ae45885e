package consensus

import (
	"context"
	"math"
	"time"
)

// defaultQuiesceAfter is for how long nobody must have written to a tablet before it rests.
const defaultQuiesceAfter = time.Minute

// retiredDivisor: a tablet of a retired table takes no writes, and rests after one part in so many of that time.
const retiredDivisor = 60

// parkDivisor: an idle replica is parked after one part in so many of that time.
const parkDivisor = 30

// idleReplicas finds the replicas that nobody writes to, and has them parked or rest; see rest.
// It also lets go of them when the host closes.
type idleReplicas struct {
	replicas *replicaSet
	after    time.Duration // Config.RestAfter
}

// run puts tablets to rest that nobody writes to, until ctx ends.
func (d idleReplicas) run(ctx context.Context) {
	ticker := time.NewTicker(min(max(d.after/4, time.Millisecond), defaultQuiesceAfter/retiredDivisor))
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		for _, r := range d.list(time.Now()) {
			if err := r.quiesceIfIdle(ctx); err != nil && ctx.Err() == nil {
				r.log.Debug("the replica does not rest", "error", err)
			}
		}
	}
}

// list returns the replicas that may be parked or rest by what is known without asking them.
func (d idleReplicas) list(now time.Time) (list []*replica) {
	for _, r := range d.replicas.all() {
		if r.quiescence.quiesced.Load() || !r.singleReplica.Load() {
			continue
		}
		after := r.quiesceAfter()
		if r.quiescence.parked.Load() == nil {
			after = min(after, d.after/parkDivisor)
		}
		if now.Sub(time.Unix(0, r.proposed.Load())) > after && r.unreplicated() && r.leads() && r.isOpen() && r.health() == nil {
			list = append(list, r)
		}
	}
	return list
}

// unparkAll lets the library close the parked replicas with the others. ctx is the host's, and has ended.
func (d idleReplicas) unparkAll(ctx context.Context) {
	for _, r := range d.replicas.all() {
		r.quiescence.lockCh <- struct{}{}
		r.unpark(ctx)
		r.quiescence.unlock()
	}
}

// closeQuiesced closes what the library does not run when it is closed.
func (d idleReplicas) closeQuiesced() {
	for _, r := range d.replicas.all() {
		r.quiescence.lockCh <- struct{}{} // held by requests that have failed since
		if r.quiescence.quiesced.Load() {
			_ = r.group.Close() // never fails
		}
		r.quiescence.unlock()
	}
}

// quiesceAfter is for how long the replica must have been idle before it rests.
func (r *replica) quiesceAfter() time.Duration {
	if r.quiescence.truncationPending.Load() {
		return math.MaxInt64
	}
	if r.sm.tablet.Retired() {
		return r.host.cfg.RestAfter / retiredDivisor
	}
	return r.host.cfg.RestAfter
}

// quiesceIfIdle parks an idle replica, or has it rest. A read finds out first whether all that
// decides what readers see has been applied or is void; the rest does no harm later.
func (r *replica) quiesceIfIdle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, minTimeout)
	defer cancel()
	if err := r.reads.awaitReadable(ctx, r.host.clock.Now()); err != nil {
		return err
	}
	return r.maybeQuiesce(ctx, r.host.cfg.RestAfter/parkDivisor, r.quiesceAfter())
}
