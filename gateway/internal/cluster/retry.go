package cluster

import (
	"context"
)

// Retry calls attempt until it succeeds or reports that its error is final, at most so many times.
// It returns the last error. The pause between attempts doubles at most doublings times.
func (c *Client) Retry(ctx context.Context, attempts, doublings int, attempt func() (again bool, err error)) error {
	for n := 1; ; n++ {
		again, err := attempt()
		if err == nil || !again || n == attempts {
			return err
		}
		if err := c.Backoff(ctx, min(n, doublings), err); err != nil {
			return err
		}
	}
}
