package cluster

import (
	"context"
	"time"

	"skein/gateway/internal/retry"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
)

const (
	// maxHoldLag is the age of a hold from which its follower is not expected to catch up soon.
	maxHoldLag = 15 * time.Second
	// holdInterval is the pause between two looks at the holds.
	holdInterval = 100 * time.Millisecond
)

// HeldFrom is metastore.HeldFrom with the present state of the chains.
func HeldFrom(ctx context.Context, c *Client) (uint64, error) {
	if len(c.Current().Meta.Chains) == 0 {
		return 0, nil
	}
	err := c.replicas.ask(ctx)
	return metastore.HeldFrom(c.Current().Meta, c.Clock.Now()), err
}

// AwaitArchives waits until no archive holds history from before a timestamp, and returns 0. If a hold lags too far to
// wait for, it returns that hold.
func AwaitArchives(ctx context.Context, c *Client, timestamp uint64) (uint64, error) {
	for ; ctx.Err() == nil; retry.Sleep(ctx, holdInterval) {
		held, err := HeldFrom(ctx, c)
		if err != nil || held == 0 || held >= timestamp {
			return 0, err
		}
		if hlc.Add(held, maxHoldLag) < c.Clock.Now() {
			return held, nil
		}
	}
	return 0, context.Cause(ctx)
}
