package consensus

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
	"skein/storage"
)

const (
	// defaultPromiseAfter limits a tablet to four revocations per second.
	defaultPromiseAfter = 250 * time.Millisecond
	// renewBelow is the rest of a lease below which a follower's renewal extends it. It is more than half of a lease, so
	// the leases of tablets that are read together come to end together.
	renewBelow = leaseDuration * 7 / 10
	// promiseBackoff is how long a tablet makes no promises after a holder has failed to answer a revocation.
	promiseBackoff = 10 * time.Second
	// transferRevocation is how long a leadership transfer waits for a revocation.
	transferRevocation = transferTimeout / 5
)

// PromiseHolder is a process whose follower replicas read under promises.
type PromiseHolder struct {
	Node    catalog.NodeID
	Process uint64 // a random id
}

// RevokeFunc makes a holder stop reading a tablet under all promises so far. It returns an upper bound of the timestamps
// of those reads. It fails if the node now runs another process, which does not know them.
type RevokeFunc func(context.Context, PromiseHolder, catalog.TabletID) (served uint64, _ error)

// promises are the parts of its read lease that a leader has passed on to followers. readTracker.mu guards them.
//
// A promise says that no write beyond a log index commits at or below an end, which lies within the lease. The lease
// already keeps all other sessions above that end, among them later leaders and this node after a restart. beginWrite does
// the same for this session. A promise thus needs no log entry of its own, and its safety depends on no clock or message.
//
// Revocation only saves time: it lowers the end to the highest timestamp that the holder has used.
type promises struct {
	ends       map[PromiseHolder]uint64
	notBefore  time.Time     // of the next promise
	revocation chan struct{} // closed when the revocation in flight ends; nil if there is none
}

// end returns the timestamp that writes must exceed.
func (p *promises) end() (end uint64) {
	for _, e := range p.ends {
		end = max(end, e)
	}
	return end
}

// suspend rules out new promises for a time.
func (p *promises) suspend(d time.Duration) {
	if until := time.Now().Add(d); until.After(p.notBefore) {
		p.notBefore = until
	}
}

// RevokeWith registers how the host reaches the holders of its promises. Until then it makes none.
func (h *Host) RevokeWith(revoke RevokeFunc) { h.revoke.Store(&revoke) }

// Promise lets a holder read a quiet tablet up to end, on any replica that has applied index, until a revocation. It
// returns zeros if the tablet is being written, or if the local replica has no lease beyond its clock.
func (h *Host) Promise(id catalog.TabletID, to PromiseHolder) (index, end uint64) {
	r, err := h.running(id)
	if err != nil {
		return 0, 0
	}
	return r.reads.promise(to)
}

// ExtendLease extends the read lease of a quiet tablet, so that the next Promise reaches further.
func (h *Host) ExtendLease(ctx context.Context, id catalog.TabletID) error {
	r, err := h.running(id)
	if err != nil {
		return err
	}
	r.reads.mu.Lock()
	_, until := r.sm.tablet.Promised(r.reads.session)
	due := r.reads.mayPromise() && until < hlc.Add(hlc.Physical(h.clock), renewBelow)
	r.reads.mu.Unlock()
	if !due {
		return nil
	}
	return r.reads.renew(ctx, h.clock.Now())
}

// mayPromise reports whether the replica leads a quiet tablet. The caller holds r.mu.
func (r *readTracker) mayPromise() bool {
	g, now := r.group, time.Now()
	enabled := g.host.revoke.Load() != nil
	writing := len(r.pending) > 0 || r.promises.revocation != nil
	quiet := now.After(r.promises.notBefore) && now.After(r.shortUntil)
	return enabled && !writing && quiet && g.leads() && !g.singleReplica.Load()
}

func (r *readTracker) promise(to PromiseHolder) (index, end uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, end = r.tablet.Promised(r.session); !r.mayPromise() || end <= r.clock.Now() {
		return 0, 0
	}
	if r.expirePromises(); r.promises.ends == nil {
		r.promises.ends = map[PromiseHolder]uint64{}
	}
	r.promises.ends[to] = max(r.promises.ends[to], end)
	return r.tablet.Applied(), end // The index is read after the lease, so it includes all entries before that.
}

// expirePromises turns the promises that the clock has passed into served reads. The caller holds r.mu.
func (r *readTracker) expirePromises() {
	for holder, end := range r.promises.ends {
		if end <= r.clock.Now() {
			r.served = max(r.served, end)
			delete(r.promises.ends, holder)
		}
	}
}

// revokeFor revokes the promises that would push a command's timestamp ahead of the clocks.
func (r *readTracker) revokeFor(ctx context.Context, c storage.Command) error {
	if r.group.singleReplica.Load() || !r.dated(c) {
		return nil
	}
	return r.revoke(ctx)
}

// dated reports whether the bounds of beginWrite decide a command's timestamp.
func (r *readTracker) dated(c storage.Command) bool {
	switch c := c.(type) {
	case storage.Commit:
		return !r.tablet.Prepared(c.Txn)
	case storage.Truncate, storage.Prepare, storage.InlinePrepare, storage.Seal:
		return true
	}
	return false
}

// revoke returns when no promise is left. Concurrent callers share one revocation, which outlives their contexts.
func (r *readTracker) revoke(ctx context.Context) error {
	host, p := r.group.host, &r.promises
	r.mu.Lock()
	p.suspend(host.cfg.PromiseAfter)
	if r.expirePromises(); p.revocation == nil && len(p.ends) > 0 {
		p.revocation = make(chan struct{})
		ends := maps.Clone(p.ends)
		host.background(func(ctx context.Context) { r.revokeAll(ctx, ends) })
	}
	done := p.revocation
	r.mu.Unlock()
	if done == nil {
		return nil
	}
	select {
	case <-done:
		return nil
	case <-host.ctx.Done():
		return fmt.Errorf("%w: the host is closing", ErrNotReady)
	case <-ctx.Done():
		return fmt.Errorf("waiting for followers to give up their promises: %w", unavailable(ctx))
	}
}

func (r *readTracker) revokeAll(ctx context.Context, ends map[PromiseHolder]uint64) {
	var calls sync.WaitGroup
	for holder, end := range ends {
		calls.Go(func() { r.revokeOne(ctx, holder, end) })
	}
	calls.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.promises.suspend(r.group.host.cfg.PromiseAfter) // The waiting writes are not pending yet.
	close(r.promises.revocation)
	r.promises.revocation = nil
}

// revokeOne turns a promise into a served read. Without an answer, it waits for the promise's end. A commit above that end
// would be safe at once, but it would pull all clocks ahead, and so delay the commits of other tablets too.
func (r *readTracker) revokeOne(ctx context.Context, holder PromiseHolder, end uint64) {
	rest := min(hlc.TimeOf(end).Sub(hlc.TimeOf(hlc.Physical(r.clock))), leaseDuration)
	ctx, cancel := context.WithTimeout(ctx, rest)
	defer cancel()
	served, err := (*r.group.host.revoke.Load())(ctx, holder, catalog.TabletID(r.group.id))
	if err != nil {
		r.group.log.Debug("a follower has not given up its promise", "follower", holder.Node, "error", err)
		<-ctx.Done()
		served = end
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.served = max(r.served, min(served, end))
	delete(r.promises.ends, holder)
	if hadTime := rest > leaseDuration/5; err != nil && hadTime {
		r.promises.suspend(promiseBackoff)
	}
}
