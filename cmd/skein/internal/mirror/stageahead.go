package mirror

import (
	"context"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"skein/internal/cli/client"
)

const (
	// minTablesAhead is the number of new tables from which on further sessions pay off.
	minTablesAhead = 32
	// creators is the number of those sessions. Creating a table mostly waits for Skein's log and leases.
	creators = 8
)

// createAhead creates the staging tables of many new tables concurrently. It assumes that they are small, and openStaging
// replaces those of large ones. After an error it leaves the rest to openStaging, which reports errors by table.
func (c *copier) createAhead(ctx context.Context, tables map[*entry]*table) {
	if len(tables) < minTablesAhead {
		return
	}
	queue := make(chan *table, len(tables))
	for e, t := range tables {
		if e.Table == nil && !slices.ContainsFunc(t.Columns, func(c column) bool { return c.Target.Enum }) && c.ensureSchema(ctx, t) == nil {
			queue <- t
		}
	}
	close(queue)
	c.unused = map[client.Table]bool{}
	var mu sync.Mutex
	var group errgroup.Group
	for range min(creators, len(queue)) {
		group.Go(func() error {
			session, err := openTarget(ctx, c.target.options, c.target.marker)
			if err != nil {
				return err
			}
			defer session.close()
			for t := range queue {
				name, _ := c.stagingName(t, false)
				if err := session.create(ctx, name, t.Columns, t.key()); err != nil {
					return err
				}
				mu.Lock()
				c.existing[name], c.unused[name] = "", true
				mu.Unlock()
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil && ctx.Err() == nil {
		c.logf("creating the remaining tables one by one: %v", err)
	}
}

// ensureSchema creates the schema that a table has in Skein, unless this copy has already seen it.
func (c *copier) ensureSchema(ctx context.Context, t *table) (err error) {
	if name := c.target.tableOf(t).Schema; !c.schemas[name] {
		err = c.target.createSchema(ctx, name)
		c.schemas[name] = err == nil
	}
	return err
}
