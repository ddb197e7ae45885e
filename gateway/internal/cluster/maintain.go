package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

// Alone reports whether the cluster has no other gateway.
func (c *Client) Alone() bool { return c.alone }

// Maintain runs VACUUM or ANALYZE work on every reachable replica of the tables, and then reads the new statistics. It
// fails if no replica of some tablet did the work.
func (c *Client) Maintain(ctx context.Context, tables []*catalog.Table, work flightproto.Maintenance) (err error) {
	work.Authorization, err = c.Signer.Sign(ctx, flightproto.SubjectMaintain)
	if err != nil {
		return err
	}
	for _, t := range tables {
		if err := c.maintainTable(ctx, t.ID, work); err != nil {
			return err
		}
	}
	return c.Monitor.statuses.ask(ctx)
}

// maintainTable works on one tablet at a time, and follows splits and moves.
func (c *Client) maintainTable(ctx context.Context, id catalog.TableID, work flightproto.Maintenance) error {
	done := map[catalog.TabletID]bool{}
	for more := true; more; {
		err := retry.Keeping.Do(ctx, c.Backoff, func(retry.Attempt) (bool, error) {
			snap, at := c.Current(), -1
			t, ok := snap.TableByID(id) // not a view, a system table or a dropped table
			if ok {
				at = slices.IndexFunc(t.Tablets, func(tablet catalog.Tablet) bool { return !done[tablet.ID] })
			}
			if more = at >= 0; !more {
				return false, nil
			}
			work.Table, work.Tablet, work.MetadataVersion, work.Clock = id, t.Tablets[at].ID, snap.Version(), c.Clock.Now()
			err := c.maintainTablet(ctx, c.workers.withoutWithdrawn(snap, snap.ReplicaAddresses(work.Tablet)), work)
			done[work.Tablet] = err == nil
			// Only the leader moves cold rows. One that is deposed meanwhile leaves that to the next attempt.
			leaderChanged := sqlstate.CodeOf(err) == sqlstate.SerializationFailure
			return leaderChanged || retry.IsTransient(err), err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Client) maintainTablet(ctx context.Context, addresses []string, work flightproto.Maintenance) error {
	errs := make([]error, len(addresses))
	var running sync.WaitGroup
	for i, address := range addresses {
		running.Go(func() { errs[i] = c.maintainReplica(ctx, address, work) })
	}
	running.Wait()
	if slices.Contains(errs, nil) {
		errs = slices.DeleteFunc(errs, retry.IsTransient)
	}
	return errors.Join(errs...)
}

func (c *Client) maintainReplica(ctx context.Context, address string, work flightproto.Maintenance) error {
	conn, err := c.workers.Conn(address)
	if err != nil {
		return err
	}
	ctx, abandon := context.WithCancelCause(ctx)
	defer abandon(nil)
	defer c.Monitor.HoldLease([]string{address}, abandon)()
	if err = conn.Maintain(ctx, work); err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
