package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"skein/internal/base/signon"
)

// watchdog closes the connection to a server that has stopped answering. A deadline on each call could not tell that
// from a long query. gRPC's own pings would end at a proxy, and servers refuse frequent ones.
type watchdog struct {
	timeout time.Duration
	conn    atomic.Pointer[grpc.ClientConn]
	expired atomic.Bool
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// intercept learns the connection, because the Flight client's own Close must not run during a call.
func (w *watchdog) intercept(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, next grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	w.conn.Store(conn)
	return next(ctx, desc, conn, method, opts...)
}

func (w *watchdog) start(c *Client) {
	ctx, cancel := context.WithCancel(context.Background())
	w.cancel = cancel
	w.running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(w.timeout / 2):
			}
			if !w.answers(ctx, c) && w.conn.Load() != nil {
				w.expired.Store(true)
				_ = w.conn.Load().Close() // It fails only if the connection is closed.
				return
			}
		}
	})
}

// answers pings the server. A prompt error is an answer too.
func (w *watchdog) answers(ctx context.Context, c *Client) bool {
	deadline := time.Now().Add(w.timeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	_, err := c.Action(ctx, signon.Action)
	return err == nil || time.Now().Before(deadline)
}

func (w *watchdog) stop() {
	w.cancel()
	w.running.Wait()
}
