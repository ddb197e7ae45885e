package transport

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"skein/consensus/internal/syncutil"
)

const (
	// probeWait is how long a connection must stay open to prove that the process is alive. probes bounds the attempts.
	probeWait  = 100 * time.Millisecond
	probes     = 20
	probePause = 10 * time.Millisecond // between two probes
)

// ProcessGone probes an address and reports whether it refuses connections. It
// probes repeatedly, because an exiting process may still accept a connection and
// then close it.
func ProcessGone(ctx context.Context, address string) bool {
	dialer := net.Dialer{Timeout: handshakeTimeout}
	for range probes {
		conn, err := dialer.DialContext(ctx, "tcp", address)
		if err != nil {
			return errors.Is(err, syscall.ECONNREFUSED)
		}
		err = conn.SetReadDeadline(time.Now().Add(probeWait))
		if err == nil {
			_, err = conn.Read(make([]byte, 1)) // A node sends nothing before it has received a hello.
		}
		_ = conn.Close() // nothing was sent
		timeout := net.Error(nil)
		if err == nil || errors.As(err, &timeout) && timeout.Timeout() || !syncutil.Sleep(ctx, probePause) {
			return false
		}
	}
	return false
}
