package consensus

import (
	"context"
	"math"
	"time"
)

// defaultQuiesceAfter is the default of Config.RestAfter.
const defaultQuiesceAfter = time.Minute

// retiredDivisor divides Config.RestAfter for the tablets of a retired table, which accept no writes.
const retiredDivisor = 60

// parkDivisor divides Config.RestAfter to give the idle time after which a replica is parked.
const parkDivisor = 30

// idleReplicas parks and quiesces the replicas that receive no writes (see quiescence). It also helps to close those
// replicas when the host closes, because dragonboat does not list them.
type idleReplicas struct {
	replicas *replicaSet
	after    time.Duration // Config.RestAfter
}

// run parks and quiesces idle replicas until ctx ends.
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
				r.log.Debug("quiescing the replica failed", "error", err)
			}
		}
	}
}

// list returns the candidates for parking or quiescence. It takes no replica's lock, so maybeQuiesce checks again.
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

// unparkAll returns the parked replicas to dragonboat, so that it closes them. ctx is the host's, and has ended.
func (d idleReplicas) unparkAll(ctx context.Context) {
	for _, r := range d.replicas.all() {
		r.quiescence.lockCh <- struct{}{}
		r.unpark(ctx)
		r.quiescence.unlock()
	}
}

// closeQuiesced closes the quiesced replicas, after dragonboat has closed the others.
func (d idleReplicas) closeQuiesced() {
	for _, r := range d.replicas.all() {
		r.quiescence.lockCh <- struct{}{} // Any request that holds the lock is about to fail.
		if r.quiescence.quiesced.Load() {
			_ = r.group.Close() // never fails
		}
		r.quiescence.unlock()
	}
}

// quiesceAfter is how long the replica must have been idle before it quiesces.
func (r *replica) quiesceAfter() time.Duration {
	if r.quiescence.truncationPending.Load() {
		return math.MaxInt64
	}
	if r.sm.tablet.Retired() {
		return r.host.cfg.RestAfter / retiredDivisor
	}
	return r.host.cfg.RestAfter
}

// quiesceIfIdle parks or quiesces an idle replica. It first prepares a read, which replays the log and resolves every
// ambiguous write. Later reads then need nothing from dragonboat. Any entry that remains cannot change what they see.
func (r *replica) quiesceIfIdle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, minTimeout)
	defer cancel()
	if err := r.reads.awaitReadable(ctx, r.host.clock.Now()); err != nil {
		return err
	}
	return r.maybeQuiesce(ctx, r.host.cfg.RestAfter/parkDivisor, r.quiesceAfter())
}
