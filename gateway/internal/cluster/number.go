package cluster

import (
	"context"

	"skein/internal/base/compat"
	"skein/internal/metastore"
)

// NumberTransaction takes a transaction number. When it returns, the gateway's metadata has every change with a lower one.
// A client that reads the catalog next can thus find all that it has not seen by the higher numbers.
func (c *Client) NumberTransaction(ctx context.Context) (uint64, error) {
	if err := c.RequireGate(compat.TransactionNumbers, "the number of a transaction"); err != nil {
		return 0, err
	}
	var reply metastore.TableReply
	if err := c.Meta(ctx, metastore.NumberTransaction{}, &reply); err != nil {
		return 0, err
	}
	c.latestNumber.Store(reply.Number)
	return reply.Number, c.SyncVersion(ctx, reply.Version)
}

// LatestNumber returns the result of one of the last calls of NumberTransaction, or 0.
func (c *Client) LatestNumber() uint64 { return c.latestNumber.Load() }
