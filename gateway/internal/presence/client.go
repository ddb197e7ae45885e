// Package presence finds out from its network connections whether a Flight client has gone.
//
// A connection's end alone does not prove that. A driver reconnects at its next call, and a gRPC proxy opens and closes
// connections as it likes. See docs/internals/sessions.md.
package presence

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// quietAfter is less than the time that a ping needs to end the connection of a sleeping host.
	quietAfter = 30 * time.Second
	// driverIdle is a little less than the time after which gRPC's libraries close an unused connection of a live client.
	driverIdle = 29 * time.Minute
)

// Status is what is known of a client.
type Status int

const (
	// Unknown is for a client whose connections say nothing about it.
	Unknown Status = iota
	// Connected is for a client with an open connection.
	Connected
	// Disconnected is for a client that still has time to reconnect.
	Disconnected
	// Dormant is Gone for a client that was idle before. Its host may only be asleep.
	Dormant
	// Gone is for a client that has not reconnected in time.
	Gone
)

// Present reports whether the client has a connection, or time to make one.
func (s Status) Present() bool { return s == Connected || s == Disconnected }

// Absent reports whether the client's time to reconnect is over.
func (s Status) Absent() bool { return s == Dormant || s == Gone }

// Client follows the connections of one client. It is safe for concurrent use, and its zero value is Unknown.
type Client struct {
	mu          sync.Mutex
	connections []*connection // those that were open when it last used a new one
	forwarded   bool          // its newest connection is a proxy's
	reuses      bool          // one of its connections had several calls, which those of a proxy without a pool never have
}

// Seen notes the connection of a call.
func (c *Client) Seen(ctx context.Context) {
	conn, _ := ctx.Value(connectionKey{}).(*connection)
	if conn == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reuses = c.reuses || conn.read().calls > 1
	if !slices.Contains(c.connections, conn) {
		c.dropClosed()
		c.connections, c.forwarded = append(c.connections, conn), isForwarded(ctx)
	}
}

// Forget makes a client without an open connection Unknown until its next call.
func (c *Client) Forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dropClosed()
}

func (c *Client) dropClosed() {
	c.connections = slices.DeleteFunc(c.connections, func(conn *connection) bool { return !conn.read().closed.IsZero() })
}

// Status returns the present status.
func (c *Client) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	var last usage
	for _, conn := range c.connections {
		switch u := conn.read(); {
		case u.closed.IsZero():
			return Connected
		case u.closed.After(last.closed):
			last = u
		}
	}
	behindProxy := c.forwarded || !c.reuses
	switch {
	case last.closed.IsZero() || behindProxy || last.silence >= driverIdle:
		return Unknown
	case time.Since(last.closed) < last.grace:
		return Disconnected
	case last.silence >= quietAfter:
		return Dormant
	}
	return Gone
}
