package nodehost

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/vfs/guarded"
)

// Starter shortens the start of a replica. It changes only when dragonboat does its work, never what it does. It is
// safe for concurrent use.
type Starter struct {
	deployment  uint64
	dirs        snapshotDirs
	replicas    *sync.Map // dragonboat's, by group
	step, apply []worker  // by group, modulo their number
}

// snapshotDirs is a method of dragonboat's internal type Env.
type snapshotDirs interface {
	GetSnapshotDir(deployment, group, replica uint64) string
}

// worker is a goroutine of dragonboat that serves a share of the groups. It receives one signal at a time from two
// channels of capacity 1. A send therefore returns only when the worker has received every earlier signal of that
// channel.
type worker struct {
	reload chan<- struct{} // makes it list its groups again
	work   chan<- struct{} // makes it serve the marked groups, or all if there are none

	mu     *sync.Mutex
	marked *map[uint64]struct{}

	listing chan struct{} // a mutex for listed
	listed  uint64        // the latest change of the list that the worker is known to see; see Parking
}

// NewStarter returns the Starter of an open host.
func NewStarter(host *dragonboat.NodeHost, deployment uint64) (*Starter, error) {
	s := &Starter{deployment: deployment}
	return s, catch(func() error {
		s.dirs = field(host, hostEnv).Interface().(snapshotDirs)
		s.replicas = field(host, hostGuarded, hostReplicas).Addr().Interface().(*sync.Map)
		engine := field(host, hostEngine).Interface()
		s.step, s.apply = workers(engine, stepReloads, stepWork), workers(engine, applyReloads, applyWork)
		return nil
	})
}

// workers returns the goroutines whose signal channels are in the named fields of owner.
func workers(owner any, reloads, works private) []worker {
	reload := field(owner, reloads, workSignals).Interface().([]chan struct{})
	work := field(owner, works, workSignals).Interface().([]chan struct{})
	list := make([]worker, len(work))
	for i := range list {
		marks := field(owner, works, workMarks).Index(i).Interface()
		list[i] = worker{
			reload: reload[i], work: work[i], listing: make(chan struct{}, 1),
			mu:     field(marks, marksLock).Addr().Interface().(*sync.Mutex),
			marked: field(marks, markedGroups).Addr().Interface().(*map[uint64]struct{}),
		}
	}
	return list
}

// MakeDir creates the snapshot directory of a new replica, and syncs its parents concurrently in the background.
// dragonboat would sync them one by one, after it has stored the replica's first record. The caller must call synced at
// least once, and the state machine must not open before synced has returned nil.
func (s *Starter) MakeDir(group, replica uint64) (synced func() error, err error) {
	dir := s.dirs.GetSnapshotDir(s.deployment, group, replica)
	parents := []string{filepath.Dir(dir)}
	if _, err := os.Stat(parents[0]); err != nil {
		parents = append(parents, filepath.Dir(parents[0]))
	}
	if err := guarded.Default.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("creating the snapshot directory: %w", err)
	}
	var syncs sync.WaitGroup
	errs := make([]error, len(parents))
	for i, parent := range parents {
		syncs.Go(func() { errs[i] = syncDir(parent) })
	}
	return func() error {
		syncs.Wait()
		return errors.Join(errs...)
	}, nil
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Prime returns when a newly started replica has applied its committed entries, so that it can campaign. It also
// returns when the replica stops.
//
// Without it, dragonboat's workers may miss a new replica, and do not step it after its state machine has opened. Each
// of those waits for a timer of 200 ms.
func (s *Starter) Prime(ctx context.Context, group uint64) error {
	replica, ok := s.replicas.Load(group)
	if !ok {
		return nil
	}
	var opened, stopped <-chan struct{}
	if err := catch(func() error {
		opened = field(replica, replicaOpened).Interface().(chan struct{})
		stopped = replica.(interface{ ShouldStop() <-chan struct{} }).ShouldStop()
		return nil
	}); err != nil {
		return err
	}
	step, apply := s.workersOf(group)
	apply.serve(ctx, group) // opens the state machine
	select {
	case <-opened:
	case <-stopped:
		return nil
	case <-ctx.Done():
		return nil
	}
	step.serve(ctx, group) // stores the first entries, and queues the committed ones
	apply.serve(ctx, group)
	return nil
}

func (s *Starter) workersOf(group uint64) (step, apply *worker) {
	return &s.step[group%uint64(len(s.step))], &s.apply[group%uint64(len(s.apply))]
}

// serve returns when the worker has served a group once, or when ctx ends.
func (w *worker) serve(ctx context.Context, group uint64) {
	signal(ctx, w.reload) // The worker has now received the signal of the replica's start.
	// The worker picks up a mark before the second call returns. Without a mark, it would serve all groups.
	w.mark(ctx, group)
	w.mark(ctx, group)
	signal(ctx, w.reload)
	signal(ctx, w.reload) // The worker has finished, and has returned for another signal.
}

// mark asks the worker to serve a group.
func (w *worker) mark(ctx context.Context, group uint64) {
	w.mu.Lock()
	(*w.marked)[group] = struct{}{}
	w.mu.Unlock()
	signal(ctx, w.work)
}

func signal(ctx context.Context, to chan<- struct{}) {
	select {
	case to <- struct{}{}:
	case <-ctx.Done():
	}
}
