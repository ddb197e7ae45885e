package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/sqlstate"
)

// cancelTimeout bounds one cancel request to a worker.
const cancelTimeout = 5 * time.Second

// Cancel cancels a statement on any gateway and reports whether it was running.
// Only superusers may cancel the statements of other users.
func (c *Coordinator) Cancel(ctx context.Context, id string) (bool, error) {
	if found, err := c.cfg.Registry.CancelAs(c.cluster.Signer.Caller(ctx), id); found || err != nil {
		return found, err
	}
	found, err := c.CancelRemote(ctx, id)
	if found && !c.cluster.Signer.Caller(ctx).Superuser { // Other replicas could serve its direct endpoints.
		if err := c.revoke(ctx, id); err != nil {
			c.log.Warn("a cancel did not reach all workers", "query_id", id, "err", err)
		}
	}
	return found, err
}

// CancelRemote cancels another gateway's statement, and reports whether it has found that. If not, and a worker was
// unreachable, it returns an error.
//
// A statement that shares the run of an identical one has no fragments, or may be about to give up its own. Its gateway
// is therefore always told. The caller waits for that only if the workers know nothing of the statement.
func (c *Coordinator) CancelRemote(ctx context.Context, id string) (bool, error) {
	found, err := c.cancelOnWorkers(ctx, id)
	if !cluster.IsID(id) || c.CancelOnGateways == nil || sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege {
		return found, err
	}
	if found {
		who := c.cluster.Signer.Caller(ctx)
		c.cfg.Background.Go(func() { c.tellGateways(cluster.WithCaller(c.life, who), id) })
		return true, nil
	}
	found, gatewayErr := c.CancelOnGateways(ctx, id)
	if found {
		return true, nil
	}
	return false, cmp.Or(gatewayErr, err)
}

func (c *Coordinator) tellGateways(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(ctx, cancelTimeout)
	defer cancel()
	if _, err := c.CancelOnGateways(ctx, id); err != nil {
		c.log.Debug("a cancel did not reach the other gateways", "query_id", id, "err", err)
	}
}

// cancelOnWorkers reports whether any worker had a fragment of a statement. If none had and one was unreachable, it
// returns an error.
func (c *Coordinator) cancelOnWorkers(ctx context.Context, id string) (bool, error) {
	if !cluster.IsID(id) {
		return false, nil
	}
	envelope, err := c.cluster.Signer.Sign(ctx, id)
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, cancelTimeout)
	defer cancel()
	var found atomic.Int64
	var group errgroup.Group
	for _, n := range c.cluster.Current().Meta.InUse() {
		group.Go(func() error {
			conn, err := c.cluster.Workers().Conn(n.FlightAddress)
			if err != nil {
				return err
			}
			fragments, err := conn.CancelStatement(ctx, id, errCancelledByUser.Message, envelope)
			if err != nil {
				return fmt.Errorf("asking worker %s to cancel statement %s: %w", n.FlightAddress, id, err)
			}
			found.Add(int64(fragments))
			return nil
		})
	}
	err = group.Wait()
	if found.Load() > 0 {
		return true, nil
	}
	if sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege {
		return false, err
	}
	if err != nil {
		return false, sqlstate.New(sqlstate.ConnectionFailure, "cannot determine whether statement %s is running: %w", id, err).
			WithHint("Cancel it through the gateway that runs it, or retry.")
	}
	return false, nil
}

// cancelAt cancels a query on a worker. It retries if the request may have been lost, because unread fragments would
// otherwise stay until their lease expires. It stops retrying when the gateway closes. After each attempt it calls
// tried with the worker's report, or with nil.
func (c *Coordinator) cancelAt(q startedQuery, tried func(*pb.Usage)) {
	attempts := 0
	err := retry.Keeping.Do(c.life, retry.Delay(retry.BaseDelay), func(retry.Attempt) (bool, error) {
		attempts++
		report, err := c.tryCancel(q)
		tried(report)
		return err != nil && maybeUndelivered(err) && c.cluster.Current().Meta.NodeAt(q.addr) != 0, err
	})
	if err != nil && !errors.Is(err, context.Canceled) {
		c.log.LogAttrs(c.life, slog.LevelDebug, "cancel did not reach the worker", slog.Int("attempts", attempts),
			slog.String("query_id", q.id), slog.String("worker", q.addr), slog.Any("err", err))
	}
}

func (c *Coordinator) tryCancel(q startedQuery) (*pb.Usage, error) {
	ctx, cancel := context.WithTimeout(context.Background(), cancelTimeout)
	defer cancel()
	conn, err := c.cluster.Workers().Conn(q.addr)
	if err != nil {
		return nil, err
	}
	return conn.CancelWithUsage(ctx, q.id, "the coordinator ended the query", q.authorization)
}

// maybeUndelivered reports whether a request may not have reached a worker, as opposed to being refused.
func maybeUndelivered(err error) bool {
	return flightproto.ReasonOf(err) == flightproto.Unavailable || errors.Is(err, context.DeadlineExceeded)
}
