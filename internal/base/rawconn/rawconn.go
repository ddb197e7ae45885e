// Package rawconn makes the reads and writes of TCP connections cheaper for a process that is often idle.
//
// Go announces every system call to its scheduler, because the call might block. That wakes the runtime's monitor thread,
// which then polls every 20 µs, and hands the caller's processor to another thread if the call takes longer. For a
// small message this costs more than the message. Go's sockets never block, so this package calls them directly. It
// waits in Go's poller as usual, so deadlines and Close work as before.
//
// A connection fails once data that it has sent stays unacknowledged for its user timeout. gRPC sets that option itself,
// but only on a plain net.TCPConn. A timeout of 0 keeps the system's default.
package rawconn

import (
	"context"
	"errors"
	"net"
	"time"
)

// Dial connects to a TCP address.
func Dial(ctx context.Context, address string, userTimeout time.Duration) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	tcp := conn.(*net.TCPConn)
	if err := setUserTimeout(tcp, userTimeout); err != nil {
		return nil, errors.Join(err, tcp.Close())
	}
	return wrap(tcp), nil
}

// Listener returns a listener that gives the TCP connections of l the behaviour of this package.
func Listener(l net.Listener, userTimeout time.Duration) net.Listener {
	return listener{l, userTimeout}
}

type listener struct {
	net.Listener
	userTimeout time.Duration
}

func (l listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn, err
	}
	_ = setUserTimeout(tcp, l.userTimeout) // It fails only for a broken connection, which must not end the server.
	return wrap(tcp), nil
}
