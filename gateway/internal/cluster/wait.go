package cluster

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/retry"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// Apply sends a command to the meta group and waits until the current snapshot
// includes its effect.
func (c *Client) Apply(ctx context.Context, request metastore.Request) error {
	var reply metastore.TableReply
	if err := c.Meta(ctx, request, &reply); err != nil {
		return err
	}
	return c.SyncCommitted(ctx, reply.Version)
}

// SyncCommitted is SyncVersion for a version that the caller has committed. Its
// error has SQLSTATE 40003.
func (c *Client) SyncCommitted(ctx context.Context, version uint64) error {
	if err := c.SyncVersion(ctx, version); err != nil {
		retry.Sleep(context.WithoutCancel(ctx), closeAhead+maxExtension) // AwaitLeases cannot cover a change that Current lacks.
		return sqlstate.New(sqlstate.UnknownTxnOutcome, "the change is committed, but this gateway could not read the new metadata: %v", err)
	}
	return nil
}

// SyncVersion refreshes the metadata until it has at least the given version.
func (c *Client) SyncVersion(ctx context.Context, version uint64) error {
	for attempt := 1; c.Current().Version() < version; attempt++ {
		if err := c.Refresh(ctx, false); err != nil {
			return err
		}
		if attempt > retry.MaxAttempts {
			return sqlstate.New(sqlstate.InternalError, "metadata version %d is not readable after it was written", version)
		}
	}
	return nil
}

// jobWait is one long poll while a statement waits for the end of a job.
const jobWait = 5 * time.Second

// Await follows the metadata until done reports true, and returns done's error.
func (c *Client) Await(ctx context.Context, done func(*metastore.MetaSnapshot) (bool, error)) error {
	for {
		meta := c.Current().Meta
		if over, err := done(meta); over {
			return err
		}
		asking, cancel := context.WithTimeout(ctx, jobWait+MetaTimeout)
		var reply metastore.WatchReply
		err := c.Meta(asking, metastore.WatchRequest{After: meta.Version, WaitMillis: jobWait.Milliseconds()}, &reply)
		if err == nil && reply.Version > c.Current().Meta.Version {
			err = c.Refresh(asking, true)
		}
		cancel()
		if err != nil && ctx.Err() == nil {
			c.log.Debug("waiting for a metadata change", "err", err)
			retry.Sleep(ctx, retry.Jitter(watchBackoff))
		}
		if err := ctx.Err(); err != nil {
			return retry.Cause(ctx, err)
		}
	}
}

// tabletsTimeout bounds the wait for a further tablet of a new table to serve.
const tabletsTimeout = 30 * time.Second

// WaitTablets waits until every current tablet of a table has a leader. It fails
// at once if the table is missing from metadata of the given version or later.
func (c *Client) WaitTablets(ctx context.Context, t *catalog.Table, version uint64) error {
	if now, ok := c.Current().TableByID(t.ID); ok {
		c.awaitFounders(ctx, now)
	}
	return c.pollLeaders(ctx, t, version)
}

// WaitCreated is SyncVersion and WaitTablets for a table that was just created. It needs no
// status round, whose cost grows with the cluster's tablets, unless a founder fails to answer.
func (c *Client) WaitCreated(ctx context.Context, t *catalog.Table, version uint64) error {
	leaders := c.awaitFounders(ctx, t) // Meanwhile, watch reads the metadata.
	if err := c.SyncVersion(ctx, version); err != nil {
		return err
	}
	if _, ok := c.Current().TableByID(t.ID); ok && len(leaders) == len(t.Tablets) && c.Monitor.reports.lead(t.ID, leaders) {
		c.Monitor.publish()
		return nil
	}
	return c.pollLeaders(ctx, t, version)
}

// founderWait bounds the wait for the first replica of a tablet. After that, another replica campaigns.
const founderWait = 400 * time.Millisecond

// awaitFounders waits until the first replica of each leaderless tablet of a table has a leader, and returns the
// leaders. It omits the tablets whose first replica reports none in time.
func (c *Client) awaitFounders(ctx context.Context, t *catalog.Table) map[catalog.TabletID]catalog.NodeID {
	snap, founded := c.Current(), map[catalog.NodeID][]catalog.TabletID{}
	for _, tablet := range t.Tablets {
		if snap.Leader(tablet.ID) == 0 {
			founded[tablet.Replicas[0].Node] = append(founded[tablet.Replicas[0].Node], tablet.ID)
		}
	}
	// Among many tablets, the status rounds after a timeout would delay a busy founder further.
	wait := min(founderWait+4*(snap.statusPause()-statusPause), MetaTimeout)
	ctx, cancel := context.WithTimeout(ctx, wait+statusPause)
	defer cancel()
	var asking sync.WaitGroup
	replies := make([]metastore.LeadersReply, len(snap.Meta.Nodes))
	for i, n := range snap.Meta.Nodes {
		if len(founded[n.ID]) == 0 || c.Monitor.silence(n.FlightAddress) > 0 || snap.withdrawn(n.ID) {
			continue
		}
		asking.Go(func() {
			request := metastore.AwaitLeaders{Tablets: founded[n.ID], WaitMillis: wait.Milliseconds()}
			if err := c.MetaAt(ctx, []string{n.FlightAddress}, request, &replies[i]); err != nil {
				c.log.Debug("waiting for the leaders of new tablets", "worker", n.FlightAddress, "err", err)
			}
		})
	}
	asking.Wait()
	leaders := map[catalog.TabletID]catalog.NodeID{}
	for _, reply := range replies {
		maps.Copy(leaders, reply.Leaders)
	}
	return leaders
}

// pollLeaders repeats status rounds until every current tablet of a table has a leader. A worker
// starts its replicas one by one, so the wait goes on while tablets gain leaders.
func (c *Client) pollLeaders(ctx context.Context, t *catalog.Table, version uint64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(tabletsTimeout, func() { cancel(context.DeadlineExceeded) })
	defer stalled.Stop()
	for wait, most := 10*time.Millisecond, 0; ; wait = min(2*wait, 250*time.Millisecond) {
		_ = c.Monitor.statuses.ask(ctx) // fails only when ctx ends
		snap := c.Current()
		now, ok := snap.TableByID(t.ID)
		if !ok && snap.Version() >= version {
			return sqlstate.New(sqlstate.UndefinedTable, "table %s was dropped while it was being created", t.QualifiedName()).
				WithHint("Create it again if it is still wanted.")
		}
		if ok {
			t = now
		}
		ready := 0
		for _, tablet := range t.Tablets {
			if snap.Leader(tablet.ID) != 0 || snap.LeaderOutOfReach(tablet.ID) {
				ready++
			}
		}
		if ready == len(t.Tablets) {
			return nil
		}
		if ready > most {
			most = ready
			stalled.Reset(tabletsTimeout)
		}
		// A round costs the workers time for each tablet.
		retry.Sleep(ctx, retry.Jitter(max(wait, time.Duration(len(t.Tablets)-ready)*time.Millisecond/2)))
		if err := ctx.Err(); errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
			return flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.CannotConnectNow,
				"table %s was created, but only %d of its %d tablets have a leader after %s", t.QualifiedName(), ready, len(t.Tablets), tabletsTimeout).
				WithHint("Check that a majority of its replicas' workers is up."))
		} else if err != nil {
			return retry.Cause(ctx, err)
		}
	}
}
