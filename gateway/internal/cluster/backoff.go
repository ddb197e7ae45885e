package cluster

import (
	"context"
	"errors"

	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
)

// Pause returns the retry.Pause of a statement that may find a table locked. After an error from Locked, it
// waits until the lock is released. After any other error, it is Backoff. The waiter may be nil.
func (c *Client) Pause(state stmtstate.State, waiter LockWaiter) retry.Pause {
	return func(ctx context.Context, doublings int, cause error) error {
		if locked, ok := errors.AsType[lockedError](cause); ok {
			return c.AwaitUnlocked(ctx, state, waiter, locked.table)
		}
		return c.Backoff(ctx, doublings, cause)
	}
}

// Backoff is a retry.Pause that waits, and then refreshes the metadata and the workers' status. If cause shows
// stale metadata, it reads from the quorum, because another replica may be stale too. It fails only when ctx ends.
func (c *Client) Backoff(ctx context.Context, doublings int, cause error) error {
	if err := retry.Delay(retry.BaseDelay)(ctx, doublings, cause); err != nil {
		return err
	}
	if !retry.IsStale(cause) || c.quorum.ask(ctx) != nil {
		if err := c.replicas.ask(ctx); err != nil {
			c.log.Debug("refreshing metadata before another attempt", "err", err)
		}
	}
	_ = c.Monitor.statuses.ask(ctx) // fails only when ctx ends
	return nil
}
