package twophase

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
)

const (
	// fenceParallelism bounds the tablets that are fenced at a time.
	fenceParallelism = 16
	// fencePoll is the pause while a tablet has prepared transactions.
	fencePoll = 20 * time.Millisecond
)

// Fence stops the writes that began before a table was locked. When it returns, each
// of them has either committed below the gateway's clock or will never commit.
func (c *Client) Fence(ctx context.Context, locked *catalog.Table) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(fenceParallelism)
	for _, tablet := range locked.Tablets {
		group.Go(func() error {
			request := &pb.TransactRequest{
				Step: pb.TransactRequest_FENCE, TransactionId: cluster.NewID(), TabletId: uint64(tablet.ID), WriteEpoch: locked.Lock.Epoch,
			}
			for {
				resp, _, err := c.Step(ctx, c.cluster.Current(), request)
				if err != nil {
					return err
				}
				if resp.GetOutcome() == pb.TransactResponse_COMMITTED {
					return c.pass(ctx, resp.GetCommitTimestamp())
				}
				retry.Sleep(ctx, fencePoll)
			}
		})
	}
	return group.Wait()
}

// pass returns when the gateway's clock is above a timestamp. It has to wait only if
// the timestamp is too far ahead for the clock to follow.
func (c *Client) pass(ctx context.Context, timestamp uint64) error {
	for c.cluster.Observe(timestamp); c.cluster.Now() <= timestamp && ctx.Err() == nil; {
		retry.Sleep(ctx, fencePoll)
	}
	return ctx.Err()
}
