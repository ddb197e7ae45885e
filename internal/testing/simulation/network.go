package simulation

import (
	"context"
	"io"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	flightgen "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"skein/internal/base/compat"
)

// process is one run of a gateway or a worker, from its start to its crash.
type process struct {
	name     string
	service  flight.FlightServer // of a worker that has started
	dead     bool
	isolated bool    // no message reaches or leaves it
	calls    []*call // that it makes or serves
}

// errReset is what both ends of a call see when the call has lost a packet or its peer.
var errReset = status.Error(codes.Unavailable, "the simulated connection was reset")

// call is a gRPC stream from a process to a worker. As with TCP, its packets arrive in order,
// and a lost packet ends it. The packets of different calls overtake each other.
type call struct {
	sim            *simulation
	client, server *process
	method         *grpc.StreamDesc
	codec          encoding.CodecV2
	timeout        time.Duration // 0 for none
	headers        metadata.MD   // of the request
	about          subject

	requests, answers pipe
	trailer           metadata.MD
	cancel            context.CancelFunc // of the handler; nil before it has started
	broken            bool               // no more packets arrive
}

// dialOptions route the calls of a process through the simulated network.
func (s *simulation) dialOptions(from *process) []grpc.DialOption {
	open := func(ctx context.Context, _ *grpc.StreamDesc, conn *grpc.ClientConn, method string, _ grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
		if err := ctx.Err(); err != nil {
			return nil, status.FromContextError(err).Err()
		}
		if from.dead {
			return nil, errReset
		}
		c := &call{sim: s, client: from, server: s.workerAt(path.Base(conn.Target())).process, about: subject{text: path.Base(method)}}
		streams := flightgen.FlightService_ServiceDesc.Streams
		c.method = &streams[slices.IndexFunc(streams, func(d grpc.StreamDesc) bool { return d.StreamName == c.about.text })]
		for _, option := range opts {
			if forced, ok := option.(grpc.ForceCodecV2CallOption); ok {
				c.codec = forced.CodecV2
			}
		}
		c.headers, _ = metadata.FromOutgoingContext(ctx)
		if deadline, ok := ctx.Deadline(); ok {
			c.timeout = time.Until(deadline)
		}
		c.open()
		context.AfterFunc(ctx, func() {
			if c.answers.end == nil {
				c.send(&c.requests, frame{cancel: true})
			}
		})
		return clientEnd{c, ctx}, nil
	}
	return []grpc.DialOption{grpc.WithStreamInterceptor(open)}
}

func (c *call) open() {
	c.requests.readable, c.answers.readable = make(chan struct{}, 1), make(chan struct{}, 1)
	c.client.calls, c.server.calls = append(c.client.calls, c), append(c.server.calls, c)
}

// close ends the call at both ends. They first read what has arrived.
func (c *call) close() {
	c.broken = true
	c.requests.finish(errReset)
	c.answers.finish(errReset)
	if c.cancel != nil {
		c.cancel()
	}
	for _, p := range []*process{c.client, c.server} {
		p.calls = slices.DeleteFunc(p.calls, func(other *call) bool { return other == c })
	}
}

// send adds a frame to a packet. All frames of one instant share a packet.
func (c *call) send(to *pipe, f frame) {
	s := c.sim
	if sender, _ := c.ends(to); c.broken || sender.dead {
		return
	}
	if to.packet == nil || to.sentAt != s.now() {
		packet := new([]frame)
		to.packet, to.sentAt, to.arrival = packet, s.now(), max(to.arrival, s.now()+s.latency()+s.holdForReader(c.about.kind))
		s.at(to.arrival, func() { c.deliver(to, *packet) })
	}
	*to.packet = append(*to.packet, f)
}

func (c *call) ends(p *pipe) (sender, receiver *process) {
	if p == &c.requests {
		return c.client, c.server
	}
	return c.server, c.client
}

func (c *call) deliver(to *pipe, packet []frame) {
	s := c.sim
	sender, receiver := c.ends(to)
	if c.broken {
		return
	}
	kind, step := "request", c.about.kind
	if to == &c.answers {
		kind, step = "answer", min(step, writeStep)
	}
	s.step(step, sender, receiver)
	switch {
	case receiver.dead || c.server.service == nil:
		s.tracef("%s > %s refused %s %s", sender.name, receiver.name, kind, c.about.text)
		c.close()
		return
	case !s.reaches(sender, receiver) || s.loses():
		s.tracef("%s > %s lost %s %s", sender.name, receiver.name, kind, c.about.text)
		c.broken = true
		s.after(pick(s.scheduler, s.latency(), s.between(0, 2*time.Second)), c.close)
		return
	}
	if s.trace != nil {
		s.tracef("%s > %s %s %s%s", sender.name, receiver.name, kind, c.about.text, describePacket(packet))
	}
	if to == &c.requests && c.cancel == nil {
		c.serve()
	}
	if to == &c.requests && packet[0].message != nil && c.about.repeatable && s.repeats() {
		c.repeat(packet)
	}
	for _, f := range packet {
		if f.cancel {
			c.close()
			return
		}
		to.receive(f)
	}
	if c.answers.end != nil {
		c.close()
	}
}

// repeat sends a request again, in a call whose answer nobody reads.
func (c *call) repeat(packet []frame) {
	about := c.about // A session goes on to other requests.
	c.sim.after(c.sim.stall(), func() {
		again := &call{sim: c.sim, client: c.client, server: c.server, method: c.method, codec: c.codec, timeout: c.timeout, headers: c.headers, about: about}
		again.about.text, again.about.repeatable = "again "+about.text, false
		again.open()
		again.deliver(&again.requests, packet)
	})
}

// serve starts the worker's handler.
func (c *call) serve() {
	ctx, cancel := context.WithCancel(metadata.NewIncomingContext(context.Background(), c.headers))
	c.cancel = cancel
	if c.method.StreamName == "ListActions" { // as the interceptor of flightproto.ServerOptions does
		c.trailer = metadata.Pairs("skein-compatibility", strconv.Itoa(compat.Version))
	}
	c.sim.tasks.Go(func() {
		ctx := ctx
		if c.timeout > 0 {
			var stop context.CancelFunc
			ctx, stop = context.WithTimeout(ctx, c.timeout)
			defer stop()
		}
		defer cancel()
		end := io.EOF
		if err := c.method.Handler(c.server.service, serverEnd{c, ctx}); err != nil {
			known, ok := status.FromError(err)
			if !ok {
				known = status.FromContextError(err)
			}
			end = known.Err()
		}
		c.send(&c.answers, frame{end: end})
	})
}

// kill cuts a process off for good. What it has sent may still arrive before its calls are reset.
func (s *simulation) kill(p *process) {
	p.dead = true
	for _, c := range p.calls {
		s.after(s.latency(), c.close)
	}
}
