package flightproto

import (
	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/flightproto/internal/arrowipc"
)

// pooledData asks the codec for a body in pooled memory. Other codecs see a FlightData.
type pooledData struct{ *flight.FlightData }

// LendingReceiver receives the messages of a stream whose reader keeps no record batch.
// The body of a record batch is valid until the next call of Recv. Other messages, such
// as dictionaries, stay valid.
type LendingReceiver struct {
	// Stream is a gRPC stream of FlightData.
	Stream interface{ RecvMsg(m any) error }
	pooled []byte
}

// Recv implements flight.DataStreamReader.
func (r *LendingReceiver) Recv() (*flight.FlightData, error) {
	if r.pooled != nil {
		bodyPool.Put(new(r.pooled))
		r.pooled = nil
	}
	m := &flight.FlightData{}
	if err := r.Stream.RecvMsg(&pooledData{m}); err != nil {
		return nil, err
	}
	// The stream's reader reports a damaged header.
	if kind, _, err := arrowipc.ReadHeader(m.DataHeader); err == nil && kind == arrowipc.KindRecordBatch {
		r.pooled = m.DataBody
	}
	return m, nil
}
