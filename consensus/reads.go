package consensus

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"skein/consensus/internal/proposals"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/hlc"
	"skein/storage"
)

// leaseDuration is how far a read lease extends beyond the clock. A tablet that is read continuously costs about one small
// log entry per duration. After a change of leader, the new leader's commits may lie up to this far ahead of its
// clock, and gateways wait that out before they acknowledge them. An idle tablet has longer leases: see longLeaseDuration.
const leaseDuration = 500 * time.Millisecond

// readTracker decides when a tablet's local replica may serve a read at a timestamp, and sets the lower bound for the
// timestamps of this node's writes.
//
// The invariant holds on every replica, whichever node proposes: once a read at timestamp R has been served, no write
// that the replica had not applied by then becomes visible at or below R. Otherwise a repeated read at R could return
// different rows. Prepared transactions obey it too: readers above such a transaction's floor wait for its outcome, and
// one that is prepared later gets a floor at or above R.
//
// The invariant holds because every read is covered by a storage.Hold entry in the log, in one of two ways:
//
//   - A follower closes the timestamp. Once its Hold is applied, all replicas push later writes above R. Concurrent
//     readers share one entry, and a read at an already closed timestamp needs none.
//   - The leader takes a lease: a Hold that pushes the writes of all other sessions above the lease's end. The leader
//     orders its own writes locally. Each gets a timestamp above the reads served before it (beginWrite), and each read
//     waits for the pending writes at or below R (awaitWrites). A read under a lease therefore needs no other node, and
//     still sees everything that was acknowledged at or below R.
//
// A lease is a range of timestamps in the log, not a period of real time, so its safety depends on no clock. A node
// that was paused or deposed may still serve reads below its lease's end, because the next leader commits above it.
//
// A session is the random id of a lease's holder. It ends with the process, and whenever a write's outcome is
// ambiguous. Readers cannot wait for such a write. But if it is applied after the next session's Hold, it counts as
// another session's write, and is pushed above the lease.
//
// A lease extends beyond the read that requested it, so that most reads find one in place. In exchange, the commits of
// other nodes are pushed ahead of the clocks, which delays their acknowledgement. A leader therefore releases the rest
// of its lease before a transfer, and keeps its leases short while it sees commits of other nodes.
//
// Most reads of followers rely on the leader's lease instead of an entry of their own: see promises.
//
// A single replica needs no lease, because no other node proposes. After an ambiguous write, it waits for a no-op entry
// that it proposes behind that write. Its log has no record of its reads, so they rely on the node's ceiling.
type readTracker struct {
	group    *group
	tablet   *storage.Tablet
	clock    *hlc.Clock
	progress syncutil.Notifier // signals an applied command
	queue    *proposals.Queue[storage.Result]
	// lastActive is when the replica was opened or last did more than serve reads, in steady nanoseconds.
	lastActive atomic.Int64

	mu         sync.Mutex
	session    uint64
	served     uint64                     // the highest timestamp of a read
	pending    map[*pendingWrite]struct{} // this node's writes in flight
	ambiguous  uint64                     // counts writes with an ambiguous outcome
	resolved   uint64                     // how many of those precede an applied Hold
	renewal    chan struct{}              // closed when the Hold in flight ends; nil if there is none
	extending  bool                       // a lease is being extended in the background
	shortUntil time.Time                  // until then, leases extend no further than needed
	unreleased *storage.Hold              // releases the long lease of an ended session; the next Hold, unless nil
	promises   promises
}

// pendingWrite is a proposal in flight that will commit at or above minTimestamp.
type pendingWrite struct {
	minTimestamp uint64
	done         chan struct{} // closed when the proposal is applied or has failed
}

func newReadTracker(g *group, tablet *storage.Tablet, clock *hlc.Clock) *readTracker {
	r := &readTracker{group: g, tablet: tablet, clock: clock, session: newSession(), pending: map[*pendingWrite]struct{}{}}
	r.noteActivity()
	return r
}

// newSession returns a random session id, which is never 0.
func newSession() uint64 { return rand.Uint64() | 1 }

func (r *readTracker) currentSession() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.session
}

