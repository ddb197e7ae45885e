package presence

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/stats"
)

const (
	// pingInterval is below the idle timeouts of TCP load balancers, so that they keep the connection of a live client.
	pingInterval = 15 * time.Second
	// pingTimeout lets a paused process keep its connection. TCP's user timeout notices a lost host sooner.
	pingTimeout = 65 * time.Second
)

// proxyHeaders are added by gRPC proxies.
var proxyHeaders = []string{"forwarded", "via", "x-forwarded-for", "x-forwarded-proto", "x-real-ip", "l5d-client-id"}

// ServerOptions make a gRPC server follow its connections. grace is how long a client has to reconnect.
// The clients of any other server never leave.
func ServerOptions(transport credentials.TransportCredentials, grace time.Duration) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.Creds(prefaceCredentials{transport}),
		grpc.StatsHandler(handler{grace}), grpc.KeepaliveParams(keepalive.ServerParameters{Time: pingInterval, Timeout: pingTimeout}),
	}
}

// connection is a network connection.
type connection struct {
	mu sync.Mutex
	usage
}

type usage struct {
	calls, running int
	lastCall       time.Time     // when it ended
	closed         time.Time     // zero while the connection is open
	silence        time.Duration // for how long it had no call before it closed
	grace          time.Duration // how long its clients then have to reconnect
}

func (c *connection) read() usage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.usage
}

type connectionKey struct{}

// update changes the usage of a context's connection.
func update(ctx context.Context, f func(*usage)) {
	c := ctx.Value(connectionKey{}).(*connection)
	c.mu.Lock()
	defer c.mu.Unlock()
	f(&c.usage)
}

// handler implements stats.Handler.
type handler struct{ grace time.Duration }

func (handler) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context {
	return context.WithValue(ctx, connectionKey{}, new(connection))
}

func (h handler) HandleConn(ctx context.Context, event stats.ConnStats) {
	if _, ended := event.(*stats.ConnEnd); ended {
		update(ctx, func(u *usage) {
			u.closed, u.grace = time.Now(), h.grace
			if u.running == 0 {
				u.silence = u.closed.Sub(u.lastCall)
			}
		})
	}
}

func (handler) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context { return ctx }

func (handler) HandleRPC(ctx context.Context, event stats.RPCStats) {
	switch event.(type) {
	case *stats.Begin:
		update(ctx, func(u *usage) { u.calls, u.running = u.calls+1, u.running+1 })
	case *stats.End:
		update(ctx, func(u *usage) { u.lastCall, u.running = time.Now(), u.running-1 })
	}
}

// isForwarded reports whether the connection or the headers of a call show a gRPC proxy.
func isForwarded(ctx context.Context) bool {
	var info prefaceInfo
	if p, ok := peer.FromContext(ctx); ok {
		info, _ = p.AuthInfo.(prefaceInfo)
	}
	if info.conn != nil && info.conn.general.Load() {
		return true
	}
	secure, _ := info.AuthInfo.(credentials.TLSInfo)
	headers, _ := metadata.FromIncomingContext(ctx)
	if slices.ContainsFunc(proxyHeaders, func(name string) bool { return len(headers[name]) > 0 }) {
		return true
	}
	// nginx adds no header, but its authority is the name of an upstream block. A driver's is its address, or its TLS name.
	return slices.ContainsFunc(headers[":authority"], func(authority string) bool {
		_, _, err := net.SplitHostPort(authority)
		return err != nil && authority != secure.State.ServerName
	})
}
