package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/consensus/internal/generation"
	"skein/consensus/internal/transport"
)

// Reasons why a data directory may not take part in its cluster. The wrapping error says what to do.
var (
	// ErrRolledBack says that the directory was restored to an earlier state, and lacks votes and log entries that the
	// node has acknowledged.
	ErrRolledBack = generation.ErrRolledBack
	// ErrCopy says that the same node runs, or has run since, from another directory at another address.
	ErrCopy = generation.ErrCopy
	// ErrOverwritten says that the cluster has lost log entries which this directory has as committed.
	ErrOverwritten = generation.ErrOverwritten
)

const (
	// greetTimeout bounds a round of hellos, and so the time by which an unreachable peer delays a start.
	greetTimeout = time.Second
	// copyPause is the time between a waiting copy's checks for its original.
	copyPause = 2 * time.Second
)

// identifyFunc is Transport.Identify, or the simulation's model of it.
type identifyFunc func(ctx context.Context, address string, tell generation.Greeting) (generation.Report, error)

// volumeGuard keeps a copied or rolled-back data directory out of the cluster. Such a directory could vote twice in a
// term, or help to elect a leader that lacks committed entries. The guard implements transport.GenerationChecker, and
// package generation explains the detection.
//
// There are three checks: checkAtStart before any replica starts, Check on each outgoing connection, and
// Host.detectLostEntries on incoming messages. When one fails in a running node, the guard halts all Raft traffic
// first. It then stores a fence in the directory, so that the node does not vote after a restart while the peers that
// could detect it are down.
//
// Detection needs a reachable peer that has seen the later generation. Without one, a rolled-back directory looks
// current.
type volumeGuard struct {
	*generation.Tracker
	node    catalog.NodeID
	address string // this node's Raft address
	log     *slog.Logger
	// stop is called with the reason why the running node must stop, possibly several times.
	stop func(reason error)
	halt func() // ends the node's Raft traffic; the host sets it
	// confirmed says that the process has reached a quorum, so that it may advance the generation.
	confirmed   atomic.Bool
	failed      atomic.Bool // see fail
	loggedStale sync.Map    // the ids of the stale peers that were already logged
}

// Confirmed implements transport.GenerationChecker.
func (v *volumeGuard) Confirmed() bool { return v.confirmed.Load() }

// Greeted implements transport.GenerationChecker.
func (v *volumeGuard) Greeted(told generation.Greeting) {
	if v.logWriteError(v.Learn(told.Vector)); told.Leaving {
		v.advance()
	}
}

// advance stores the peers' generations, and advances this node's if the process has reached a quorum.
func (v *volumeGuard) advance() {
	if v.confirmed.Load() {
		v.logWriteError(v.Advance(time.Now()))
	} else {
		v.logWriteError(v.Flush())
	}
}

// logWriteError logs a failed write at debug level. The next round retries, and a full disk is reported elsewhere.
func (v *volumeGuard) logWriteError(err error) {
	if err != nil {
		v.log.Debug("storing the generations", "error", err)
	}
}

// Check implements transport.GenerationChecker.
func (v *volumeGuard) Check(sent generation.Vector, peer generation.Report) error {
	err := v.Verify(v.address, sent, peer)
	switch {
	case err == nil:
		v.logWriteError(v.Learn(peer.Vector))
	case errors.Is(err, generation.ErrStalePeer):
		if _, logged := v.loggedStale.LoadOrStore(peer.Node, true); !logged {
			v.log.Error("refusing a worker whose data directory contradicts the cluster", "peer", uint64(peer.Node), "error", err)
		}
	default:
		v.fail(err)
	}
	return err
}

// fail stops the node, and fences its directory for later starts.
func (v *volumeGuard) fail(reason error) {
	v.failed.Store(true)
	v.halt()
	v.fence(reason)
	v.stop(withRemedy(reason))
}

func (v *volumeGuard) fence(reason error) {
	if err := v.Fence(reason); err != nil {
		v.log.Error("the data directory could not be marked as unusable", "error", err)
	}
}

// withRemedy appends the operator's options to an error of package generation.
func withRemedy(reason error) error {
	switch {
	case errors.Is(reason, ErrCopy):
		return fmt.Errorf("%w; to make the copy a cluster of its own, start all its workers with --fork NAME and their own addresses; "+
			"to move the worker instead, stop the original and move its current data directory", reason)
	case errors.Is(reason, ErrOverwritten):
		return fmt.Errorf("%w; this data directory is kept, because it may have writes that the cluster lacks; "+
			"save a copy of it to export them, and then replace the worker as one whose volume is lost", reason)
	}
	return fmt.Errorf("%w; it lacks votes and writes, so put the current directory back, or replace the worker as one whose volume is lost", reason)
}

// CheckDirectory returns an error that wraps ErrRolledBack or ErrOverwritten if an earlier start has fenced the data
// directory for that reason.
func CheckDirectory(dir string) error { return checkFence(generation.In(dir), false) }

// checkFence returns the stored reason why a directory must not run. moved says that the node's address differs from
// the one in its metadata. A copy that has not moved may run in place of its original, because the peers will detect it
// if it is stale.
func checkFence(file generation.File, moved bool) error {
	reason, err := generation.Fenced(file)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w", ErrForeignDirectory, err)
	case reason == nil, errors.Is(reason, ErrCopy) && !moved:
		return nil
	}
	return withRemedy(reason)
}

// checkAtStart queries the node's former address and its peers before any replica starts. It sends no generations, so a
// stale directory cannot affect the peers. first is the address that the directory was provisioned with.
func (v *volumeGuard) checkAtStart(ctx context.Context, identify identifyFunc, former, first string, peers []string) error {
	timeout := greetTimeout
	if former != v.address {
		timeout *= 2 // An address change is rare, and a busy original must not be missed.
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	addresses := slices.Compact(slices.Sorted(slices.Values(append([]string{former, v.address}, peers...))))
	verdicts, runs := make([]error, len(addresses)), make([]error, len(addresses))
	var all sync.WaitGroup
	for i, address := range addresses {
		all.Go(func() {
			peer, err := identify(ctx, address, generation.Greeting{})
			switch {
			case errors.Is(err, transport.ErrSilent) && address == former && former != v.address:
				runs[i] = fmt.Errorf("%w: node %d may still run at %s: %w", ErrCopy, v.node, address, err)
			case err != nil:
			case peer.Node == v.node:
				runs[i] = fmt.Errorf("%w: node %d still runs at %s", ErrCopy, v.node, address)
				// Fence the copy, because peers of release 0.4 would let it take over while its original restarts. But
				// a directory at its first address is the original, even if a copy has changed the stored address
				// through such peers.
				if v.address != first && v.address != former {
					verdicts[i] = runs[i]
				}
			default:
				verdicts[i] = v.Verify(v.address, nil, peer)
			}
		})
	}
	all.Wait()
	running := slices.IndexFunc(runs, func(err error) bool { return err != nil })
	for _, err := range verdicts {
		// While the original runs, a copy with the same address must not fence itself as rolled back.
		if errors.Is(err, ErrCopy) || running < 0 && err != nil && !errors.Is(err, generation.ErrStalePeer) {
			if v.fence(err); running < 0 {
				return withRemedy(err)
			}
		}
	}
	if running >= 0 {
		return withRemedy(runs[running])
	}
	return nil
}
