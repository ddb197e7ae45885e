package cluster

import (
	"context"
	"sync"
)

// incompatible names the workers whose compatibility version is not adjacent, or returns nil.
func (c *Client) incompatible() error {
	return c.workers.pool.Incompatible("this gateway", c.allAddresses())
}

// Refusal returns why the gateway cannot serve any request, or nil. Either its workers have come to run another
// cluster, or it has no metadata because their release is incompatible.
func (c *Client) Refusal() error {
	if len(c.Current().Meta.Nodes) > 0 {
		return c.snapshots.replaced.err(c.Current().Version())
	}
	return c.incompatible()
}

// checkVersions logs each change in the set of incompatible workers. Status polls reach
// only the workers in the metadata, so until that is known it contacts the seeds itself.
// Only status rounds call it.
func (c *Client) checkVersions(ctx context.Context) {
	if len(c.Current().Meta.Nodes) == 0 {
		ctx, cancel := context.WithTimeout(ctx, slowStatusTimeout)
		defer cancel()
		var all sync.WaitGroup
		for _, addr := range c.seeds {
			if conn, err := c.workers.Conn(addr); err == nil {
				all.Go(func() { conn.Probe(ctx) })
			}
		}
		all.Wait()
	}
	before := c.logged
	c.logged = ""
	if err := c.incompatible(); err != nil {
		c.logged = err.Error()
		if c.logged != before {
			c.log.Error("refusing workers of an incompatible release", "err", err)
		}
	}
}
