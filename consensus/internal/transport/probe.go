package transport

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"skein/consensus/internal/syncutil"
)

const (
	// probeWait is how long a connection must stay open to prove that the process is alive. An exiting process closes its
	// sockets one after another, which takes a while on a busy machine. The wait delays nothing, because the exit ends it.
	probeWait = 2 * time.Second
	// probes bounds the attempts.
	probes     = 20
	probePause = 10 * time.Millisecond // between two probes
)

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// ProcessGone probes an address and reports whether it refuses connections. It
// probes repeatedly, because an exiting process may still accept a connection and
// then close it.
func ProcessGone(ctx context.Context, address string) bool {
	dialer := net.Dialer{Timeout: handshakeTimeout}
	return processGone(ctx, address, dialer.DialContext)
}

func processGone(ctx context.Context, address string, dial dialFunc) bool {
	for range probes {
		conn, err := dial(ctx, "tcp", address)
		switch {
		case errors.Is(err, syscall.ECONNRESET): // The listener was closed before the dial returned.
		case err != nil:
			return errors.Is(err, syscall.ECONNREFUSED)
		case staysOpen(ctx, conn):
			return false
		}
		if !syncutil.Sleep(ctx, probePause) {
			return false
		}
	}
	return false
}

// staysOpen reports whether the peer keeps a new connection open for probeWait, and closes it.
func staysOpen(ctx context.Context, conn net.Conn) bool {
	closeConn := func() { _ = conn.Close() } // Nothing was sent.
	defer closeConn()
	stop := context.AfterFunc(ctx, closeConn)
	defer stop()
	if conn.SetReadDeadline(time.Now().Add(probeWait)) != nil {
		return false
	}
	_, err := conn.Read(make([]byte, 1)) // A node sends nothing before it has received a hello.
	return err == nil || errors.Is(err, os.ErrDeadlineExceeded)
}
