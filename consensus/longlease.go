package consensus

import (
	"context"
	"fmt"
	"time"

	"skein/catalog"
	"skein/consensus/internal/syncutil"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/storage"
)

// Each read lease is a log entry, which every replica syncs. Most tablets of a large table are read but no longer written,
// and would still pay for two entries a second. The leader of such a tablet therefore takes long leases.
//
// The leader's own writes ignore its lease, whatever its length. The write of another session, as after a failover, commits
// above the lease's end. Above a long lease, it would pull all clocks ahead and so delay the commits of all tablets. Such a
// write first outlasts the lease instead, and only its own client waits.
//
// Safety does not depend on that wait. A write that races with a new long lease still commits above its end.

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

// noteActivity postpones long leases after each applied command that does not merely serve reads.
func (r *readTracker) noteActivity(c storage.Command) {
	if hold, ok := c.(storage.Hold); !ok || hold == (storage.Hold{}) {
		r.lastActive.Store(syncutil.SteadyNanos())
	}
}

// EndLongLease returns when a tablet has no long read lease. Its leader then takes none for Config.LongLeaseAfter, unless the
// tablet had none. Call it before a Seal, whose timestamp lies above any lease.
func (h *Host) EndLongLease(ctx context.Context, id catalog.TabletID) error {
	r, err := h.running(id)
	if err != nil {
		return err
	}
	return r.reads.outlastLease(ctx, 0)
}

// outlastLeaseFor keeps a long lease from pushing a command's timestamp ahead of the clocks.
func (r *readTracker) outlastLeaseFor(ctx context.Context, c storage.Command) error {
	if r.group.singleReplica.Load() || !r.dated(c) {
		return nil
	}
	if seal, ok := c.(storage.Seal); ok {
		if seal.Release {
			return nil
		}
		return r.outlastLease(ctx, 0) // A seal also lies above the leader's own lease.
	}
	r.mu.Lock()
	session := r.session
	r.mu.Unlock()
	return r.outlastLease(ctx, session)
}

// outlastLease waits until a commit of a session would be pushed no further than by a usual lease.
func (r *readTracker) outlastLease(ctx context.Context, session uint64) error {
	rest := func() time.Duration {
		return hlc.TimeOf(r.tablet.CommitFloor(session)).Sub(hlc.TimeOf(hlc.Physical(r.clock)))
	}
	pushesFar := rest() > usualLeaseBound && r.tablet.CommitFloor(session) > r.clock.Now()
	if !pushesFar || !r.group.host.clusterVersion().Open(compat.LongLeases) {
		return nil
	}
	// A leader that still runs would go on renewing its lease. An empty entry makes it return to usual ones.
	entry, err := storage.EncodeCommand(storage.Hold{})
	if err == nil {
		_, err = r.group.propose(ctx, entry)
	}
	if err != nil {
		return fmt.Errorf("ending a long read lease: %w", err)
	}
	// The wait is bounded, because the floor can also lie ahead through a wrong clock.
	if !syncutil.Sleep(ctx, min(rest(), longLeaseDuration)-leaseDuration) {
		return fmt.Errorf("waiting for the end of a long read lease: %w", unavailable(ctx))
	}
	return nil
}
