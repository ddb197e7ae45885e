package ddl

import (
	"context"
	"maps"
	"slices"
	"sync"

	"skein/catalog"
	"skein/gateway/internal/retry"
)

// lockStore changes write locks in the meta group. renew and unlock report whether they have succeeded.
type lockStore interface {
	renew(ctx context.Context, locked *catalog.Table) bool
	unlock(ctx context.Context, locked *catalog.Table) bool
}

// lockLeases renews and releases the write locks that a gateway holds.
type lockLeases struct {
	store lockStore

	mu       sync.Mutex // also guards the leases
	byHolder map[string]*lockLease
}

// lockLease has the locks of one transaction, or one lock outside a transaction. Its goroutines end with its last lock.
type lockLease struct {
	held map[*catalog.Table]bool
	// renewed is the lock whose renewal keeps the others.
	renewed *catalog.Table
	// unreleased are the locks whose release has failed. They do not expire while another is renewed.
	unreleased map[*catalog.Table]bool

	stop    context.CancelFunc
	running sync.WaitGroup
}

func newLockLeases(store lockStore) *lockLeases {
	return &lockLeases{store: store, byHolder: map[string]*lockLease{}}
}

// keep renews a new lock until release is called. ctx must outlast that call.
func (s *lockLeases) keep(ctx context.Context, locked *catalog.Table) (release func(committed bool)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.byHolder[locked.Lock.Holder]
	if l == nil {
		if l = s.start(ctx, locked); locked.Lock.Holder != "" {
			s.byHolder[locked.Lock.Holder] = l
		}
	}
	l.held[locked] = true
	return func(committed bool) { s.release(ctx, l, locked, committed) }
}

func (s *lockLeases) start(ctx context.Context, first *catalog.Table) *lockLease {
	ctx, stop := context.WithCancel(ctx)
	l := &lockLease{held: map[*catalog.Table]bool{}, renewed: first, unreleased: map[*catalog.Table]bool{}, stop: stop}
	repeat := func(step func(context.Context, *lockLease)) {
		for retry.Sleep(ctx, lockRenewal); ctx.Err() == nil; retry.Sleep(ctx, lockRenewal) {
			step(ctx, l)
		}
	}
	l.running.Go(func() { repeat(s.renewOne) })
	l.running.Go(func() { repeat(s.retryUnlocks) }) // A slow release must not delay a renewal.
	return l
}

func (s *lockLeases) release(ctx context.Context, l *lockLease, locked *catalog.Table, committed bool) {
	s.mu.Lock()
	delete(l.held, locked)
	last, keepsOthers := len(l.held) == 0, l.renewed == locked
	if last {
		delete(s.byHolder, locked.Lock.Holder)
	}
	s.mu.Unlock()
	if last {
		l.stop()
		l.running.Wait()
	} else if keepsOthers && !committed {
		s.renewOne(ctx, l)
	}
	if !committed && !s.store.unlock(ctx, locked) {
		s.mu.Lock()
		l.unreleased[locked] = true
		s.mu.Unlock()
	}
}

// renewOne renews the same lock as before. If that is released or lost, it tries an arbitrary one.
func (s *lockLeases) renewOne(ctx context.Context, l *lockLease) {
	s.mu.Lock()
	before, held := l.renewed, l.held[l.renewed]
	s.mu.Unlock()
	if held && s.store.renew(ctx, before) {
		return
	}
	others := slices.DeleteFunc(s.list(l.held), func(t *catalog.Table) bool { return t == before })
	if len(others) == 0 || !s.store.renew(ctx, others[0]) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if l.held[others[0]] {
		l.renewed = others[0]
	}
}

func (s *lockLeases) retryUnlocks(ctx context.Context, l *lockLease) {
	for _, locked := range s.list(l.unreleased) {
		if !s.store.unlock(ctx, locked) {
			return
		}
		s.mu.Lock()
		delete(l.unreleased, locked)
		s.mu.Unlock()
	}
}

func (s *lockLeases) list(locks map[*catalog.Table]bool) []*catalog.Table {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(locks))
}
