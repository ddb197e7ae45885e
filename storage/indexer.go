package storage

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/internal/base/cpusched"
	"skein/internal/base/threshold"
	"skein/internal/base/usage"
	"skein/storage/internal/command"
	"skein/storage/internal/hashrun"
	"skein/storage/internal/kv"
)

// indexer builds and merges the runs of a tablet's keys, and prechecks its staged segments. It works in short steps, which
// the store's goroutines and large writes take. Writes depend on it for their speed, so it does not wait for compaction.
type indexer struct {
	tablet *Tablet
	// mu serializes the steps, and guards work. It is acquired before Tablet.applyMu.
	mu   sync.Mutex
	work *indexWork // nil before the first step

	queued atomic.Bool
	failed atomic.Bool // the last step has failed
	// behind is set while many rows lack runs, as after an upgrade. Prechecks wait, because they would search each segment.
	behind atomic.Bool
}

// step reports whether there may be more to do. A failure is logged, because key checks and reads work without runs.
func (x *indexer) step() (more bool) {
	t := x.tablet
	x.mu.Lock()
	defer x.mu.Unlock()
	s := x.begin()
	if s == nil {
		return false
	}
	more, err := s.finish(s.run())
	if again := x.failed.Swap(err != nil); err != nil && !again && !errors.Is(err, kv.ErrClosed) {
		t.store.log.Warn("indexing the keys of a tablet failed, will retry", "tablet", uint64(t.id), "error", err)
	}
	return more && err == nil
}

// Precheck does the long part of the key check for what a transaction has staged, while other writes go on. A large
// write calls it after each segment, so that its commit is short. It changes no result.
func (t *Tablet) Precheck(ctx context.Context, txn string) {
	for ctx.Err() == nil && t.precheckStep(threshold.HashRunRows.Int(), txn) {
		usage.Yield(ctx)
	}
}

// precheckStep takes a step if some transactions need one.
func (t *Tablet) precheckStep(least int, txns ...string) (more bool) {
	if !t.awaitsPrecheck(least, txns...) {
		return false
	}
	defer t.indexer.wake()
	return t.indexer.step()
}

// awaitsPrecheck reports whether least rows of some transactions have no precheck yet, or many rows have been committed
// since their prechecks.
func (t *Tablet) awaitsPrecheck(least int, txns ...string) bool {
	t.applyMu.Lock()
	defer t.applyMu.Unlock()
	rows, begun, p := 0, false, &t.state.local.prechecks
	for _, id := range txns {
		if tx := t.state.replicated.txns[id]; tx != nil && !tx.prepared {
			for _, s := range tx.segments {
				if begun = begun || p.of(s.id) != nil; p.awaits(s) {
					rows += s.meta.Rows
				}
			}
		}
	}
	if rows >= least || !begun {
		return rows >= least
	}
	late := p.lateSegments(t.state.local.manifest)
	return len(oneStepOf(late)) < len(late)
}

// precheckFor finishes the prechecks that commands need. A replica may be behind, or have restarted, and would otherwise
// compare each segment of a load with each other.
func (t *Tablet) precheckFor(commands []command.Command) {
	txns := checkedBy(commands)
	for more := len(txns) > 0; more && !t.store.db.Closed(); {
		least := threshold.HashRunRows.Int()
		if t.indexer.behind.Load() { // Fewer rows are checked against each segment faster than all segments are indexed.
			least = searchedOverlaps * stepRows()
		}
		more = t.precheckStep(least, txns...)
	}
}

// checkedBy returns the transactions whose staged segments the commands may check.
func checkedBy(commands []command.Command) (txns []string) {
	for _, c := range commands {
		switch c := c.(type) {
		case command.Prepare:
			txns = append(txns, c.Txn)
		case command.Commit:
			if c.Segments > 0 {
				txns = append(txns, c.Txn)
			}
		case command.Absorb:
			for _, sub := range c.Subtransactions {
				txns = append(txns, sub.Txn)
			}
		}
	}
	return txns
}

// wake has one of the store's goroutines take steps until nothing is left.
func (x *indexer) wake() {
	if !x.queued.Swap(true) {
		x.tablet.store.indexers.push(x)
	}
}

// needsRepair reports whether a step has failed, or a read has met a damaged run.
func (x *indexer) needsRepair() bool {
	for _, set := range x.tablet.views.current().runs {
		if slices.ContainsFunc(set.Runs(), func(r *hashrun.Run) bool { return r.Damage() != nil }) {
			return true
		}
	}
	return x.failed.Load()
}

// indexerQueue has each waiting indexer once, in the order of their turns.
type indexerQueue struct {
	mu      sync.Mutex
	waiting []*indexer
	ready   chan struct{} // has a token for each goroutine that should look
}

func (q *indexerQueue) push(x *indexer) {
	q.mu.Lock()
	q.waiting = append(q.waiting, x)
	q.mu.Unlock()
	select {
	case q.ready <- struct{}{}:
	default:
	}
}

// pop returns nil if none waits.
func (q *indexerQueue) pop() (x *indexer) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) > 0 {
		x, q.waiting[0] = q.waiting[0], nil
		q.waiting = q.waiting[1:]
		x.queued.Store(false)
	}
	return x
}

// startIndexers starts the goroutines that serve the queue until the store closes.
func (s *Store) startIndexers() {
	const most = 4
	n, task := min(runtime.GOMAXPROCS(0)/4+1, most), s.opts.Scheduler.NewTask(cpusched.Priority{})
	s.indexers.ready = make(chan struct{}, n)
	for range n {
		s.done.Go(func() { s.runIndexers(task) })
	}
}

func (s *Store) runIndexers(task *cpusched.Task) {
	ticker := time.NewTicker(maintainEvery)
	defer ticker.Stop()
	for {
		select {
		case <-s.stop:
			return
		case <-ticker.C:
			for _, t := range s.openTablets() {
				if t.indexer.needsRepair() {
					t.indexer.wake()
				}
			}
		case <-s.indexers.ready:
			for x := s.indexers.pop(); x != nil && !kv.Stopped(s.stop); x = s.indexers.pop() {
				if x.step() {
					x.wake()
					task.Yield(s.stop)
				}
			}
		}
	}
}
