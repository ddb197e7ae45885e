package auth

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/stats"

	"skein/internal/metastore"
	"skein/sqlstate"
)

// closingGrace is how long a connection beyond the limit waits for another to close. A client's new connection may
// reach the gateway before the close of its old connection does.
const closingGrace = 250 * time.Millisecond

// connections enforces CONNECTION LIMIT. A network connection counts for a user from the user's first call on it until
// it closes. It is a stats.Handler, through which gRPC reports opened and closed connections.
type connections struct {
	mu     sync.Mutex
	open   map[uint64]int // by user id
	closed chan struct{}  // closed and replaced when a count falls
}

// connection is guarded by the mutex of connections.
type connection struct {
	// shared marks the console's connection, which never closes. It counts only during a user's calls.
	shared bool
	users  map[uint64]int // by user id; if shared, the number of running calls. It is nil once the connection has closed.
}

type connectionKey struct{}

// Connect counts a network connection that does not come through gRPC against its user's CONNECTION LIMIT,
// or fails with SQLSTATE 53300. FromContext finds the identity in the returned context. The caller calls
// disconnect when the connection closes.
func (a *Authenticator) Connect(ctx context.Context, id Identity) (_ context.Context, disconnect func(), err error) {
	conn := &connection{users: map[uint64]int{}}
	if _, err := a.connect(context.WithValue(ctx, connectionKey{}, conn), id); err != nil {
		return nil, nil, err
	}
	return context.WithValue(ctx, identityKey{}, id), func() { a.connections.end(conn) }, nil
}

func newConnections() *connections {
	return &connections{open: map[uint64]int{}, closed: make(chan struct{})}
}

func (*connections) TagConn(ctx context.Context, info *stats.ConnTagInfo) context.Context {
	return context.WithValue(ctx, connectionKey{}, &connection{shared: info.LocalAddr.Network() == "bufconn", users: map[uint64]int{}})
}

func (c *connections) HandleConn(ctx context.Context, event stats.ConnStats) {
	if _, ended := event.(*stats.ConnEnd); ended {
		c.end(ctx.Value(connectionKey{}).(*connection))
	}
}

// end stops counting a connection.
func (c *connections) end(conn *connection) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for user := range conn.users {
		c.release(user)
	}
	conn.users = nil
}

func (*connections) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context { return ctx }

func (*connections) HandleRPC(context.Context, stats.RPCStats) {}

func (c *connections) release(user uint64) {
	c.open[user]--
	if c.open[user] == 0 {
		delete(c.open, user)
	}
	close(c.closed)
	c.closed = make(chan struct{})
}

// enter counts the connection of a call for a user, or fails with SQLSTATE 53300. The caller calls leave when
// the call ends.
func (c *connections) enter(ctx context.Context, u metastore.User) (leave func(), err error) {
	conn := ctx.Value(connectionKey{}).(*connection)
	var late <-chan time.Time
	for closed := c.add(conn, u); closed != nil; closed = c.add(conn, u) {
		if late == nil {
			late = time.After(closingGrace)
		}
		select {
		case <-closed:
		case <-late:
			return nil, sqlstate.New(sqlstate.TooManyConnections, "too many connections for role %q: its CONNECTION LIMIT is %d on each gateway", u.Name, *u.ConnectionLimit).
				WithHint("Close another connection. A superuser can change the limit with ALTER ROLE.")
		}
	}
	if !conn.shared {
		return func() {}, nil
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if calls := conn.users[u.ID]; calls > 1 {
			conn.users[u.ID]--
		} else if calls == 1 {
			delete(conn.users, u.ID)
			c.release(u.ID)
		}
	}, nil
}

// add counts a call. If the user is at the limit, it returns a channel that is closed when a retry may succeed.
func (c *connections) add(conn *connection, u metastore.User) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if conn.users == nil { // The call is about to be cancelled.
		return nil
	}
	if conn.users[u.ID] == 0 {
		if u.ConnectionLimit != nil && !u.Superuser && c.open[u.ID] >= *u.ConnectionLimit {
			return c.closed
		}
		c.open[u.ID]++
	}
	conn.users[u.ID]++
	return nil
}
