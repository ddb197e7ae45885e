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
)

// quiescence takes an idle replica out of dragonboat, and puts it back for the next request. dragonboat visits every
// running replica several times a second, so thousands of idle tablets would occupy a core.
//
// There are two stages. A parked replica is only taken off dragonboat's list, which saves the CPU time and is undone
// without an election. A quiesced replica is stopped, which also frees its memory, but a restart needs an election. In
// both stages the state machine stays open and serves reads, and the replica counts as the leader.
//
// The invariants are:
//
//   - Only a single replica quiesces. No other member can append to its log, time out on it or replace it as the
//     leader.
//   - dragonboat runs the replica from acquire to release. A request that calls dragonboat outside that pair may fail
//     with ErrShardNotFound.
//   - The log of a quiesced replica holds no commit with an ambiguous outcome (see replica.quiesceIfIdle). Such a
//     commit could be applied after the restart, below a read that was served meanwhile.
type quiescence struct {
	lockCh   chan struct{} // a mutex for the fields below, whose wait a context can end
	inFlight int           // requests between acquire and release
	lastUsed time.Time     // when the last request ended
	quiesced atomic.Bool   // written under the lock
	stopped  bool          // the replica was stopped permanently
	run      *run
	// parked is not nil while the replica is parked. It is written under the lock.
	parked atomic.Pointer[nodehost.Parked]
	// truncationPending says that logTrimmer has postponed this log. The replica must not quiesce meanwhile, because
	// logTrimmer skips quiesced replicas.
	truncationPending atomic.Bool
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
func (r *quiescence) lock(ctx context.Context) error {
	select {
	case r.lockCh <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for a replica that starts or stops: %w", unavailable(ctx))
	}
}

func (r *quiescence) unlock() { <-r.lockCh }

// acquire unparks or unquiesces the replica, and keeps it running until release is called.
func (g *group) acquire(ctx context.Context) error {
	if err := g.quiescence.lock(ctx); err != nil {
		return err
	}
	defer g.quiescence.unlock()
	if g.quiescence.stopped {
		return dragonboat.ErrShardClosed
	}
	if g.quiescence.quiesced.Load() {
		if err := g.unquiesce(ctx); err != nil {
			return fmt.Errorf("restarting a quiesced replica: %w", err)
		}
	}
	g.unpark(ctx)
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

// unquiesce restarts a quiesced replica and starts its election. The caller holds the lock.
func (g *group) unquiesce(ctx context.Context) error {
	select {
	case <-g.quiescence.run.closed:
	case <-ctx.Done():
		return fmt.Errorf("waiting until it has stopped: %w", unavailable(ctx))
	}
	g.unquiescing.Store(true)
	if err := g.host.launch(ctx, g, nil, false, newRun(g.quiescence.run.IOnDiskStateMachine)); err != nil {
		g.unquiescing.Store(false)
		return err
	}
	g.quiescence.quiesced.Store(false)
	g.host.campaigner.started(g, []uint64{g.replica}, 0)
	g.log.Debug("the replica has unquiesced")
	return nil
}

// unpark returns a parked replica to dragonboat. The caller holds the lock.
func (g *group) unpark(ctx context.Context) {
	if parked := g.quiescence.parked.Load(); parked != nil {
		g.host.parking.Unpark(ctx, parked)
		g.quiescence.parked.Store(nil)
	}
}

// logReader reads the log of a replica that runs or is parked.
func (g *group) logReader() (dragonboat.ReadonlyLogReader, error) {
	if parked := g.quiescence.parked.Load(); parked != nil {
		return parked.Log, nil
	}
	return g.host.raft.GetLogReader(g.id)
}

// maybeQuiesce parks the replica if it has had no request for parkAfter, and quiesces it after quiesceAfter.
func (g *group) maybeQuiesce(ctx context.Context, parkAfter, quiesceAfter time.Duration) error {
	if err := g.quiescence.lock(ctx); err != nil {
		return err
	}
	defer g.quiescence.unlock()
	r := &g.quiescence
	if r.quiesced.Load() || r.stopped || r.inFlight > 0 || !g.singleReplica.Load() || !g.leads() || g.err() != nil {
		return nil
	}
	if idle := time.Since(r.lastUsed); idle < quiesceAfter {
		if idle < parkAfter || r.parked.Load() != nil {
			return nil
		}
		parked, err := g.host.parking.Park(g.id)
		r.parked.Store(parked)
		return err
	}
	g.unpark(ctx)
	r.run.keepOpen = true
	if err := g.host.raft.StopReplica(g.id, g.replica); err != nil {
		r.run.keepOpen = false
		return fmt.Errorf("quiescing a replica: %w", err)
	}
	r.quiesced.Store(true)
	g.log.Debug("the replica has quiesced")
	return nil
}

// stop stops the replica permanently. It may return before the state machine is closed.
func (g *group) stop(ctx context.Context) error {
	if err := g.quiescence.lock(ctx); err != nil {
		return err
	}
	defer g.quiescence.unlock()
	g.quiescence.stopped = true
	g.unpark(ctx)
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
