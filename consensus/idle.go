package consensus

import (
	"context"
	"slices"
	"time"

	"skein/consensus/internal/nodehost"
	"skein/consensus/internal/sleep"
	"skein/consensus/internal/syncutil"
)

// defaultQuiesceAfter is the default of Config.RestAfter.
const defaultQuiesceAfter = time.Minute

// retiredDivisor divides Config.RestAfter for the tablets of a retired table, which accept no writes.
const retiredDivisor = 60

// parkDivisor divides Config.RestAfter to give the idle time after which a replica is parked.
const parkDivisor = 30

// maxParked bounds the memory of parked replicas. Beyond it, those that were parked first quiesce early.
const maxParked = 1024

// idleReplicas parks and quiesces the replicas that have no requests (see quiescence). It also helps to close those
// replicas when the host closes, because dragonboat does not list them.
type idleReplicas struct {
	replicas *replicaSet
	after    time.Duration // Config.RestAfter
}

// run parks and quiesces idle replicas until ctx ends.
func (d idleReplicas) run(ctx context.Context) {
	interval := min(max(d.after/4, time.Millisecond), defaultQuiesceAfter/retiredDivisor)
	for pause := interval; syncutil.Sleep(ctx, pause); {
		running, parked := d.list(time.Now())
		if pause = interval; len(running) > 0 {
			pause /= 4
		}
		for _, r := range running {
			if err := d.park(ctx, r); err != nil && ctx.Err() == nil {
				r.log.Debug("parking the replica failed", "error", err)
			}
		}
		for _, r := range parked {
			if err := r.quiescence.quiesce(ctx); err != nil && ctx.Err() == nil {
				r.log.Debug("quiescing the replica failed", "error", err)
			}
		}
	}
}

// list returns the running leaders that may be due for parking, and the parked replicas that are due to quiesce. It takes
// no replica's lock, so quiescence.park checks again.
func (d idleReplicas) list(now time.Time) (running, parked []*replica) {
	var staying []*replica
	since := map[*replica]time.Time{}
	for _, r := range d.replicas.all() {
		switch {
		case r.quiescence.quiesced.Load():
		case r.quiescence.parked.Load() != nil:
			since[r] = r.sleeper.changedAt()
			if now.Sub(since[r]) > r.quiesceAfter() {
				parked = append(parked, r)
			} else {
				staying = append(staying, r)
			}
		case time.Duration(syncutil.SteadyNanosAt(now)-r.proposed.Load()) > d.after/parkDivisor && r.leads() && r.isOpen() && r.health() == nil:
			running = append(running, r)
		}
	}
	if excess := len(staying) - maxParked; excess > 0 {
		slices.SortFunc(staying, func(a, b *replica) int { return since[a].Compare(since[b]) })
		parked = append(parked, staying[:excess]...)
	}
	return running, parked
}

// unparkAll returns the parked replicas to dragonboat, so that it closes them. ctx is the host's, and has ended.
func (d idleReplicas) unparkAll(ctx context.Context) {
	for _, r := range d.replicas.all() {
		r.quiescence.lockCh <- struct{}{}
		r.quiescence.stopped = true // A late notice must not park it again.
		r.quiescence.unpark(ctx)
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

// parkAfter is how long the replica must have been idle before it is parked. A new tablet waits only briefly for its
// first write, because each running group slows down the start of the next.
func (r *replica) parkAfter() time.Duration {
	const unusedDivisor = 8
	if r.sm.tablet.Applied() == 0 {
		return r.host.cfg.RestAfter / parkDivisor / unusedDivisor
	}
	return r.host.cfg.RestAfter / parkDivisor
}

// quiesceAfter is how long the replica stays parked before it quiesces.
func (r *replica) quiesceAfter() time.Duration {
	if r.sm.tablet.Retired() {
		return r.host.cfg.RestAfter / retiredDivisor
	}
	return r.host.cfg.RestAfter
}

// park parks a leader if it is idle, and so its group.
func (d idleReplicas) park(ctx context.Context, r *replica) error {
	ctx, cancel := context.WithTimeout(ctx, minTimeout)
	defer cancel()
	if r.singleReplica.Load() {
		// Preparing a read replays the log and resolves every ambiguous write. Later reads then need nothing from
		// dragonboat. Any entry that remains cannot change what they see.
		if err := r.reads.awaitReadable(ctx, r.host.clock.Now()); err != nil {
			return err
		}
	}
	if !r.maySleep() {
		return nil
	}
	_, err := r.quiescence.park(ctx, r.parkAfter(), r.leadsIdleGroup)
	return err
}

// maySleep reports whether nothing outside Raft needs the replica's group awake. Locks and prepared transactions rely on
// an elected leader, and a membership change on all members.
func (r *replica) maySleep() bool {
	if r.singleReplica.Load() {
		return r.unreplicated()
	}
	if !r.host.sleepers.enabled() || r.health() != nil {
		return false
	}
	metadata := r.host.localMetadata()
	_, moves := metadata.Move(r.tabletID)
	_, repaired := metadata.Repair(r.tabletID)
	return !moves && !repaired && len(r.sm.tablet.InDoubt()) == 0 && !(r.leads() && r.host.replicas.holdsLocks(r.tabletID))
}

// leadsIdleGroup reports whether the replica leads the members that the metadata lists, and all that are up have its whole
// log. The others catch up when they return, so a dead node does not keep every group awake.
func (r *replica) leadsIdleGroup(now nodehost.Progress) bool {
	members, current := r.memberNodes(), 0
	for id, node := range members {
		matched, votes := now.Matched[id]
		up := id == r.replica || r.host.sleepers.peers.Up(node)
		if !votes || up && matched != now.Index {
			return false
		}
		if up {
			current++
		}
	}
	return now.Leader == r.replica && len(now.Matched) == len(members) && 2*current > len(members)
}

// follow parks a follower whose leader has gone to sleep. If the follower must stay awake, it wakes the leader
// again, because it would otherwise call an election.
func (d idleReplicas) follow(r *replica, n sleep.Notice) {
	ctx, cancel := context.WithTimeout(r.host.ctx, r.host.cfg.Heartbeat)
	defer cancel()
	parked, err := r.quiescence.park(ctx, r.parkAfter(), func(now nodehost.Progress) bool {
		return n.Position == sleep.Position{Term: now.Term, Index: now.Index, Leader: now.Leader} && r.maySleep()
	})
	switch {
	case parked:
	case r.sleeper.asleep():
		r.sleeper.observe(n)
	default:
		r.log.Debug("the replica does not follow its leader to sleep", "error", err)
		r.sleeper.tell(n.From, sleep.Wake, n.Position)
	}
}
