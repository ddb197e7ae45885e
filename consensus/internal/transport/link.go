package transport

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"skein/consensus/internal/syncutil"
)

const (
	// refusedBackoff is the pause before redialing an address that refused the connection. errorBackoff is the pause
	// after any other failure, such as a timeout, a bad certificate or a peer that hangs up.
	refusedBackoff = 50 * time.Millisecond
	errorBackoff   = time.Second
	// userTimeout is how long sent data may stay unacknowledged before the connection is closed.
	userTimeout = 5 * time.Second
)

// link is a connection to an address that reconnects automatically. It drops messages while the peer is unreachable,
// which Raft tolerates, and never reports a failure to dragonboat. dragonboat's own handling would resume sending only
// seconds after the peer is back. It would also detect a closed connection only by losing messages on it, such as the
// votes of a node that restarted just before a leader died.
//
// A link is used by one goroutine.
type link struct {
	transport *Transport
	ctx       context.Context // dragonboat's context for connection attempts
	address   string

	conn        *connection // nil for none
	connectedAt time.Time
	ended       chan struct{} // closed when conn has been closed by either side
	watching    sync.WaitGroup
	next        time.Time // the earliest time of the next connection attempt
	bulkAt      time.Time // when it last sent bulkBytes at once
}

var _ raftio.IConnection = (*link)(nil)

// SendMessageBatch implements raftio.IConnection. It never fails.
func (l *link) SendMessageBatch(batch raftpb.MessageBatch) error {
	if l.transport.halted.Load() {
		return nil
	}
	if l.transport.superseded != nil {
		batch.Requests = without(batch.Requests, l.transport.superseded)
	}
	for i := 0; i < len(batch.Requests) && l.transport.sending != nil; i++ {
		l.transport.sending(&batch.Requests[i])
	}
	if onlyHeartbeats(batch.Requests) && l.sharesHeartbeats() {
		batch.Requests = l.transport.heartbeats.share(l.address, batch.Requests)
		if len(batch.Requests) == 0 {
			return nil
		}
	} else if batch.SizeUpperLimit() >= bulkBytes {
		defer func() { l.bulkAt = time.Now() }()
	}
	l.send(func(c *connection) error { return c.SendMessageBatch(batch) })
	return nil
}

// send calls write with a connection, and reports whether that has succeeded.
func (l *link) send(write func(*connection) error) bool {
	for range 2 { // The existing connection may turn out to be closed.
		if l.conn != nil && l.broken() {
			l.Close()
		}
		if l.conn == nil && !l.connect() {
			return false
		}
		err := write(l.conn)
		if err == nil {
			return true
		}
		l.transport.log.Info("sending Raft messages failed", "to", l.address, "error", err)
		l.Close()
		l.transport.lost(l.address) // The reader may not have seen the end of the connection before Close.
	}
	return false
}

// broken reports whether the connection has ended, or leads to a node that a recovery has removed.
func (l *link) broken() bool {
	return syncutil.IsClosed(l.ended) || l.transport.book.IsLost(l.conn.peer)
}

// connect dials the peer, unless the link is backing off.
func (l *link) connect() bool {
	if time.Now().Before(l.next) {
		return false
	}
	conn, err := l.transport.connect(l.ctx, l.address)
	l.transport.recordReachability(l.address, err)
	if err != nil {
		l.next = time.Now().Add(errorBackoff)
		if errors.Is(err, syscall.ECONNREFUSED) {
			l.next = time.Now().Add(refusedBackoff)
		}
		return false
	}
	ended := make(chan struct{})
	l.conn, l.ended, l.connectedAt = conn, ended, time.Now()
	l.watching.Go(func() {
		// The peer sends nothing after its hello, so this read returns when the connection ends.
		_, err := conn.conn.Read(make([]byte, 1))
		close(ended)
		if !errors.Is(err, net.ErrClosed) {
			l.transport.lost(l.address)
		}
	})
	return true
}

// Close implements raftio.IConnection.
func (l *link) Close() {
	if l.conn == nil {
		return
	}
	if time.Since(l.connectedAt) < errorBackoff { // A short-lived connection suggests that the peer refuses this node.
		l.next = l.connectedAt.Add(errorBackoff)
	}
	l.conn.Close()
	l.watching.Wait()
	l.conn = nil
}
