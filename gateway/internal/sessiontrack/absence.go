package sessiontrack

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/gateway/internal/presence"
)

// absenceInterval is how often a gateway looks for clients without a connection. It rarely coincides with the other
// intervals, whose rounds skip a pinned client.
const absenceInterval = 430 * time.Millisecond

// Holding says what a session takes from other clients.
type Holding int

const (
	// HoldsNothing is for a session with at most settings and prepared statements.
	HoldsNothing Holding = iota
	// HoldsObjects is for temporary tables, cursors, and a transaction that has not read or written.
	HoldsObjects
	// HoldsLocks is for locks and snapshots.
	HoldsLocks
	// HoldsShared is for a session whose transaction another client uses by its handle.
	HoldsShared
)

// Seen notes the connection of a call that may not ask for its session.
func (t *Tracker) Seen(ctx context.Context, id, user string) {
	t.mu.Lock()
	c := t.active[identity{id, user}]
	t.mu.Unlock()
	if c != nil {
		c.presence.Seen(ctx)
	}
}

// Disconnected returns the number of clients that hold locks, and have yet to reconnect.
func (t *Tracker) Disconnected() int { return int(t.disconnected.Load()) }

// releaseAbsent frees what the clients hold that have not reconnected in time. It needs no quorum, because their
// records keep the state until a call has reported its loss.
func (t *Tracker) releaseAbsent(ctx context.Context) {
	var disconnected atomic.Int64
	var closers errgroup.Group
	closers.SetLimit(maxWriters)
	for _, c := range t.pinUnconnected() {
		closers.Go(func() error {
			defer t.unpin(c)
			ctx, cancel := context.WithTimeout(ctx, absenceInterval) // The turn's holder may be waiting for the meta group.
			defer cancel()
			return c.inTurn(ctx, func() error {
				if c.releaseIfAbsent() {
					disconnected.Add(1)
				}
				return nil
			})
		})
	}
	_ = closers.Wait() // The next round finds a skipped client again.
	t.disconnected.Store(disconnected.Load())
}

func (t *Tracker) pinUnconnected() (pinned []*client) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.active {
		if status := c.presence.Status(); status == presence.Disconnected || status.Absent() {
			c.pins++
			pinned = append(pinned, c)
		}
	}
	return pinned
}

// releaseIfAbsent ends or suspends the session of an absent client. It reports whether locks wait for the client's return.
func (c *client) releaseIfAbsent() (blocks bool) {
	if c.session == nil || c.session.Closed() {
		return false
	}
	switch status, holds := c.presence.Status(), c.cfg.Sessions.HoldingOf(c.session); {
	case !status.Absent() || holds == HoldsShared:
		return status == presence.Disconnected && holds == HoldsLocks
	case holds == HoldsLocks, holds == HoldsObjects && status == presence.Gone:
		c.held = c.held.Union(c.cfg.Sessions.StateOf(c.session))
		c.loseSession()
	default:
		c.cfg.Sessions.Suspend(c.session)
	}
	c.presence.Forget()
	return false
}
