package flightproto

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"skein/flightproto/internal/arrowipc"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
)

// LocalPuller is what a worker offers callers in its own process beside its service.
type LocalPuller interface {
	// PullLocal runs the query of a ticket that starts it and sends all its batches, without
	// a schema in front. It returns the worker's clock at the end.
	PullLocal(ctx context.Context, ticket *pb.Ticket, to flight.DataStreamWriter) (clock uint64, err error)
}

// maxKept is how many bytes of rows a pull takes from a worker in this process
// before the first of them is read.
const maxKept = 256 << 10

// errManyRows ends a pull whose rows are more than that. It is a status, as what
// streams fail with: it says nothing about the query.
var errManyRows = status.Error(codes.ResourceExhausted, "the rows are too many to be kept")

// pullLocal pulls from a worker in this process: the query runs on the caller's
// goroutine, which would have nothing to do but to wait for another one. It returns
// nil where the rows are many, which are better pulled as they are read: the query
// begins anew then, at the same snapshot.
func (c *Conn) pullLocal(ctx context.Context, ticket *pb.Ticket, schema *StreamSchema) *Puller {
	rows := &keptRows{}
	clock, err := c.local.PullLocal(distant{ctx}, ticket, rows)
	if err == nil && schema != nil && rows.schema != nil {
		err = schema.expect.check(rows.schema)
	}
	p := &Puller{rows: rows.messages, clock: clock, ended: true}
	if err == nil {
		return p
	}
	p.Close()
	if errors.Is(err, errManyRows) {
		return nil
	}
	p.failure = c.failed(wire.ToStatus(err))
	return p
}

// keptRows are batches in the encoding in which they go to the client.
type keptRows struct {
	schema   *arrow.Schema // the producer's; NewLocalWriter sets it
	messages []*Message
	bytes    int
}

// Send implements flight.DataStreamWriter.
func (r *keptRows) Send(m *flight.FlightData) error { return r.take(m, m.GetDataHeader()) }

// SendMsg takes over what BatchWriter sends.
func (r *keptRows) SendMsg(m any) error {
	if o, ok := m.(*outgoing); ok {
		return r.take(m, o.DataHeader)
	}
	return wire.Malformed("a pull answers with a %T", m)
}

func (r *keptRows) take(m any, header []byte) error {
	_, rows, err := arrowipc.ReadHeader(header)
	if err != nil {
		return err
	}
	data, err := newCodec().Marshal(m)
	if err != nil {
		return err
	}
	if r.bytes += data.Len(); r.bytes > maxKept {
		data.Free()
		return errManyRows
	}
	r.messages = append(r.messages, &Message{Rows: rows, raw: &passing{data: data}})
	return nil
}
