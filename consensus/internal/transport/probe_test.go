package transport

import (
	"context"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4/config"

	"skein/consensus/internal/consensustest"
)

// TestProbeOfAnExitingProcess plays the answers that a process gives while it closes its sockets.
func TestProbeOfAnExitingProcess(t *testing.T) {
	t.Parallel()
	type answer func() (net.Conn, error)
	fails := func(cause error) answer {
		return func() (net.Conn, error) { return nil, &net.OpError{Op: "dial", Err: cause} }
	}
	closesAfter := func(delay time.Duration) answer {
		return func() (net.Conn, error) {
			own, peer := net.Pipe()
			timer := time.AfterFunc(delay, func() { _ = peer.Close() })
			t.Cleanup(func() { timer.Stop() })
			return own, nil
		}
	}
	for name, tc := range map[string]struct {
		first answer
		gone  bool
	}{
		"refused":            {fails(syscall.ECONNREFUSED), true},
		"reset in the dial":  {fails(syscall.ECONNRESET), true},
		"closed at once":     {closesAfter(0), true},
		"closed after a lag": {closesAfter(150 * time.Millisecond), true},
		"unreachable":        {fails(syscall.EHOSTUNREACH), false},
		"alive":              {closesAfter(time.Hour), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			next := tc.first
			dial := func(context.Context, string, string) (net.Conn, error) {
				now := next
				next = fails(syscall.ECONNREFUSED)
				return now()
			}
			if gone := processGone(consensustest.Context(t), "peer", dial); gone != tc.gone {
				t.Errorf("the process counts as gone: %v", gone)
			}
		})
	}
}

// TestFailedWriteReportsTheDisconnect lets a write notice the end of a connection before the link's reader does.
func TestFailedWriteReportsTheDisconnect(t *testing.T) {
	t.Parallel()
	address := consensustest.FreeAddress(t)
	peer := newTransport(Config{OnDisconnect: func(string) {}})
	peer.Create(config.NodeHostConfig{RaftAddress: address}, nil, nil)
	if err := peer.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := peer.Close(); err != nil {
			t.Error(err)
		}
	}()
	lost := make(chan string, 4)
	own := newTransport(Config{OnDisconnect: func(at string) { lost <- at }})
	own.Create(config.NodeHostConfig{}, nil, nil)
	l := &link{transport: own, ctx: consensustest.Context(t), address: address}
	defer l.Close()
	if l.send(func(*connection) error { return syscall.EPIPE }) {
		t.Fatal("the write has succeeded")
	}
	if len(lost) == 0 {
		t.Error("nobody is told that the connection has ended")
	}
}
