package storage

import "skein/storage/internal/command"

// holdCounters are the read lease and the closed timestamp that Hold commands have set. They are replicated.
type holdCounters struct {
	holder uint64 // the session that holds the lease
	until  uint64
	closed uint64
}

func (h *holdCounters) hold(c command.Hold) {
	if c.Release {
		if c.Session == h.holder {
			h.until = min(h.until, c.Until)
		}
		return
	}
	if c.Until > 0 && c.Session != h.holder {
		h.closed = max(h.closed, h.until)
		h.holder, h.until = c.Session, 0
	}
	if c.Until > 0 {
		h.until = max(h.until, c.Until)
	}
	h.closed = max(h.closed, c.Closed)
}

// floor returns the timestamp that a command with the bounds b must exceed.
func (h *holdCounters) floor(b command.Bounds) uint64 {
	floor := max(h.closed, b.After)
	if b.Session != h.holder {
		floor = max(floor, h.until)
	}
	return floor
}

// commitFloor is floor for a commit. An ordered commit must also follow the last commit.
func (c *counters) commitFloor(b command.Bounds) uint64 {
	if b.Ordered {
		return max(c.floor(b), c.lastTS)
	}
	return c.floor(b)
}

// Promised returns the closed timestamp for any reader, and for the given session, whose read lease may extend further.
// Only transactions that are already prepared can commit at or below closed. Between closed and own, the session's own
// commits can land too.
func (t *Tablet) Promised(session uint64) (closed, own uint64) {
	h := &t.views.current().hold
	if session == h.holder {
		return h.closed, max(h.closed, h.until)
	}
	return h.closed, h.closed
}

// CommitFloor returns the timestamp that the leases and closed timestamps so far make a session's next commit exceed.
func (t *Tablet) CommitFloor(session uint64) uint64 {
	return t.views.current().hold.floor(command.Bounds{Session: session})
}
