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

// LocalPuller is a worker's fast path for callers in its own process.
type LocalPuller interface {
	// PullLocal runs the query of a ticket that starts it and sends all its batches, without
	// a schema in front. It returns the worker's clock at the end.
	PullLocal(ctx context.Context, ticket *pb.Ticket, to flight.DataStreamWriter) (clock uint64, err error)
}

// maxBufferedBytes bounds the rows that a local pull buffers before the first is read.
const maxBufferedBytes = 256 << 10

// errManyRows ends a pull that exceeds maxBufferedBytes. It is a gRPC status, like a transport error, because the query
// itself has not failed.
var errManyRows = status.Error(codes.ResourceExhausted, "the rows are too many to be kept")

// pullLocal pulls from a worker in this process. The query runs on the caller's goroutine, which would otherwise only
// wait. It returns nil if there are too many rows to buffer. The caller then runs the query again as a stream, at the
// same snapshot.
func (c *Conn) pullLocal(ctx context.Context, ticket *pb.Ticket, schema *StreamSchema) *Puller {
	rows := &bufferedRows{}
	clock, err := c.local.PullLocal(remoteContext{ctx}, ticket, rows)
	if err == nil && schema != nil && rows.schema != nil {
		err = schema.expect.check(rows.schema)
	}
	p := &Puller{rows: rows.messages, clock: clock, usage: rows.usage, ended: true}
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

// bufferedRows are batches that are already encoded for the client.
type bufferedRows struct {
	schema   *arrow.Schema // the producer's; NewLocalWriter sets it
	messages []*Message
	bytes    int
	usage    *pb.Usage // see SetLocalUsage
}

// Send implements flight.DataStreamWriter.
func (r *bufferedRows) Send(m *flight.FlightData) error { return r.take(m, m.GetDataHeader()) }

// SendMsg takes over what BatchWriter sends.
func (r *bufferedRows) SendMsg(m any) error {
	if o, ok := m.(*outgoing); ok {
		return r.take(m, o.DataHeader)
	}
	return wire.Malformed("a pull answers with a %T", m)
}

func (r *bufferedRows) take(m any, header []byte) error {
	_, rows, err := arrowipc.ReadHeader(header)
	if err != nil {
		return err
	}
	data, err := newCodec().Marshal(m)
	if err != nil {
		return err
	}
	r.bytes += data.Len()
	if r.bytes > maxBufferedBytes {
		data.Free()
		return errManyRows
	}
	r.messages = append(r.messages, &Message{Rows: rows, raw: &rawMessage{data: data}})
	return nil
}
