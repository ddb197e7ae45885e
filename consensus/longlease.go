package consensus

import (
	"context"
	"fmt"
	"time"

	"skein/consensus/internal/syncutil"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/storage"
)

// Each read lease is a log entry, which every replica syncs. Most tablets of a large table are read but no longer written,
// and would still pay for two entries a second. The leader of such a tablet therefore takes long leases.
//
// The leader's own writes ignore its lease, whatever its length. The write of another session commits above the lease's end.
// Above a long lease, it would pull all clocks ahead and so delay the commits of all tablets. It first ends the lease instead:
//
//  1. The writer proposes an empty Hold.
//  2. The holder applies that entry. It ends its session, and releases the part of the lease above the reads that it has served.
//  3. The writer goes on when it has applied the release. If the holder has failed, it waits until no more than a usual lease is left.
//
// Safety does not depend on these steps. A write that races with a new long lease still commits above its end.

const (
	// longLeaseDuration stays within the lead that the clocks accept without slowing down, and near the election timeout.
	longLeaseDuration = 2 * time.Second
	// defaultLongLeaseAfter is the default of Config.LongLeaseAfter.
	defaultLongLeaseAfter = 10 * time.Second
	// usualLeaseBound is how far ahead the end of a usual lease can seem, to a node whose clock is a little behind.
	usualLeaseBound = leaseDuration * 3 / 2
)

// leaseLength returns how far a new lease extends beyond the clock.
func (r *readTracker) leaseLength() time.Duration {
	host := r.group.host
	idle := syncutil.SteadySince(r.lastActive.Load()) >= host.cfg.LongLeaseAfter
	if idle && host.clusterVersion().Open(compat.LongLeases) {
		return longLeaseDuration
	}
	return leaseDuration
}

// noteActivity postpones long leases.
func (r *readTracker) noteActivity() { r.lastActive.Store(syncutil.SteadyNanos()) }

// servesReads reports whether a command only takes a lease or closes a timestamp.
func servesReads(c storage.Command) bool {
	hold, ok := c.(storage.Hold)
	return ok && !hold.Release && hold != storage.Hold{}
}

// announcesTransfer tells the release before a leadership transfer from that of a long lease. The latter sets Closed,
// which the tablet ignores in a release.
func announcesTransfer(hold storage.Hold) bool { return hold.Release && hold.Closed == 0 }

// untilClockReaches returns how far a timestamp is ahead of the physical clock.
func (r *readTracker) untilClockReaches(timestamp uint64) time.Duration {
	return hlc.TimeOf(timestamp).Sub(hlc.TimeOf(hlc.Physical(r.clock)))
}

// isFarAhead reports whether a commit above a timestamp would pull the clocks further than a usual lease does.
func (r *readTracker) isFarAhead(timestamp uint64) bool {
	return r.untilClockReaches(timestamp) > usualLeaseBound && timestamp > r.clock.Now() && r.group.host.clusterVersion().Open(compat.LongLeases)
}

// releaseLongLease ends the session if it holds a long lease, and releases that in the background. The caller holds r.mu.
func (r *readTracker) releaseLongLease() {
	if closed, until := r.tablet.Promised(r.session); until == closed || !r.isFarAhead(until) {
		return
	}
	used := max(r.served, r.promises.end(), 1)
	r.unreleased = &storage.Hold{Session: r.session, Until: used, Closed: used, Release: true}
	r.session = newSession()
	r.group.host.background(r.proposeRelease)
}

// proposeRelease proposes r.unreleased, unless a reader does so first. After a failure, the next reader tries again.
func (r *readTracker) proposeRelease(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, minTimeout)
	defer cancel()
	waiting := func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.unreleased != nil
	}
	for waiting() {
		if err := r.renew(ctx, 0); err != nil {
			r.group.log.Debug("releasing a long read lease failed", "error", err)
			return
		}
	}
}

// endLongLeaseFor keeps a long lease from pushing a command's timestamp ahead of the clocks.
func (r *readTracker) endLongLeaseFor(ctx context.Context, c storage.Command) error {
	seal, seals := c.(storage.Seal)
	switch {
	case r.group.singleReplica.Load() || !r.dated(c) || seal.Release:
		return nil
	case seals: // A seal also lies above the leader's own lease.
		return r.endLongLease(ctx, 0)
	}
	return r.endLongLease(ctx, r.currentSession())
}

// endLongLease returns when a commit of a session would be pushed no further than by a usual lease.
func (r *readTracker) endLongLease(ctx context.Context, session uint64) error {
	if !r.isFarAhead(r.tablet.CommitFloor(session)) {
		return nil
	}
	entry, err := storage.EncodeCommand(storage.Hold{})
	if err == nil {
		_, err = r.group.propose(ctx, entry)
	}
	if err != nil {
		return fmt.Errorf("ending a long read lease: %w", err)
	}
	// The wait is bounded, because the floor can also lie ahead through a wrong clock.
	outlasted := time.NewTimer(min(r.untilClockReaches(r.tablet.CommitFloor(session)), longLeaseDuration) - leaseDuration)
	defer outlasted.Stop()
	for applied := r.progress.Next(); r.isFarAhead(r.tablet.CommitFloor(session)); applied = r.progress.Next() {
		select {
		case <-applied:
		case <-outlasted.C:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("waiting for the end of a long read lease: %w", unavailable(ctx))
		}
	}
	return nil
}
