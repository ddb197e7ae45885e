package cluster

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"skein/consensus"
	"skein/flightproto"
	"skein/gateway/internal/retry"
)

const (
	// metadataLease is how long a gateway binds statements after it has asked the quorum
	// for the metadata version. A change is acknowledged only after that time.
	metadataLease = 50 * time.Millisecond
	// keepLeaseFor is how long after a statement the lease is renewed ahead of need.
	keepLeaseFor = 2 * time.Second
	// leasePatience bounds the wait for one worker, and leaseTimeout the wait for a quorum.
	// The latter outlasts an election.
	leasePatience = 500 * time.Millisecond
	leaseTimeout  = 5 * time.Second
)

// metaLease says until when the gateway's metadata has all acknowledged changes. Its times
// are those of workerClocks.now.
type metaLease struct {
	renewals *coalescer
	slow     string // the worker that last failed to answer in time; only renewals use it
	wake     chan struct{}
	until    atomic.Int64
	used     atomic.Int64
	changed  atomic.Int64 // when the gateway first saw its current version
	noQuorum atomic.Bool  // the last renewal has failed
}

// Confirm returns when Current includes every change that any gateway has acknowledged.
// While the meta group has no quorum, it returns at once and the last known metadata serves.
func (c *Client) Confirm(ctx context.Context) error {
	if c.alone {
		return nil
	}
	l, now := &c.lease, int64(c.clocks.now())
	l.used.Store(now)
	if now < l.until.Load() {
		return nil
	}
	select {
	case l.wake <- struct{}{}:
	default:
	}
	if !l.noQuorum.Load() {
		_ = l.renewals.ask(ctx) // renewLease logs a failure
	}
	return retry.Cause(ctx, ctx.Err())
}

// AwaitLeases returns when no gateway binds statements against metadata older than Current.
func (c *Client) AwaitLeases(ctx context.Context) {
	end := time.Duration(c.lease.changed.Load()) + metadataLease + metadataLease/driftShare
	if wait := end - c.clocks.now(); wait > 0 && !c.alone {
		retry.Sleep(ctx, wait)
	}
}

// keepLease renews the lease while statements arrive, and until a lost quorum is back.
func (c *Client) keepLease(ctx context.Context) {
	l := &c.lease
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.wake:
		}
		for ctx.Err() == nil && (l.noQuorum.Load() || c.clocks.now()-time.Duration(l.used.Load()) < keepLeaseFor) {
			retry.Sleep(ctx, metadataLease/2)
			if l.renewals.ask(ctx) != nil {
				retry.Sleep(ctx, watchBackoff)
			}
		}
	}
}

func (c *Client) renewLease(ctx context.Context) (err error) {
	for began := c.clocks.now(); ; retry.Sleep(ctx, metadataLease/2) {
		asked := c.clocks.now()
		if err = c.readVersion(ctx); err == nil {
			c.lease.until.Store(int64(asked + metadataLease))
			c.lease.noQuorum.Store(false)
			return nil
		}
		if ctx.Err() != nil {
			return err
		}
		if c.lease.noQuorum.Load() || c.clocks.now()-began > leaseTimeout || flightproto.ReasonOf(err) != flightproto.Unavailable {
			if !c.lease.noQuorum.Swap(true) {
				c.log.Warn("the metadata version could not be confirmed, serving the last known", "version", c.Current().Version(), "err", err)
			}
			return err
		}
	}
}

// readVersion brings Current up to the quorum's version. A worker that hangs is passed over.
func (c *Client) readVersion(ctx context.Context) (err error) {
	addresses := c.addresses()
	if at := slices.Index(addresses, c.lease.slow); at >= 0 {
		addresses = slices.Concat(addresses[at+1:], addresses[:at+1])
	}
	for _, addr := range addresses {
		asking, cancel := context.WithTimeout(ctx, leasePatience)
		var reply consensus.WatchReply
		err = c.MetaAt(asking, []string{addr}, consensus.MetaReadVersion, consensus.SnapshotRequest{}, &reply)
		late := asking.Err() != nil
		cancel()
		if err == nil && reply.Version > c.Current().Version() {
			asking, cancel = context.WithTimeout(ctx, leaseTimeout)
			err = c.refreshAt(asking, []string{addr}, true)
			cancel()
		}
		if err == nil {
			return nil
		}
		if late {
			err = flightproto.WithReason(flightproto.Unavailable, err)
			c.lease.slow = addr
		}
	}
	return err
}
