package advisorylock

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/internal/metastore/advisory"
)

// store reaches the advisory.Table. Its methods fail only when their context has ended.
type store interface {
	open(context.Context, advisory.Open) (string, error)
	update(context.Context, advisory.Update) (advisory.Outcome, error)
	await(context.Context, advisory.Await) (advisory.Grants, error)
	list(context.Context, advisory.List) ([]*advisory.Claim, error)
}

const (
	// attemptTimeout lets a renewal try several workers before the lease is lost.
	attemptTimeout = advisory.AwaitTimeout + time.Second
	attemptPause   = 50 * time.Millisecond
)

// metaStore is the meta group's table.
type metaStore struct {
	cluster *cluster.Client
	turn    atomic.Uint32 // chooses the worker, and advances when that fails
}

func ask[A any](ctx context.Context, s *metaStore, request metastore.Request) (A, error) {
	for {
		var answer A
		turn := s.turn.Load()
		asking, cancel := context.WithTimeout(ctx, attemptTimeout)
		err := s.cluster.MetaAt(asking, s.cluster.InTurn(turn), request, &answer)
		if cancel(); err == nil || ctx.Err() != nil {
			return answer, err
		}
		s.turn.CompareAndSwap(turn, turn+1)
		retry.Sleep(ctx, attemptPause)
	}
}

func (s *metaStore) open(ctx context.Context, r advisory.Open) (string, error) {
	return ask[string](ctx, s, r)
}

func (s *metaStore) update(ctx context.Context, r advisory.Update) (advisory.Outcome, error) {
	return ask[advisory.Outcome](ctx, s, r)
}

func (s *metaStore) await(ctx context.Context, r advisory.Await) (advisory.Grants, error) {
	return ask[advisory.Grants](ctx, s, r)
}

func (s *metaStore) list(ctx context.Context, r advisory.List) ([]*advisory.Claim, error) {
	return ask[[]*advisory.Claim](ctx, s, r)
}

// memoryStore is the table of a cluster's only gateway. Its locks end with the process, as its sessions do.
type memoryStore struct {
	mu      sync.Mutex
	table   *advisory.Table
	granted chan struct{} // is closed and replaced when a wait ends
}

type noJournal struct{}

func (noJournal) Write(byte, uint64, any) {}
func (noJournal) Erase(byte, uint64)      {}

func newMemoryStore() *memoryStore {
	return &memoryStore{table: advisory.NewTable(noJournal{}), granted: make(chan struct{})}
}

func (s *memoryStore) open(_ context.Context, r advisory.Open) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.table.Open(&r)
	return s.table.LeaseOf(&r), nil
}

func (s *memoryStore) update(_ context.Context, r advisory.Update) (advisory.Outcome, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.table.Update(&r); s.table.TakeGranted() {
		close(s.granted)
		s.granted = make(chan struct{})
	}
	return s.table.Outcome(&r), nil
}

func (s *memoryStore) await(ctx context.Context, r advisory.Await) (advisory.Grants, error) {
	s.mu.Lock()
	grants, granted := s.table.Grants(r), s.granted
	s.mu.Unlock()
	if grants.Count == r.After {
		select {
		case <-granted:
		case <-ctx.Done():
		}
	}
	return grants, ctx.Err()
}

func (s *memoryStore) list(_ context.Context, r advisory.List) ([]*advisory.Claim, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.table.List(r), nil
}
