package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// keepLease renews the lease while statements arrive, and while the quorum is lost.
func (l *Lease) keepLease(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.wake:
		}
		for ctx.Err() == nil && l.wanted() {
			retry.Sleep(ctx, max(metadataLease/2, l.remaining()-metadataLease/2))
			renewed := l.remaining() > metadataLease // A statement has asked meanwhile.
			if !renewed && l.wanted() && l.renewals.ask(ctx) != nil {
				retry.Sleep(ctx, watchBackoff)
			}
		}
	}
}

func (l *Lease) remaining() time.Duration { return time.Duration(l.until.Load()) - l.clock.monotonic() }

// wanted reports whether a renewal in the background is worth its log entry.
func (l *Lease) wanted() bool {
	return l.noQuorum.Load() || l.clock.monotonic()-time.Duration(l.used.Load()) < l.idleLimit()
}

func (l *Lease) renewLease(ctx context.Context) (err error) {
	for began := l.clock.monotonic(); ; retry.Sleep(ctx, metadataLease/2) {
		if err = l.renewOnce(ctx); err == nil {
			l.noQuorum.Store(false)
			return nil
		}
		if ctx.Err() != nil {
			return err
		}
		l.disputed.Store(errors.Is(err, errTimeDisputed))
		if l.noQuorum.Load() || l.clock.monotonic()-began > leaseTimeout || flightproto.ReasonOf(err) != flightproto.Unavailable {
			if !l.noQuorum.Load() {
				l.lost.Store(int64(began))
				l.noQuorum.Store(true)
				l.log.Warn("the metadata version could not be confirmed, serving the last known", "version", l.group.Current().Version(), "err", err)
			}
			return err
		}
	}
}

func (l *Lease) renewOnce(ctx context.Context) error {
	wall := time.Now()
	asked, until := wall.Sub(l.clock.origin), l.clock.Now()
	length := metadataLease
	if !l.alone { // A commit above the closed timestamp would have to wait for it.
		extension := l.extension(asked)
		length += extension
		until = hlc.TimestampOf(hlc.TimeOf(until).Add(closeAhead + extension))
	}
	if err := l.readVersion(ctx, until); err != nil {
		return err
	}
	l.closed.Store(max(until, l.closed.Load()))
	if !l.alone && !l.clock.workers.ValidFor(length) {
		l.group.readClocks(ctx, length)
	}
	if err := l.clock.doubt(); err != nil {
		return flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.CannotConnectNow, "%w", err))
	}
	l.wallUntil.Store(wall.Add(length).UnixNano())
	l.until.Store(int64(asked + length))
	return nil
}

// readVersion closes the catalog up to a timestamp, and brings Current up to the quorum's version.
// If a worker is slow, it asks the next
// one too, and takes the first answer. A busy cluster may need longer than leaseHedgeDelay.
func (l *Lease) readVersion(ctx context.Context, until uint64) (err error) {
	addresses := l.group.addresses()
	if at := slices.Index(addresses, l.answered); at >= 0 {
		addresses = slices.Concat(addresses[at:], addresses[:at])
	}
	type answer struct {
		addr string
		err  error
	}
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	answers, timeout := make(chan answer, len(addresses)), time.NewTimer(leaseHedgeDelay)
	defer timeout.Stop()
	for pending := 0; pending+len(addresses) > 0; {
		if len(addresses) > 0 {
			addr := addresses[0]
			addresses, pending = addresses[1:], pending+1
			l.tasks.Go(func() { answers <- answer{addr, l.readVersionAt(ctx, addr, until)} })
			timeout.Reset(leaseHedgeDelay)
		}
		select {
		case a := <-answers:
			if pending, err = pending-1, a.err; err == nil {
				l.answered = a.addr
				return nil
			}
		case <-timeout.C:
		}
	}
	return err
}

func (l *Lease) readVersionAt(ctx context.Context, addr string, until uint64) error {
	var err error
	if len(l.group.Current().Meta.Keys) == 0 { // The command must be signed with a key from the metadata.
		err = l.group.refreshAt(ctx, []string{addr}, false)
	}
	var reply metastore.TableReply
	known := l.group.Current().Version()
	if err == nil {
		err = l.group.MetaAt(ctx, []string{addr}, metastore.CloseCatalog{Until: until}, &reply)
	}
	if err == nil && (reply.Version < known || l.group.Refusal() != nil) { // The workers may run another cluster.
		err = l.group.refreshAt(ctx, []string{addr}, false)
	}
	if err == nil && reply.Version > l.group.Current().Version() {
		err = l.group.refreshAt(ctx, []string{addr}, true)
	}
	if err != nil && ctx.Err() != nil {
		return flightproto.WithReason(flightproto.Unavailable, err)
	}
	return err
}