// beginWrite bounds a command's timestamp above the served reads and the promises, and tracks the command until endWrite.
// The pendingWrite is nil for a command that reads need not wait for.
func (r *readTracker) beginWrite(c storage.Command) (storage.Command, *pendingWrite) {
	r.mu.Lock()
	defer r.mu.Unlock()
	bounds := storage.Bounds{After: max(r.served, r.promises.end()), Ordered: true}
	if !r.group.singleReplica.Load() {
		bounds.Session = r.session
	}
	var timestamp uint64
	switch command := c.(type) {
	case storage.Commit:
		command.Bounds = bounds
		if !r.tablet.Prepared(command.Txn) { // Otherwise its readers wait for the outcome anyway.
			timestamp = command.Timestamp
		}
		c = command
	case storage.Truncate:
		timestamp, command.Bounds = command.Timestamp, bounds
		c = command
	case storage.Prepare:
		timestamp, command.Bounds = command.Floor+1, bounds
		c = command
	case storage.InlinePrepare:
		timestamp, command.Bounds = command.Floor+1, bounds
		c = command
	case storage.Seal:
		// All later reads wait until the seal is applied, and then find out whether they lie above it.
		timestamp, command.Bounds = 1, bounds
		c = command
	}
	if timestamp == 0 {
		return c, nil
	}
	r.noteActivity()
	f := &pendingWrite{minTimestamp: max(timestamp, r.served+1), done: make(chan struct{})}
	r.pending[f] = struct{}{}
	return c, f
}

// endWrite stops tracking a write. An error means that the outcome is ambiguous, which ends the session.
func (r *readTracker) endWrite(f *pendingWrite, err error) {
	if f == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.pending, f)
	r.promises.suspend(r.group.host.cfg.PromiseAfter)
	if err != nil {
		r.releaseLongLease()
		r.session = newSession()
		r.ambiguous++
	}
	close(f.done)
}

// hasAmbiguous reports whether a write has ended ambiguously since this node's last Hold.
func (r *readTracker) hasAmbiguous() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ambiguous != r.resolved
}

// awaitReadable returns once the local replica may serve reads at a timestamp. The node's clock must have observed that
// timestamp.
func (r *readTracker) awaitReadable(ctx context.Context, timestamp uint64) error {
	if r.readableNow(timestamp) {
		return nil
	}
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, defaultTimeout)
		defer cancel()
	}
	if r.group.singleReplica.Load() { // This waits only for the log replay after a start.
		if err := r.group.readIndex(ctx); err != nil {
			return err
		}
		if err := r.group.host.ceiling.await(ctx, timestamp); err != nil {
			return err
		}
	}
	for {
		if closed, _ := r.tablet.Promised(0); closed >= timestamp && !r.group.singleReplica.Load() {
			return nil
		}
		session, err := r.awaitWrites(ctx, timestamp)
		if err != nil {
			return err
		}
		if r.covers(session, timestamp) {
			return nil
		}
		if err := r.renew(ctx, timestamp); err != nil {
			return err
		}
	}
}

// readableNow is awaitReadable for the usual read, which has nothing to wait for and so needs no timer.
func (r *readTracker) readableNow(timestamp uint64) bool {
	if g := r.group; g.singleReplica.Load() && (!g.needsNoReadIndex() || g.err() != nil || !g.host.ceiling.covers(timestamp)) {
		return false
	}
	session, ahead := r.register(timestamp)
	return len(ahead) == 0 && r.covers(session, timestamp)
}

// register records a read. It returns the current session, and the pending writes that may commit at or below the read.
func (r *readTracker) register(timestamp uint64) (session uint64, ahead []*pendingWrite) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.served = max(r.served, timestamp)
	for f := range r.pending {
		if f.minTimestamp <= timestamp {
			ahead = append(ahead, f)
		}
	}
	return r.session, ahead
}

// awaitWrites registers a read, and waits for the writes ahead of it. It returns the session at the time of the
// registration.
func (r *readTracker) awaitWrites(ctx context.Context, timestamp uint64) (session uint64, err error) {
	session, ahead := r.register(timestamp)
	for _, f := range ahead {
		select {
		case <-f.done:
		case <-ctx.Done():
			return 0, fmt.Errorf("waiting for writes in flight at or below the read's timestamp: %w", unavailable(ctx))
		}
	}
	return session, nil
}

// covers reports whether a read at a timestamp may be served, after awaitWrites has returned session. It also extends a
// lease that is nearly used up.
func (r *readTracker) covers(session, timestamp uint64) bool {
	_, until := r.tablet.Promised(session)
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.group.singleReplica.Load():
		return r.ambiguous == r.resolved
	case r.session != session || until < timestamp:
		return false
	}
	if !r.extending && r.group.leads() && until < hlc.Add(timestamp, leaseDuration/5) && time.Now().After(r.shortUntil) {
		r.extending = true
		r.group.host.background(r.extend)
	}
	return true
}

// coverServedReads takes a lease that covers all reads served so far. singleReplica must already be false.
func (r *readTracker) coverServedReads(ctx context.Context) error {
	r.mu.Lock()
	served := r.served
	r.mu.Unlock()
	for {
		if _, until := r.tablet.Promised(r.currentSession()); until >= served {
			return nil
		}
		if err := r.renew(ctx, served); err != nil {
			return err
		}
	}
}

