package simulation

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"skein/flightproto"
)

// frame is a message, the end of one direction of a call, or the caller's cancellation.
type frame struct {
	message []byte
	end     error // io.EOF or a status
	cancel  bool
}

// pipe is one direction of a call.
type pipe struct {
	packet  *[]frame // the last one that was sent
	sentAt  time.Duration
	arrival time.Duration

	arrived  [][]byte
	end      error
	readable chan struct{}
}

func (p *pipe) receive(f frame) {
	if f.end != nil {
		p.finish(f.end)
		return
	}
	p.arrived = append(p.arrived, f.message)
	signal(p.readable)
}

func (p *pipe) finish(end error) {
	if p.end == nil {
		p.end = end
	}
	signal(p.readable)
}

func (c *call) write(to *pipe, m any) error {
	data, err := c.codec.Marshal(m)
	if err != nil {
		return err
	}
	defer data.Free()
	c.send(to, frame{message: data.Materialize()})
	return nil
}

func (c *call) read(ctx context.Context, from *pipe, m any) error {
	for ctx.Err() == nil {
		if len(from.arrived) > 0 {
			message := slices.Clone(from.arrived[0]) // A repeated request shares the original.
			from.arrived = from.arrived[1:]
			return c.codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(message)}, m)
		}
		if from.end != nil {
			return from.end
		}
		select {
		case <-from.readable:
		case <-ctx.Done():
		}
	}
	return status.FromContextError(ctx.Err()).Err()
}

// clientEnd implements grpc.ClientStream.
type clientEnd struct {
	*call
	ctx context.Context
}

func (c clientEnd) Context() context.Context   { return c.ctx }
func (clientEnd) Header() (metadata.MD, error) { return nil, nil }
func (c clientEnd) Trailer() metadata.MD       { return c.trailer }
func (c clientEnd) RecvMsg(m any) error        { return c.read(c.ctx, &c.answers, m) }

func (c clientEnd) SendMsg(m any) error {
	if c.answers.end != nil || c.ctx.Err() != nil {
		return io.EOF
	}
	if action, ok := m.(*flight.Action); ok {
		c.about = describeAction(action)
	} else if request, ok := m.(*flight.FlightData); ok && c.method.StreamName == "DoExchange" {
		c.about = subject{text: "pull"}
		if flightproto.IsFetchSession(metadata.NewIncomingContext(c.ctx, c.headers)) {
			c.about.text = "fetch"
		} else if action := flightproto.ActionInSession(request); action != nil {
			c.about = describeAction(action)
		}
	} else if c.method.StreamName == "DoPut" {
		c.about.kind = writeStep
	}
	return c.write(&c.requests, m)
}

func (c clientEnd) CloseSend() error {
	c.send(&c.requests, frame{end: io.EOF})
	return nil
}

// serverEnd implements grpc.ServerStream.
type serverEnd struct {
	*call
	ctx context.Context
}

var errNoHeaders = errors.New("the simulated network carries no headers of answers")

func (c serverEnd) Context() context.Context       { return c.ctx }
func (serverEnd) SetHeader(metadata.MD) error      { return errNoHeaders }
func (serverEnd) SendHeader(metadata.MD) error     { return errNoHeaders }
func (c serverEnd) SetTrailer(trailer metadata.MD) { c.trailer = metadata.Join(c.trailer, trailer) }
func (c serverEnd) RecvMsg(m any) error            { return c.read(c.ctx, &c.requests, m) }

func (c serverEnd) SendMsg(m any) error {
	if err := c.ctx.Err(); err != nil {
		return status.FromContextError(err).Err()
	}
	return c.write(&c.answers, m)
}
