package sessiontrack

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	flushInterval = 250 * time.Millisecond
	// watchInterval is how often a gateway looks for sessions whose clients have moved, to free their locks.
	watchInterval = time.Second
	// refreshInterval is how often the record of a live session is written again, so that it is not evicted.
	refreshInterval = 10 * time.Minute
	maxWriters      = 32
	keysPerRead     = 1024
)

// Run maintains the records of clients between their calls, until ctx ends.
func (t *Tracker) Run(ctx context.Context) {
	var watching sync.WaitGroup // A watch may wait for a statement's end, which must not delay a flush.
	watching.Go(func() { repeat(ctx, watchInterval, func() { t.watch(ctx) }) })
	watching.Go(func() { repeat(ctx, absenceInterval, func() { t.releaseAbsent(ctx) }) })
	repeat(ctx, flushInterval, func() { t.flush(ctx, quietTime) })
	watching.Wait()
}

func repeat(ctx context.Context, interval time.Duration, f func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			f()
		}
	}
}

// Close makes all records exact, so that no client hears of a transaction that it has ended.
func (t *Tracker) Close(ctx context.Context) { t.flush(ctx, 0) }

// pinWhere pins the active clients that nobody uses and that meet a condition.
func (t *Tracker) pinWhere(condition func(*client) bool) (pinned []*client) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.active {
		if c.pins == 0 && condition(c) {
			c.pins++
			pinned = append(pinned, c)
		}
	}
	return pinned
}

// flush writes the records that are inexact or old, of the clients whose state has not changed for some time.
func (t *Tracker) flush(ctx context.Context, quiet time.Duration) {
	now := time.Now()
	due := func(c *client) bool {
		old := c.owned && c.held.Any() && now.Sub(c.written) > refreshInterval
		return old || c.needsFlush() && now.Sub(c.changed) >= quiet && now.Sub(c.written) >= quiet
	}
	var writers errgroup.Group
	writers.SetLimit(maxWriters)
	for _, c := range t.pinWhere(due) {
		writers.Go(func() error {
			defer t.unpin(c)
			return c.inTurn(ctx, func() (err error) {
				if due(c) {
					_, err = c.write(ctx, c.exactRecord())
				}
				return err
			})
		})
	}
	_ = writers.Wait() // A failed write is due again later.
}

// watch forgets the sessions that have ended, and ends those whose clients have moved.
func (t *Tracker) watch(ctx context.Context) {
	for _, c := range t.pinWhere(func(c *client) bool { return c.session != nil && c.session.Closed() }) {
		_ = c.inTurn(ctx, func() error { // It fails only when ctx ends.
			c.findSession()
			return nil
		})
		t.unpin(c)
	}
	mayHaveMoved := func(c *client) bool { return c.owned && c.held.Any() && !c.leased() }
	for clients := range slices.Chunk(t.pinWhere(mayHaveMoved), keysPerRead) {
		keys := make([]string, len(clients))
		for i, c := range clients {
			keys[i] = c.key()
		}
		records, err := t.cfg.Records.Get(ctx, keys...)
		for i, c := range clients {
			_ = c.inTurn(ctx, func() error { // After a failure, the next round or the client's next call finds out.
				if err == nil && c.owned && records[i].Version > c.record.Version {
					c.accept(records[i])
				}
				return err
			})
			t.unpin(c)
		}
	}
}
