package consensus

import (
	"context"
	"math"
	"time"
)

// defaultRest is for how long nobody must have written to a tablet before it rests.
const defaultRest = time.Minute

// retiredShare: a tablet of a retired table takes no writes, and rests after one part in so many of that time.
const retiredShare = 60

// parkShare: an idle replica is parked after one part in so many of that time.
const parkShare = 30

// idleReplicas finds the replicas that nobody writes to, and has them parked or rest; see rest.
// It also lets go of them when the host closes.
type idleReplicas struct {
	replicas *replicaSet
	after    time.Duration // Config.RestAfter
}

// run puts tablets to rest that nobody writes to, until ctx ends.
func (d idleReplicas) run(ctx context.Context) {
	ticker := time.NewTicker(min(max(d.after/4, time.Millisecond), defaultRest/retiredShare))
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		for _, r := range d.list(time.Now()) {
			if err := r.settleDown(ctx); err != nil && ctx.Err() == nil {
				r.log.Debug("the replica does not rest", "error", err)
			}
		}
	}
}

// list returns the replicas that may be parked or rest by what is known without asking them.
func (d idleReplicas) list(now time.Time) (list []*replica) {
	for _, r := range d.replicas.all() {
		if r.rest.resting.Load() || !r.lone.Load() {
			continue
		}
		after := r.restAfter()
		if r.rest.parked.Load() == nil {
			after = min(after, d.after/parkShare)
		}
		if now.Sub(time.Unix(0, r.proposed.Load())) > after && r.sole() && r.leads() && r.isOpen() && r.health() == nil {
			list = append(list, r)
		}
	}
	return list
}

// unparkAll lets the library close the parked replicas with the others. ctx is the host's, and has ended.
func (d idleReplicas) unparkAll(ctx context.Context) {
	for _, r := range d.replicas.all() {
		r.rest.door <- struct{}{}
		r.unpark(ctx)
		r.rest.unlock()
	}
}

// closeResting closes what the library does not run when it is closed.
func (d idleReplicas) closeResting() {
	for _, r := range d.replicas.all() {
		r.rest.door <- struct{}{} // held by requests that have failed since
		if r.rest.resting.Load() {
			_ = r.group.Close() // never fails
		}
		r.rest.unlock()
	}
}

// restAfter is for how long the replica must have been idle before it rests.
func (r *replica) restAfter() time.Duration {
	if r.rest.untrimmed.Load() {
		return math.MaxInt64
	}
	if r.sm.tablet.Retired() {
		return r.host.cfg.RestAfter / retiredShare
	}
	return r.host.cfg.RestAfter
}

// settleDown parks an idle replica, or has it rest. A read finds out first whether all that
// decides what readers see has been applied or is void; the rest does no harm later.
func (r *replica) settleDown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, minTimeout)
	defer cancel()
	if err := r.reads.at(ctx, r.host.clock.Now()); err != nil {
		return err
	}
	return r.mayRest(ctx, r.host.cfg.RestAfter/parkShare, r.restAfter())
}
