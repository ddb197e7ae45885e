package flightproto

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	flightgen "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"

	"skein/internal/base/growstack"
)

// Local serves a worker's Flight service to callers in the same process. Most calls get a goroutine. Messages are encoded
// as on the wire, but rows are not copied. Both ends see the semantics of a network: errors are statuses, contexts end
// with the call and carry no values from the other side, and a slow receiver blocks the sender.
type Local struct {
	service   flight.FlightServer
	stats     stats.Handler
	intercept grpc.StreamServerInterceptor
}

// NewLocal returns a Local that reports its calls to a stats handler, and passes them through an interceptor.
func NewLocal(service flight.FlightServer, handler stats.Handler, intercept grpc.StreamServerInterceptor) *Local {
	return &Local{service: service, stats: handler, intercept: intercept}
}

// find returns the descriptor of a streaming method, or nil. Workers have no unary methods.
func (l *Local) find(method string) *grpc.StreamDesc {
	service := &flightgen.FlightService_ServiceDesc
	for i := range service.Streams {
		if name, ok := strings.CutPrefix(method, "/"+service.ServiceName+"/"); ok && name == service.Streams[i].StreamName {
			return &service.Streams[i]
		}
	}
	return nil
}

// DialLocal is Dial for a worker in this process. Closing the Conn ends its calls and
// waits for them.
func DialLocal(address string, to *Local) *Conn {
	c := &localConn{to: to, codec: newCodec()}
	c.life, c.end = context.WithCancel(context.Background())
	puller, _ := to.service.(LocalPuller)
	return &Conn{address: address, client: flight.NewClientFromConn(c, nil), local: puller, inProcess: c}
}

// localConn implements grpc.ClientConnInterface and io.Closer.
type localConn struct {
	to    *Local
	codec encoding.CodecV2
	life  context.Context // of all calls
	end   context.CancelFunc

	mu     sync.Mutex
	closed bool
	calls  sync.WaitGroup
}

var errClosing = status.Error(codes.Canceled, "the connection is closing")

// Close ends all calls and waits until their handlers have returned.
func (c *localConn) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.end()
	c.calls.Wait()
	return nil
}

// Invoke implements grpc.ClientConnInterface for calls that are no streams.
func (c *localConn) Invoke(_ context.Context, method string, _, _ any, _ ...grpc.CallOption) error {
	return unimplemented(method)
}

func unimplemented(method string) error {
	return status.Errorf(codes.Unimplemented, "a worker does not serve %s", method)
}

// localDepth is how many messages wait for a receiver before their sender does. One
// is at most 4 MiB unless a single row is larger, and usually much less.
const localDepth = 2

// NewStream implements grpc.ClientConnInterface.
func (c *localConn) NewStream(ctx context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	call := c.to.find(method)
	if call == nil {
		return nil, unimplemented(method)
	}
	if err := ctx.Err(); err != nil {
		return nil, status.FromContextError(err).Err()
	}
	s := &localStream{
		conn: c, caller: ctx, method: method,
		requests: make(chan mem.BufferSlice, localDepth), answers: make(chan mem.BufferSlice, localDepth), over: make(chan struct{}),
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, errClosing
	}
	c.calls.Go(func() { s.serve(call) })
	return s, nil
}

// localStream is a call: the caller's end, a grpc.ClientStream.
type localStream struct {
	conn     *localConn
	caller   context.Context
	method   string
	requests chan mem.BufferSlice // closed by the caller
	ended    bool                 // requests is closed
	answers  chan mem.BufferSlice // never closed: a handler may have left a goroutine that still sends
	over     chan struct{}        // closed when the handler has returned
	err      error                // of the handler, a status; set before over is closed

	mu      sync.Mutex
	trailer metadata.MD
}

// serve runs the handler.
func (s *localStream) serve(call *grpc.StreamDesc) {
	growstack.Now()
	ctx, cancel := context.WithCancel(remoteContext{s.caller})
	defer cancel()
	defer context.AfterFunc(s.conn.life, cancel)()
	l, began := s.conn.to, time.Now()
	ctx = l.stats.TagRPC(ctx, &stats.RPCTagInfo{FullMethodName: s.method})
	info := &grpc.StreamServerInfo{FullMethod: s.method, IsClientStream: call.ClientStreams, IsServerStream: call.ServerStreams}
	err := asStatus(l.intercept(l.service, &serverEnd{call: s, ctx: ctx}, info, call.Handler))
	l.stats.HandleRPC(ctx, &stats.End{BeginTime: began, EndTime: time.Now(), Error: err})
	s.err = err
	close(s.over)
}

