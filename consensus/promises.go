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
// A replica may serve a read only when no further write can commit at or below the read's timestamp. A follower cannot know
// that, so it asks the leader for a barrier: the log index that it must apply before the read. Each new read has a later
// timestamp, and would cost another round trip, even if nobody writes the tablet. A promise answers the next reads in advance.
//
// # Terms
//
//   - The read lease is a log entry with an end timestamp. The writes of all sessions but the leader's commit above that end.
//     A session is the id under which one process proposes: see readTracker.
//   - A promise has a log index and an end, which is that of the lease, but at most leaseDuration ahead. It says that no
//     write beyond the index commits at or below the end.
//     As for any read, a transaction that is already prepared is the exception, and readers wait for it.
//   - The holder is the follower's process. Its side is barrier.Follower, in package worker/internal/barrier.
//   - To revoke a promise is to make its holder stop using it, and to learn the highest timestamp that it has served. The holder
//     keeps one such timestamp for all its tablets, so the leader counts no more of it than the promise's end.
//   - readTracker.served is the highest timestamp at which the leader knows the tablet to have been read.
//   - A tablet is quiet if the leader has had no write in flight for Config.PromiseAfter, by default 250 ms.
//
// An idlePromise is another mechanism: all replicas of an idle tablet close a past timestamp for an archive. Tablet.Promised
// in package storage returns neither kind, but the closed timestamp and the end of the lease.
//
// # The life of a promise
//
//  1. A follower asks for a barrier. If the tablet is quiet, Host.Promise adds a promise to the answer, and notes it in ends.
//     It makes none while the leader keeps its leases short, as after a commit of another node.
//  2. The follower serves reads up to the end without a message (Follower.Known). A read near the end starts a renewal, for
//     which the leader extends its lease (Host.ExtendLease).
//  3. A write arrives. It could commit above the end at once. But it is acknowledged only when the clocks have passed its
//     timestamp, up to 500 ms later. So revokeFor first revokes all promises, and revokeOne raises readTracker.served to
//     each holder's answer.
//  4. beginWrite makes the write commit above served, and above the end of any promise that is left.
//
// # Example
//
// Timestamps are in milliseconds here. The leader has applied index 5, and its lease ends at 500.
//
//	Follower                                      Leader
//	reads at 10, and asks for a barrier           answers index 5, promised until 500
//	reads at 250 from index 5, with no message
//	                                              gets a write with the timestamp 240, and revokes
//	drops the promise, and answers 250            served = 250, and ends is empty
//	                                              commits the write just above 250
//	reads at 251, and must ask again
//
// At 240, the write would have changed what the follower has read at 250. A write with a timestamp above 250 keeps its own.
// TestWritesRespectPromises runs the leader's side with 250 and 500, and TestPromiseExample in package barrier the follower's.
//
// # Failures
//
//   - The holder does not answer, or has restarted and forgotten its reads. It may have served any timestamp up to the end.
//     The write waits out the rest of the promise, and commits above 500. If more than 100 ms were left, the tablet makes no
//     promise for promiseBackoff.
//   - Another node proposes the write, or the leader fails or restarts. Nobody revokes, but the write has another session,
//     so the lease puts it above 500.
//   - The leadership is transferred. readTracker.release revokes, and shortens the lease to 250. Without an answer, the lease
//     keeps its end.
//   - The revocation overtakes the answer that carries the promise. The follower then ignores that promise (Follower.send).
//
// # Invariants
//
//   - A promise never reaches beyond the lease, so it needs no log entry of its own.
//   - A promise leaves ends only when served covers all reads under it.
//   - No promise is made while a write or a revocation is in flight. The index could lack that write, and the revocation would
//     forget the promise. The Commit of a prepared transaction does not count, and revokes nothing, because its Prepare has.
//   - Safety depends on no clock and on no message. They only decide how long a write waits.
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
	leadsFollowers := func() bool { return g.leads() && !g.singleReplica.Load() }
	return enabled && !writing && quiet && leadsFollowers()
}

// promise records a promise to a holder and returns it, or returns zeros. See Host.Promise.
func (r *readTracker) promise(to PromiseHolder) (index, end uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, end = r.tablet.Promised(r.session)
	// A write waits out the promise of a holder that has failed, so a long lease gives no longer promise.
	end = min(end, hlc.Add(hlc.Physical(r.clock), leaseDuration))
	if !r.mayPromise() || end <= r.clock.Now() {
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

// dated reports whether this tablet has yet to put a command's timestamp above the reads, so that promises would delay it.
// The Commit of a prepared transaction has its timestamp already, which lies above the bound of its Prepare.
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
	p.suspend(host.cfg.PromiseAfter) // The write is not pending yet, so a new promise could get ahead of it.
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

// revokeAll revokes some promises in parallel, and then wakes the writes that wait in revoke.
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
	// A holder answers for all its tablets together, so served can exceed what this promise has allowed.
	r.served = max(r.served, min(served, end))
	delete(r.promises.ends, holder)
	// A promise that was about to end has left even a healthy holder no time to answer.
	if hadTime := rest > leaseDuration/5; err != nil && hadTime {
		r.promises.suspend(promiseBackoff)
	}
}
