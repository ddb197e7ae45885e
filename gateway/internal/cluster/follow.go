package cluster

import (
	"cmp"
	"context"
	"time"

	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Fresh reads the metadata from the meta group's quorum. Without a quorum it
// returns the last known snapshot, so that reads can continue. It fails if no
// metadata is known.
func (c *Client) Fresh(ctx context.Context) (*Snapshot, error) {
	asking, cancel := context.WithTimeout(ctx, MetaTimeout)
	defer cancel()
	err := c.Refresh(asking, false)
	snap := c.Current()
	if err != nil && len(snap.Meta.Nodes) == 0 {
		return nil, cmp.Or(c.Refusal(), err)
	}
	if err != nil {
		c.log.Warn("metadata could not be refreshed, serving the last known", "version", snap.Meta.Version, "err", err)
	}
	return snap, ctx.Err()
}

// Refresh reads the metadata once. With stale set any replica may answer;
// otherwise the quorum does.
func (c *Client) Refresh(ctx context.Context, stale bool) error {
	return c.refreshAt(ctx, c.addresses(), stale)
}

func (c *Client) refreshAt(ctx context.Context, addresses []string, stale bool) error {
	if c.Current().Version() == 0 {
		select {
		case c.firstRead <- struct{}{}:
			defer func() { <-c.firstRead }()
		case <-ctx.Done():
			return retry.Cause(ctx, ctx.Err())
		}
	}
	known := c.Current().Meta
	reply, err := c.readSnapshot(ctx, addresses, stale, known)
	if err == nil {
		err = c.snapshots.replaced.check(known, reply, !stale)
	}
	if err != nil {
		return err
	}
	c.snapshots.update(func(old *Snapshot) *Snapshot {
		if reply.Version < old.Meta.Version {
			return old // A newer reply has arrived first.
		}
		if old.Meta.Version == 0 {
			c.Monitor.RequestStatus() // for the sizes of tables, which plans depend on
		}
		if reply.Version > old.Meta.Version {
			c.Lease.changed.Store(int64(c.Clock.monotonic()))
		}
		return old.next(reply, old.reports)
	})
	return nil
}

// readSnapshot reads the metadata. It transfers only the difference from known, if the worker can tell it.
func (c *Client) readSnapshot(ctx context.Context, addresses []string, stale bool, known *metastore.MetaSnapshot) (*metastore.MetaSnapshot, error) {
	if c.localMeta != nil {
		return c.shareSnapshot(ctx, addresses, stale)
	}
	reply := &metastore.SnapshotReply{}
	if err := c.MetaAt(ctx, addresses, metastore.RequestAfter(known, stale), reply); err != nil {
		return nil, err
	}
	if meta, ok := reply.Resolve(known); ok {
		return meta, nil
	}
	if known.Version == 0 {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a worker was asked for all metadata, and has sent only a part")
	}
	return c.readSnapshot(ctx, addresses, stale, &metastore.MetaSnapshot{})
}

// shareSnapshot is readSnapshot for a worker in this process, whose descriptors and indexes need no copy.
func (c *Client) shareSnapshot(ctx context.Context, addresses []string, stale bool) (*metastore.MetaSnapshot, error) {
	var reply metastore.WatchReply
	// Delta tells this call from a ping, so that the worker first returns the unused values of sequences.
	if err := c.MetaAt(ctx, addresses, metastore.VersionRequest{Stale: stale, Delta: true}, &reply); err != nil {
		return nil, err
	}
	meta := metastore.ForGateway(c.localMeta())
	if meta.Version > reply.Version { // The clock must have observed a reply that is as new as the metadata.
		return meta, c.MetaAt(ctx, addresses, metastore.VersionRequest{Stale: true}, &reply)
	}
	return meta, nil
}

// watch keeps the snapshot's metadata at the newest version.
func (c *Client) watch(ctx context.Context) {
	// After a failure, the worker that answers may belong to another cluster, whose versions a watch would not report.
	for doubt := false; ctx.Err() == nil; {
		wait := watchWait
		if doubt = doubt && !c.verifyCluster(ctx); doubt {
			wait = doubtfulWait
		}
		if err := c.watchOnce(ctx, wait); err != nil && ctx.Err() == nil {
			doubt = c.Current().Meta.Version != 0
			c.log.Debug("following the metadata", "err", err)
			retry.Sleep(ctx, retry.Jitter(watchBackoff))
		}
	}
}

// doubtfulWait is the length of a poll while it is unknown which cluster the workers belong to.
const doubtfulWait = time.Second

func (c *Client) watchOnce(ctx context.Context, wait time.Duration) error {
	asking, cancel := context.WithTimeout(ctx, wait+MetaTimeout)
	defer cancel()
	known := c.Current().Meta.Version
	if known == 0 {
		return c.Refresh(asking, false)
	}
	var reply metastore.WatchReply
	err := c.Meta(asking, metastore.WatchRequest{After: known, WaitMillis: wait.Milliseconds()}, &reply)
	if err == nil && reply.Version < known {
		return errWentBack // or the replica lags
	}
	if err != nil || reply.Version == known {
		return err
	}
	// Any replica that has the announced version will do.
	return c.Refresh(asking, true)
}

// refreshWithin makes a bounded refresh.
func (c *Client) refreshWithin(limit time.Duration, stale bool) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return c.Refresh(ctx, stale)
	}
}
