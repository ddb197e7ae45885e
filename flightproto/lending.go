package flightproto

import (
	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/flightproto/internal/arrowipc"
)

// lentData asks the codec for a body in pooled memory. To other codecs it is a FlightData.
type lentData struct{ *flight.FlightData }

// LendingReceiver receives the messages of a stream whose reader keeps no record batch.
// The body of a record batch is valid until the next call of Recv. Other messages, such
// as dictionaries, stay valid.
type LendingReceiver struct {
	// Stream is a gRPC stream of FlightData.
	Stream interface{ RecvMsg(m any) error }
	lent   []byte
}

// Recv implements flight.DataStreamReader.
func (r *LendingReceiver) Recv() (*flight.FlightData, error) {
	if r.lent != nil {
		bodyPool.Put(new(r.lent))
		r.lent = nil
	}
	m := &flight.FlightData{}
	if err := r.Stream.RecvMsg(&lentData{m}); err != nil {
		return nil, err
	}
	// The stream's reader reports a damaged header.
	if kind, _, err := arrowipc.ReadHeader(m.DataHeader); err == nil && kind == arrowipc.KindRecordBatch {
		r.lent = m.DataBody
	}
	return m, nil
}
