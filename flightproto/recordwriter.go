package flightproto

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"google.golang.org/grpc"
)

// RecordCodec is the call option of a stream for NewRecordWriter.
func RecordCodec() grpc.CallOption { return grpc.ForceCodecV2(newCodec()) }

// NewRecordWriter sends the same messages as flight.NewRecordWriter, but copies a record once instead of twice. The
// descriptor is sent with the schema, which Close sends if no record was written.
func NewRecordWriter(to flight.DataStreamWriter, schema *arrow.Schema, descriptor *flight.FlightDescriptor) *ipc.Writer {
	return ipc.NewWriterWithPayloadWriter(recordPayloads{newPayloadWriter(to, nil, descriptor)}, ipc.WithSchema(schema))
}

// recordPayloads implements ipc.PayloadWriter.
type recordPayloads struct{ to *payloadWriter }

func (recordPayloads) Start() error                       { return nil }
func (r recordPayloads) WritePayload(p ipc.Payload) error { return r.to.send(&p, nil) }
func (recordPayloads) Close() error                       { return nil }
