package twophase

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/internal/base/growstack"
	"skein/internal/base/parallel"
	"skein/sqlstate"
)

// Client sends the steps of transactions to tablets. It is safe for concurrent use.
type Client struct {
	cluster *cluster.Client
	log     *slog.Logger
}

// stepRetries retries for twice as long as usual, because a failed step may leave the outcome unknown.
var stepRetries = retry.Policy{Attempts: retry.MaxAttempts + 1, Doublings: retry.MaxAttempts, KeepError: true}

// New returns a Client.
func New(c *cluster.Client, log *slog.Logger) *Client { return &Client{cluster: c, log: log} }

// Step sends one step to a tablet, and tries its replicas until one answers. It also returns the address of that
// worker. If the tablet was split or merged, BEGIN, TRUNCATE, FENCE and an inline write fail. Other steps go to the successor, which has
// the tablet's outcomes. Step signs a request that has no authorization, with one that covers no write.
//
// # Ambiguous outcomes
//
// An attempt that ends as Unavailable may have been applied. From then on, only the tablet's own verdict (see
// isOutcome) counts as a definite failure. Any other error is marked with retry.Ambiguous, because one worker's refusal
// to propose the step says nothing about the earlier attempt. Retrying is safe because steps are idempotent.
func (c *Client) Step(ctx context.Context, snap *cluster.Snapshot, req *pb.TransactRequest) (*pb.TransactResponse, string, error) {
	var err error
	growstack.Now() // A worker in this process runs the step on this goroutine, which is often new.
	if req.GetAuthorization() == nil {
		if req.Authorization, err = c.cluster.Signer.Sign(ctx, req.GetTransactionId()); err != nil {
			return nil, "", err
		}
	}
	var resp *pb.TransactResponse
	tablet, addr, lost := catalog.TabletID(req.GetTabletId()), "", false
	begins := req.GetStep() == pb.TransactRequest_BEGIN || req.GetStep() == pb.TransactRequest_TRUNCATE || req.GetStep() == pb.TransactRequest_FENCE ||
		req.GetWrite() != nil
	err = stepRetries.Do(ctx, c.cluster.Backoff, func(a retry.Attempt) (again bool, err error) {
		if a.Cause != nil {
			snap = c.cluster.Current()
		}
		if now := snap.Meta.Follow(tablet); len(now) > 0 && !begins {
			tablet = now[0]
			req.TabletId = uint64(tablet)
		}
		if resp, addr, err = c.stepOnce(ctx, snap, tablet, req); err == nil {
			return false, nil
		}
		lost = lost || flightproto.ReasonOf(err) == flightproto.Unavailable
		// After an ambiguous attempt, keep trying until the tablet reports an outcome.
		again = ctx.Err() == nil && (retry.IsTransient(err) || lost && !isOutcome(err)) && !(begins && retry.NeedsReplan(err))
		again = again && !c.cluster.Workers().AllHung(snap, tablet)
		return again, fmt.Errorf("transaction step %s on tablet %d at worker %s: %w", req.GetStep(), tablet, addr, err)
	})
	switch {
	case err == nil:
		c.cluster.Clock.Observe(resp.GetClock())
		return resp, addr, nil
	case lost && (retry.IsTransient(err) || !isOutcome(err)):
		return nil, "", retry.Ambiguous(err)
	}
	return nil, "", err
}

// isOutcome reports whether an error is the tablet's verdict on a transaction: a constraint violation or an abort.
// Other errors only say why a worker did not run the step.
func isOutcome(err error) bool {
	code := string(sqlstate.CodeOf(err))
	return strings.HasPrefix(code, "23") || strings.HasPrefix(code, "40")
}

func (c *Client) stepOnce(ctx context.Context, snap *cluster.Snapshot, tablet catalog.TabletID, req *pb.TransactRequest) (*pb.TransactResponse, string, error) {
	addr, err := c.cluster.Workers().Place(snap, tablet)
	if err != nil {
		return nil, "", err
	}
	conn, err := c.cluster.Workers().Conn(addr)
	if err != nil {
		return nil, addr, err
	}
	asking, cancel := timeout(ctx, req.GetStep())
	defer cancel()
	resp, err := conn.TransactIn(asking, snap.Meta.Compatibility, req)
	if err != nil && asking.Err() != nil && ctx.Err() == nil {
		err = flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "worker %s has not answered in time", addr))
	}
	if err != nil {
		c.cluster.Workers().ReportError(addr, err)
	}
	return resp, addr, err
}

// timeout limits one attempt of a step that decides or queries an outcome to a third of the remaining time, so that
// other replicas can be tried if a worker hangs. The retry is harmless if the worker was only slow. Other steps have no
// limit, because their checks take as long as the data requires.
func timeout(ctx context.Context, step pb.TransactRequest_Step) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		switch step {
		case pb.TransactRequest_COMMIT, pb.TransactRequest_ABORT, pb.TransactRequest_END:
			return context.WithTimeout(ctx, time.Until(deadline)/3)
		}
	}
	return context.WithCancel(ctx)
}

// Parallelism bounds a transaction's steps in flight. It is enough to fill the workers' batched log writes, and leaves
// room for their heartbeats.
const Parallelism = 128

// notifyAll calls notify for n tablets, each with a timeout. notify reports whether its tablet has answered. If no
// tablet has answered for a whole timeout, the remaining tablets are skipped.
func notifyAll(ctx context.Context, n int, timeout time.Duration, notify func(ctx context.Context, i int) bool) {
	began := time.Now()
	var answered atomic.Int64 // how long after began
	_ = parallel.Each(n, Parallelism, func(i int) error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if notify(ctx, i) {
			answered.Store(int64(time.Since(began)))
		} else if time.Since(began)-time.Duration(answered.Load()) >= timeout {
			return context.DeadlineExceeded
		}
		return nil
	})
}

// abortTimeout bounds the abort of one tablet.
const abortTimeout = 5 * time.Second

// Staged names what a transaction or subtransaction may have on one tablet.
type Staged struct {
	Txn    string
	Tablet catalog.TabletID
}

// Abort aborts transactions on tablets. An unreachable tablet aborts by itself after the heartbeats have stopped.
func (c *Client) Abort(snap *cluster.Snapshot, all []Staged) {
	notifyAll(context.Background(), len(all), abortTimeout, func(ctx context.Context, i int) bool {
		_, _, err := c.Step(ctx, snap, &pb.TransactRequest{
			Step: pb.TransactRequest_ABORT, TransactionId: all[i].Txn, TabletId: uint64(all[i].Tablet),
			Since: c.cluster.Clock.Now(), // above the Since of any step in flight
		})
		if err != nil {
			c.log.Info("abort did not reach the tablet", "txn", all[i].Txn, "tablet", all[i].Tablet, "err", err)
		}
		return err == nil
	})
}
