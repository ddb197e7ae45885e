// Package advisorylock holds advisory locks for a gateway's sessions.
//
// The locks are in the meta group, under one lease for the whole gateway. The gateway gives the lease up before the
// meta group can expire it, and then ends every session that held a lock. A paused gateway does that too late, so
// commits pass a cluster.Fence as well.
package advisorylock

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/internal/metastore/advisory"
	"skein/sqlstate"
)

// Client is safe for concurrent use.
type Client struct {
	life        context.Context
	store       store
	trust       time.Duration // how long a lease is relied on after a renewal was sent; 0 if it cannot expire
	syncVersion func(context.Context, uint64) error
	queued      chan struct{} // gets a token when a claim begins to wait
	background  *sync.WaitGroup
	log         *slog.Logger

	// mu also guards the leases, the claims and the Owners.
	mu    sync.Mutex
	lease *lease // nil while the gateway needs none
}

// New returns a Client, which releases all locks when life ends.
func New(life context.Context, workers *cluster.Client, background *sync.WaitGroup, log *slog.Logger) *Client {
	c := &Client{life: life, store: &metaStore{cluster: workers}, trust: leaseTrust, background: background, log: log}
	c.syncVersion, c.queued = workers.SyncVersion, make(chan struct{}, 1)
	if workers.Alone() {
		c.store, c.trust = newMemoryStore(), 0
	}
	return c
}

// List returns the claims of all gateways.
func (c *Client) List(ctx context.Context, r advisory.List) ([]*advisory.Claim, error) {
	asking, cancel := context.WithTimeout(ctx, leaseTrust)
	defer cancel()
	claims, err := c.store.list(asking, r)
	if err != nil {
		return nil, retry.Cause(ctx, errUnreachable(err))
	}
	return claims, nil
}

func errUnreachable(cause error) error {
	return sqlstate.New(sqlstate.ConnectionFailure, "the advisory locks cannot be reached: %v", cause).
		WithHint("Check that a majority of the workers is running, and retry.")
}

// AwaitWaiter returns when a session waits for a lock, or ctx ends. Only one goroutine may call it.
func (c *Client) AwaitWaiter(ctx context.Context) {
	for ctx.Err() == nil && !c.Waited(0) {
		select {
		case <-c.queued:
		case <-ctx.Done():
		}
	}
}

// Waited reports whether a session has been waiting for at least d.
func (c *Client) Waited(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lease != nil {
		for w := range c.lease.waiting {
			if time.Since(w.since) >= d {
				return true
			}
		}
	}
	return false
}

// waiter returns a listed claim if it is this gateway's and still waits. The caller holds mu.
func (c *Client) waiter(listed *advisory.Claim) *claim {
	if l := c.lease; l != nil && l.id == listed.Lease && l.waiting[l.claims[listed.ID]] {
		return l.claims[listed.ID]
	}
	return nil
}

// Interrupt fails the wait for a claim. It ignores the claims of other gateways.
func (c *Client) Interrupt(listed *advisory.Claim, cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.waiter(listed); w != nil {
		w.decide(advisory.Busy, cause)
	}
}

// Overtake lets a claim pass the waiters before it. It ignores the claims of other gateways.
func (c *Client) Overtake(listed *advisory.Claim) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w := c.waiter(listed); w != nil {
		b := w.lease.pending()
		b.Overtake = append(b.Overtake, listed.ID)
	}
}

// checkLease gives up a lease that is overdue, as it is after a pause of the process. The caller holds mu.
func (c *Client) checkLease() {
	if l := c.lease; l != nil && c.trust > 0 && time.Since(l.renewed) >= c.trust {
		l.end(errOverdue)
	}
}
