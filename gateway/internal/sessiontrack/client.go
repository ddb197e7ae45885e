package sessiontrack

import (
	"container/list"
	"context"
	"sync/atomic"
	"time"

	"skein/gateway/internal/caller"
	"skein/gateway/internal/presence"
	"skein/gateway/session"
	"skein/internal/metastore/sessionrecord"
)

// client is what a gateway knows of one client.
type client struct {
	cfg *Config
	identity
	terminated atomic.Pointer[session.Session]
	presence   presence.Client

	// The Tracker's mutex guards these two.
	pins int
	idle *list.Element

	// turn guards the rest. It is a channel, because its holder may wait for the meta group. Only who has pinned the
	// client takes it.
	turn chan struct{}

	session *session.Session // or nil
	held    State            // the session's state at the last reply
	lost    State            // what the client has lost, and has not been told of
	changed time.Time        // when held last changed

	token      caller.Token // what the client should send next; zero before its first call
	returned   bool         // the client has sent that token
	knownMarks State        // the marks that this gateway has sent or has accounted for
	staleMarks bool         // as in the record

	record      sessionrecord.Record // as last read or written
	owned       bool                 // no other gateway is known to have served the client since this one has
	dirty       bool                 // a write of the record has failed, or its outcome is unknown
	written     time.Time            // when the last write began
	leaseEnd    time.Time
	exclusiveAt time.Time // when the former gateway's lease has ended
	budgetUsed  time.Time // see spendBudget
}

// inTurn runs f with exclusive access to the client.
func (c *client) inTurn(ctx context.Context, f func() error) error {
	select {
	case c.turn <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-c.turn }()
	return f()
}

// state is what the client believes that it has.
func (c *client) state() State { return c.held.Union(c.lost) }

// closeSession ends the session, without telling the client.
func (c *client) closeSession() {
	if c.session != nil {
		c.cfg.Sessions.Close(c.session)
	}
	c.session, c.held = nil, State{}
}

// loseSession ends the session, and has its state reported as lost.
func (c *client) loseSession() {
	if c.session != nil && c.terminated.Swap(nil) == c.session {
		c.lost.Objects = true
	}
	c.lost = c.state()
	c.closeSession()
}

// findSession notices a session that has expired or was terminated.
func (c *client) findSession() {
	if found := c.cfg.Sessions.Find(c.id, c.user); found != c.session {
		c.loseSession()
		c.session = found
	}
}

// observeSession updates held. A transaction that the gateway has rolled back, with its session or at a shutdown, must
// not pass for one that the client has ended.
func (c *client) observeSession() {
	if c.session == nil {
		return
	}
	switch now := c.cfg.Sessions.StateOf(c.session); {
	case c.session.Closed() || c.cfg.Life.Err() != nil:
		c.held = c.held.Union(now)
		c.loseSession()
	case now != c.held:
		c.held, c.changed = now, time.Now()
	}
}

// leave drops what is out of date once another gateway has served the client.
func (c *client) leave() {
	if c.held.Any() {
		c.closeSession()
	} else if c.session != nil { // It may have results that the client has yet to fetch.
		c.session.WithDrawn(func(d *session.Drawn) { clear(d.Values) })
	}
}

// adopt takes a token of another gateway for the current one.
func (c *client) adopt(token caller.Token) {
	c.token, c.returned, c.knownMarks = token, true, markOf(token)
}

// checkToken compares the token of a call with those that this gateway has sent. confirmed says that the record is current.
func (c *client) checkToken(token caller.Token, confirmed bool) {
	if token == c.token {
		c.returned = true
		return
	}
	unknown := isNewer(token, c.token) || !c.knownMarks.Covers(markOf(token))
	replaced := c.returned && !c.staleMarks && !confirmed && !c.cfg.Alone
	switch {
	case confirmed && c.record.StaleMarks && !isNewer(token, c.token), !unknown && !replaced:
		c.staleMarks = true
	case confirmed && c.record.StaleMarks && c.token.ID == "":
		c.adopt(token)
	default: // Another gateway has sent it, and has left no record.
		if c.staleMarks || !isNewer(token, c.token) {
			c.lost = c.state() // Nothing proves that the client has been told.
		}
		c.leave()
		c.lost = c.lost.Union(markOf(token))
		c.adopt(token)
	}
}
