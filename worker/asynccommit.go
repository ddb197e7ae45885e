package worker

import (
	"context"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/base/growstack"
	"skein/internal/proto/lockmove"
	"skein/storage"
)

// maxAsyncCommits bounds the commits that a worker replicates in the background. Further ones make their callers wait.
const maxAsyncCommits = 1024

// asyncCommits tracks the Commit entries of secondaries that this worker has confirmed before it has replicated them.
// The primary's commit record makes them durable, so their clients may have been acknowledged.
//
// Invariant: a request that arrives after such a confirmation behaves as if the commit had been applied. Snapshot reads
// do so by themselves, because they wait for prepared transactions. Every request that looks at the latest rows, or that
// fails at a lock instead of waiting, calls resolver.awaitAcknowledged first. That also covers the commits which
// an earlier leader has left unfinished. The inline prepare of a load leaves that to its second attempt: see preparable.
type asyncCommits struct {
	mu      sync.Mutex
	pending []*asyncCommit
}

type asyncCommit struct {
	tablet catalog.TabletID
	txn    string
	done   chan struct{} // closed once its locks are released, or its proposal has failed
}

// begin registers a commit until end is called. It returns nil if there are too many.
func (a *asyncCommits) begin(tablet catalog.TabletID, txn string) (end func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.pending) >= maxAsyncCommits {
		return nil
	}
	c := &asyncCommit{tablet, txn, make(chan struct{})}
	a.pending = append(a.pending, c)
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.pending = slices.DeleteFunc(a.pending, func(other *asyncCommit) bool { return other == c })
		close(c.done)
	}
}

// await waits for the commits on some tablets that began before the call.
func (a *asyncCommits) await(ctx context.Context, tablets ...catalog.TabletID) error {
	return a.awaitMatching(ctx, func(c *asyncCommit) bool { return slices.Contains(tablets, c.tablet) })
}

// settleTimeout is far more than a commit takes, unless its tablet has no quorum.
const settleTimeout = 250 * time.Millisecond

// settle is await for all tablets, for a caller that goes on anyway after settleTimeout.
func (a *asyncCommits) settle(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	_ = a.awaitMatching(ctx, func(*asyncCommit) bool { return true })
}

func (a *asyncCommits) awaitMatching(ctx context.Context, matches func(*asyncCommit) bool) error {
	for _, c := range a.matching(matches) {
		select {
		case <-c.done:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func (a *asyncCommits) matching(matches func(*asyncCommit) bool) (list []*asyncCommit) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.pending {
		if matches(c) {
			list = append(list, c)
		}
	}
	return list
}

// tabletsOf returns the tablets on which a transaction is committing.
func (a *asyncCommits) tabletsOf(txn string) (tablets []catalog.TabletID) {
	for _, c := range a.matching(func(c *asyncCommit) bool { return lockmove.Committer(c.txn) == txn }) {
		tablets = append(tablets, c.tablet)
	}
	return tablets
}

// commitAsync proposes the Commit of a secondary in the background, and reports whether it does. Only the leader does so,
// because later requests go there.
func (s *writeService) commitAsync(tablet catalog.TabletID, commit storage.Commit) bool {
	if leader, _ := s.node.Leader(tablet); leader != s.node.ID() || len(commit.Participants) > 0 {
		return false
	}
	end := s.committing.begin(tablet, commit.Txn)
	if end == nil {
		return false
	}
	s.tasks.Go(func() {
		growstack.Now()
		defer end()
		ctx, cancel := context.WithTimeout(s.ctx, resolveTimeout)
		defer cancel()
		result, err := s.node.Propose(ctx, tablet, commit)
		if err == nil && result.Err != nil {
			err = result.Err
		}
		if s.unlock(tablet, commit.Txn, result.Outcome); err != nil && result.Outcome != storage.Forgotten {
			s.resolver.inquired.Delete(tablet) // The next request asks the primary.
			s.log.Warn("a commit did not reach a participant, which will ask the primary", "txn", commit.Txn, "tablet", tablet, "err", err)
		}
	})
	return true
}