// extend renews a lease before it ends.
func (r *readTracker) extend(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, minTimeout)
	defer cancel()
	if err := r.renew(ctx, r.clock.Now()); err != nil {
		r.group.log.Debug("extending the read lease failed", "error", err)
	}
	r.mu.Lock()
	r.extending = false
	r.mu.Unlock()
}

// renew proposes a Hold that covers a timestamp, or waits for the Hold that another reader has in flight. That one may
// not cover the timestamp, so the caller must check again.
func (r *readTracker) renew(ctx context.Context, timestamp uint64) error {
	r.mu.Lock()
	if running := r.renewal; running != nil {
		r.mu.Unlock()
		select {
		case <-running:
			return r.group.err()
		case <-ctx.Done():
			return fmt.Errorf("waiting for a read lease: %w", unavailable(ctx))
		}
	}
	done := make(chan struct{})
	r.renewal = done
	ambiguous := r.ambiguous
	if r.queue.HasAbandoned() { // An ambiguous write may be proposed after this Hold.
		ambiguous = r.resolved
	}
	release := r.unreleased
	entry, err := storage.EncodeCommand(r.holdFor(timestamp))
	r.mu.Unlock()
	if err == nil {
		r.group.awaitTransfer(ctx)
		_, err = r.group.propose(ctx, entry)
	}
	r.mu.Lock()
	r.renewal = nil
	if err == nil {
		// Entries of one node are applied in the order in which it proposes them.
		r.resolved = max(r.resolved, ambiguous)
	}
	if err == nil && r.unreleased == release {
		r.unreleased = nil
	}
	r.mu.Unlock()
	close(done)
	if err != nil {
		return fmt.Errorf("acquiring a read lease: %w", err)
	}
	return nil
}

// holdFor returns the Hold that reads at a timestamp need. The caller holds r.mu.
func (r *readTracker) holdFor(timestamp uint64) storage.Hold {
	now := max(timestamp, r.clock.Now())
	switch {
	case r.unreleased != nil: // It must precede the next lease, which would close the whole range of the old one.
		return *r.unreleased
	case r.group.singleReplica.Load():
		return storage.Hold{}
	case !r.group.leads():
		return storage.Hold{Closed: now}
	}
	hold := storage.Hold{Session: r.session, Until: now}
	if time.Now().After(r.shortUntil) {
		// Measure from the physical clock. Successive leases would otherwise push the cluster's clocks ever further ahead.
		hold.Until = max(timestamp, hlc.Add(hlc.Physical(r.clock), r.leaseLength()))
	}
	// Also close the timestamps below all pending writes, so that followers can read there without an entry of their
	// own.
	hold.Closed = r.clock.Now()
	for f := range r.pending {
		hold.Closed = min(hold.Closed, f.minTimestamp-1)
	}
	r.served = max(r.served, hold.Closed)
	return hold
}

// shortLeasePeriod is how long leases stay short after another node's commit or a release.
const shortLeasePeriod = 10 * time.Second

// applied observes each applied command. A released lease pauses proposals for the leadership transfer, an empty Hold ends
// a long lease, and another node's commit shortens this leader's leases.
func (r *readTracker) applied(c storage.Command) {
	r.progress.Notify()
	if !servesReads(c) {
		r.noteActivity()
	}
	switch hold, ok := c.(storage.Hold); {
	case announcesTransfer(hold):
		r.group.pauseProposals()
	case ok && hold == storage.Hold{}:
		r.mu.Lock()
		r.releaseLongLease()
		r.mu.Unlock()
	}
	commit, ok := c.(storage.Commit)
	if !ok || r.group.singleReplica.Load() || !r.group.leads() {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if commit.Session != r.session {
		r.shortUntil = time.Now().Add(shortLeasePeriod)
	}
}

// release gives back the part of the lease above the served reads. Its entry also makes all members pause their
// proposals for a leadership transfer.
func (r *readTracker) release(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, transferRevocation)
	defer cancel()
	// A follower that asks for the leadership has no lease to release. After a failure, the holder's lease keeps its end.
	_ = r.endLongLease(bounded, r.currentSession())
	_ = r.revoke(bounded) // The lease goes on covering the promises that are left.
	r.mu.Lock()
	last := storage.Hold{Session: r.session, Until: max(r.served, r.promises.end()), Release: true}
	r.session = newSession()
	r.shortUntil = time.Now().Add(shortLeasePeriod)
	entry, err := storage.EncodeCommand(last)
	r.mu.Unlock()
	if err == nil {
		_, err = r.group.propose(ctx, entry)
	}
	if err != nil {
		return fmt.Errorf("releasing the read lease: %w", err)
	}
	return nil
}

// unavailable returns the error for a wait that ctx has ended: ErrUnavailable for a deadline, and otherwise the cause.
func unavailable(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return ErrUnavailable
	}
	return context.Cause(ctx)
}