// asStatus converts a handler's error as gRPC's server does.
func asStatus(err error) error {
	if _, ok := status.FromError(err); !ok {
		return status.FromContextError(err).Err()
	}
	return err
}

// remoteContext is a caller's context without its values, as a remote server would see it.
type remoteContext struct{ context.Context }

func (remoteContext) Value(any) any { return nil }

// AfterFunc spares contexts below this one a goroutine that waits for its end.
func (d remoteContext) AfterFunc(f func()) func() bool { return context.AfterFunc(d.Context, f) }

// Header implements grpc.ClientStream. Workers send none.
func (s *localStream) Header() (metadata.MD, error) { return nil, nil }

// Trailer implements grpc.ClientStream.
func (s *localStream) Trailer() metadata.MD {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.trailer
}

// Context implements grpc.ClientStream.
func (s *localStream) Context() context.Context { return s.caller }

// CloseSend implements grpc.ClientStream.
func (s *localStream) CloseSend() error {
	if !s.ended {
		s.ended = true
		close(s.requests)
	}
	return nil
}

// SendMsg implements grpc.ClientStream. It returns io.EOF once the call has ended, and RecvMsg returns the cause.
func (s *localStream) SendMsg(m any) error {
	data, err := s.conn.codec.Marshal(m)
	if err != nil {
		return status.Errorf(codes.Internal, "encoding a message: %v", err)
	}
	select {
	case s.requests <- data:
		return nil
	case <-s.over:
	case <-s.caller.Done():
	case <-s.conn.life.Done():
	}
	data.Free()
	return io.EOF
}

// RecvMsg implements grpc.ClientStream.
func (s *localStream) RecvMsg(m any) error {
	select {
	case data := <-s.answers:
		return s.conn.decode(data, m)
	case <-s.over:
	case <-s.caller.Done():
		return status.FromContextError(s.caller.Err()).Err()
	case <-s.conn.life.Done():
		return errClosing
	}
	select {
	case data := <-s.answers: // sent before the end
		return s.conn.decode(data, m)
	default:
	}
	if s.err != nil {
		return s.err
	}
	return io.EOF
}

func (c *localConn) decode(data mem.BufferSlice, m any) error {
	defer data.Free()
	if err := c.codec.Unmarshal(data, m); err != nil {
		return status.Errorf(codes.Internal, "decoding a message: %v", err)
	}
	return nil
}

// serverEnd is the handler's end of a call, a grpc.ServerStream.
type serverEnd struct {
	call *localStream
	ctx  context.Context
}

var errNoHeaders = errors.New("workers send no headers")

// SetHeader implements grpc.ServerStream.
func (*serverEnd) SetHeader(metadata.MD) error { return errNoHeaders }

// SendHeader implements grpc.ServerStream.
func (*serverEnd) SendHeader(metadata.MD) error { return errNoHeaders }

// SetTrailer implements grpc.ServerStream.
func (h *serverEnd) SetTrailer(trailer metadata.MD) {
	h.call.mu.Lock()
	defer h.call.mu.Unlock()
	h.call.trailer = metadata.Join(h.call.trailer, trailer)
}

// Context implements grpc.ServerStream.
func (h *serverEnd) Context() context.Context { return h.ctx }

// SendMsg implements grpc.ServerStream.
func (h *serverEnd) SendMsg(m any) error {
	data, err := h.call.conn.codec.Marshal(m)
	if err != nil {
		return status.Errorf(codes.Internal, "encoding a message: %v", err)
	}
	size := data.Len()
	select {
	case h.call.answers <- data:
	case <-h.ctx.Done():
		data.Free()
		return status.FromContextError(h.ctx.Err()).Err()
	}
	h.call.conn.to.stats.HandleRPC(h.ctx, &stats.OutPayload{Length: size, WireLength: size})
	return nil
}

// RecvMsg implements grpc.ServerStream.
func (h *serverEnd) RecvMsg(m any) error {
	select {
	case data, ok := <-h.call.requests:
		if !ok {
			return io.EOF
		}
		h.call.conn.to.stats.HandleRPC(h.ctx, &stats.InPayload{Length: data.Len(), WireLength: data.Len()})
		return h.call.conn.decode(data, m)
	case <-h.ctx.Done():
		return status.FromContextError(h.ctx.Err()).Err()
	}
}
