package twophase

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
)

// fencePoll is the pause while a tablet has prepared transactions.
const fencePoll = 20 * time.Millisecond

// Fence stops the writes that began before a table was locked. When it returns, each
// of them has either committed below the gateway's clock or will never commit. Fence returns
// the timestamp of the table's last commit.
func (c *Client) Fence(ctx context.Context, locked *catalog.Table) (uint64, error) {
	last := make([]uint64, len(locked.Tablets))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(Parallelism)
	for i, tablet := range locked.Tablets {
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
					last[i] = resp.GetCommitTimestamp()
					return c.cluster.Clock.Follow(last[i])
				}
				retry.Sleep(ctx, fencePoll)
			}
		})
	}
	err := group.Wait()
	return slices.Max(last), err
}
