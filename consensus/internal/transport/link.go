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
	// refusedBackoff is the time between two looks for a node whose process is away, and
	// strangePause that where something else is wrong: a network without an answer, a
	// certificate, a peer that hangs up.
	refusedBackoff = 50 * time.Millisecond
	errorBackoff   = time.Second
	// userTimeout is how long a peer's system may acknowledge nothing.
	userTimeout = 5 * time.Second
)

// link carries messages to an address for as long as the library wants. What is
// sent while the node there is away is dropped, which Raft is made for. The library
// has a way of its own to do without such a node, but returns to it seconds after it
// is back, and finds out that a connection has ended by losing messages on it: votes
// for instance, if that other node was restarted just before a leader died.
//
// A link is used by one goroutine.
type link struct {
	transport *Transport
	ctx       context.Context // of the library's attempts to connect
	address   string

	conn        *connection   // nil for none
	connectedAt time.Time     // when conn was
	ended       chan struct{} // closed when conn is at its end
	watching    sync.WaitGroup
	next        time.Time // when the node may be looked for again
}

var _ raftio.IConnection = (*link)(nil)

// SendMessageBatch implements raftio.IConnection. It never fails.
func (l *link) SendMessageBatch(batch raftpb.MessageBatch) error {
	if l.transport.halted.Load() {
		return nil
	}
	for i := 0; i < len(batch.Requests) && l.transport.sending != nil; i++ {
		l.transport.sending(&batch.Requests[i])
	}
	for range 2 { // the first connection may turn out to be at its end
		if l.conn != nil && (syncutil.IsClosed(l.ended) || l.transport.book.IsLost(l.conn.peer)) {
			l.Close()
		}
		if l.conn == nil && !l.connect() {
			return nil
		}
		err := l.conn.SendMessageBatch(batch)
		if err == nil {
			return nil
		}
		l.transport.log.Info("sending Raft messages failed", "to", l.address, "error", err)
		l.Close()
	}
	return nil
}

// connect looks for the node, unless it was away a moment ago.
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
		// The peer says nothing after its hello: this returns when the connection ends.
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
	if time.Since(l.connectedAt) < errorBackoff { // the peer may refuse this node
		l.next = l.connectedAt.Add(errorBackoff)
	}
	l.conn.Close()
	l.watching.Wait()
	l.conn = nil
}
