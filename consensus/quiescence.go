package consensus

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"
	sm "github.com/lni/dragonboat/v4/statemachine"

	"skein/consensus/internal/nodehost"
	"skein/consensus/internal/sleep"
)

// quiescence takes an idle replica out of dragonboat, and puts it back for the next request. dragonboat visits every
// running replica several times a second, so thousands of idle tablets would occupy a core.
//
// There are two stages. A parked replica is only taken off dragonboat's list, which saves the CPU time and is undone
// without an election. A quiesced replica is stopped, which also frees its memory, but a restart needs an election. In
// both stages the replica is asleep: its state machine stays open, and its sleeper stands in for it. A single replica
// serves reads meanwhile. One of several needs a lease for that, whose proposal wakes it.
//
// The leader decides when a group is parked, and tells the followers. Each replica then quiesces by itself.
//
// The invariants are:
//
//   - A sleeping replica has applied its whole log.
//   - dragonboat runs the replica from acquire to release. A request that calls dragonboat outside that pair may fail
//     with ErrShardNotFound.
//   - The log of a sleeping single replica holds no commit with an ambiguous outcome (see idleReplicas.park). Such a
//     commit could be applied after the restart, below a read that was served meanwhile.
type quiescence struct {
	group    *group
	lockCh   chan struct{} // a mutex for the fields below, whose wait a context can end
	inFlight int           // requests between acquire and release
	lastUsed time.Time     // when the last request ended
	quiesced atomic.Bool   // written under the lock
	stopped  bool          // the replica was stopped permanently
	run      *run
	// parked is not nil while the replica is parked. It is written under the lock.
	parked atomic.Pointer[nodehost.Parked]
}

// run is one lifetime of a state machine in dragonboat: from when dragonboat opens it until dragonboat closes it. The
// underlying state machine outlives a run that ends in quiescence.
type run struct {
	sm.IOnDiskStateMachine
	keepOpen bool          // Close leaves the state machine open; set before the stop
	closed   chan struct{} // closed when dragonboat has called Close
	// dirSynced, if not nil, waits until the snapshot directory of a new replica is durable.
	dirSynced func() error
}

func newRun(machine sm.IOnDiskStateMachine) *run {
	return &run{IOnDiskStateMachine: machine, closed: make(chan struct{})}
}

// Open implements part of statemachine.IOnDiskStateMachine. dragonboat records no snapshot before Open returns, so the
// snapshot directory is durable by then. An error ends the process, like any failed sync of the log.
func (s *run) Open(stopc <-chan struct{}) (uint64, error) {
	if s.dirSynced != nil {
		if err := s.dirSynced(); err != nil {
			return 0, fmt.Errorf("syncing the snapshot directory: %w", err)
		}
	}
	return s.IOnDiskStateMachine.Open(stopc)
}

// Close implements part of statemachine.IOnDiskStateMachine.
func (s *run) Close() (err error) {
	defer close(s.closed)
	if !s.keepOpen {
		err = s.IOnDiskStateMachine.Close()
	}
	return err
}

// lock acquires the lock, unless ctx ends first.
func (q *quiescence) lock(ctx context.Context) error {
	select {
	case q.lockCh <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for a replica that starts or stops: %w", unavailable(ctx))
	}
}

func (q *quiescence) unlock() { <-q.lockCh }

// asleep reports whether the replica is parked or quiesced. Without the lock, the answer is only a hint.
func (q *quiescence) asleep() bool { return q.quiesced.Load() || q.parked.Load() != nil }

// acquire wakes the replica, and keeps it running until release is called.
func (g *group) acquire(ctx context.Context) error {
	if err := g.quiescence.lock(ctx); err != nil {
		return err
	}
	defer g.quiescence.unlock()
	if g.quiescence.stopped {
		return dragonboat.ErrShardClosed
	}
	if g.quiescence.asleep() {
		if err := g.quiescence.wakeGroup(ctx); err != nil {
			return err
		}
	}
	g.quiescence.inFlight++
	return nil
}

// release ends a successful acquire.
func (g *group) release() {
	g.quiescence.lockCh <- struct{}{} // The lock is never held for longer than a start takes.
	defer g.quiescence.unlock()
	g.quiescence.inFlight--
	g.quiescence.lastUsed = time.Now()
}

// unpark returns a parked replica to dragonboat. The caller holds the lock.
func (q *quiescence) unpark(ctx context.Context) {
	g := q.group
	if parked := q.parked.Load(); parked != nil {
		g.host.parking.Unpark(ctx, parked)
		q.parked.Store(nil)
	}
}

// park parks a running replica that has been unused for idle, if may accepts its state. A leader then tells its
// followers. park reports whether it has parked the replica.
func (q *quiescence) park(ctx context.Context, idle time.Duration, may func(nodehost.Progress) bool) (bool, error) {
	g := q.group
	if err := q.lock(ctx); err != nil {
		return false, err
	}
	defer q.unlock()
	if q.asleep() || q.stopped || q.inFlight > 0 || g.err() != nil {
		return false, nil
	}
	now, err := g.host.parking.Progress(g.id)
	leads, quiet := now.Leader == g.replica, idle
	if !leads {
		quiet /= 2 // The leader's last message arrived later than it was sent.
	}
	at := sleep.Position{Term: now.Term, Index: now.Index, Leader: now.Leader}
	if err != nil || !now.Idle || leads && time.Since(q.lastUsed) < idle || !may(now) || !g.sleeper.begin(at, true, quiet) {
		return false, err
	}
	parked, err := g.host.parking.Park(g.id)
	if q.parked.Store(parked); parked == nil {
		g.sleeper.end(false)
	} else if leads {
		g.sleeper.tellAll(sleep.Sleep, at)
	}
	return parked != nil, err
}

// quiesce stops a replica in dragonboat, if it is parked.
func (q *quiescence) quiesce(ctx context.Context) error {
	g := q.group
	if err := q.lock(ctx); err != nil {
		return err
	}
	defer q.unlock()
	if q.parked.Load() == nil || g.err() != nil {
		return nil
	}
	q.quiesced.Store(true)
	q.run.keepOpen = true
	g.host.parking.Relist(q.parked.Load())
	if err := g.host.raft.StopReplica(g.id, g.replica); err != nil {
		q.run.keepOpen = false
		q.quiesced.Store(false)
		q.unpark(ctx)
		g.sleeper.end(false)
		return fmt.Errorf("quiescing a replica: %w", err)
	}
	q.parked.Store(nil)
	g.host.registry.Forget(g.id)
	g.log.Debug("the replica has quiesced")
	return nil
}

// stop stops the replica permanently. It may return before the state machine is closed.
func (g *group) stop(ctx context.Context) error {
	if err := g.quiescence.lock(ctx); err != nil {
		return err
	}
	defer g.quiescence.unlock()
	if g.quiescence.asleep() && !g.quiescence.stopped && g.leads() { // The others would go on presuming that it leads.
		g.sleeper.tellAll(sleep.Awake, sleep.Position{})
	}
	g.quiescence.stopped = true
	g.quiescence.unpark(ctx)
	if g.quiescence.quiesced.Load() {
		select {
		case <-g.quiescence.run.closed:
			return g.Close() // dragonboat no longer has the replica, and will not close it.
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if err := g.host.raft.StopReplica(g.id, g.replica); !errors.Is(err, dragonboat.ErrShardNotFound) {
		return err
	}
	return nil
}
