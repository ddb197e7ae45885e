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

// quiescence lets the library stop the replica of a group that has no work, and start it
// for the next request. The library looks at each replica that it runs several times
// a second, used or not: thousands of idle tablets would take a core.
//
// Only a tablet's sole replica rests. There is nobody who could write to its log,
// miss it or lead in its place. Its state machine stays open meanwhile: reads, which
// ask such a replica alone, go on, and it counts as the leader that it will be again.
//
// A stop and a start cost an election, so the replica is only parked at first. That saves
// the processor time but not the memory, and is undone at no cost.
//
// The invariant: the library runs the replica while a request is inside, and no commit
// of unknown fate is left in the log of one that rests.
type quiescence struct {
	lockCh   chan struct{} // has room for the one who uses what follows
	inFlight int           // requests under way
	lastUsed time.Time     // when the last one ended
	quiesced atomic.Bool   // written by who holds the door
	stopped  bool          // the replica was stopped for good
	run      *run
	// parked is not nil while the replica is parked. It is written by who holds the door.
	parked atomic.Pointer[nodehost.Parked]
	// truncationPending says that the log waits for its turn to be cut, which a resting replica would miss.
	truncationPending atomic.Bool
}

// run is a state machine from one start by the library to the stop after it.
type run struct {
	sm.IOnDiskStateMachine
	keepOpen bool          // the machine is needed again; set before the stop
	closed   chan struct{} // closed when the library has let go of the machine
	// dirSynced, if not nil, waits until the snapshot directory of a new replica is durable.
	dirSynced func() error
}

func newRun(machine sm.IOnDiskStateMachine) *run {
	return &run{IOnDiskStateMachine: machine, closed: make(chan struct{})}
}

// Open implements part of statemachine.IOnDiskStateMachine. The log records no snapshot before it
// has returned. An error ends the process, like any failed sync of the log.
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

// lock opens the door for one at a time.
func (r *quiescence) lock(ctx context.Context) error {
	select {
	case r.lockCh <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for a replica that starts or stops: %w", unavailable(ctx))
	}
}

func (r *quiescence) unlock() { <-r.lockCh }

// acquire has the library run the replica until leave is called.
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
			return fmt.Errorf("starting a replica that rested: %w", err)
		}
	}
	g.unpark(ctx)
	g.quiescence.inFlight++
	return nil
}

// release ends what enter began.
func (g *group) release() {
	g.quiescence.lockCh <- struct{}{} // nobody holds it for longer than a start takes
	defer g.quiescence.unlock()
	g.quiescence.inFlight--
	g.quiescence.lastUsed = time.Now()
}

// unquiesce starts a resting replica, which leads again after a moment. The caller holds
// the door.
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
	g.log.Debug("the replica works again")
	return nil
}

// unpark has the library run the replica if it is parked. The caller holds the door.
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

// maybeQuiesce lets the library stop the replica if no request was inside for restAfter. After
// parkAfter it parks the replica.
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
		return fmt.Errorf("putting a replica to rest: %w", err)
	}
	r.quiesced.Store(true)
	g.log.Debug("the replica rests")
	return nil
}

// stop stops the replica for good. It returns before the state machine is closed.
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
			return g.Close() // for the library, which has forgotten it
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if err := g.host.raft.StopReplica(g.id, g.replica); !errors.Is(err, dragonboat.ErrShardNotFound) {
		return err
	}
	return nil
}
