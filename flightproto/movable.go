package flightproto

import (
	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/flightproto/internal/wire"
)

// AwaitAccepted sends the header of a movable upload, and waits until the worker has accepted it. After an error, the
// worker has staged nothing, and the Writer is released.
//
// The caller must run watch on another goroutine. It receives the worker's answers, and returns when the stream has
// ended. If the worker begins to stop, watch calls stopping once, which must not block.
func (w *Writer) AwaitAccepted() (watch func(stopping func()), _ error) {
	if err := w.batches.payloads.sendSchema(); err != nil {
		return nil, w.failed(err)
	}
	accepted, err := w.put.Recv()
	if err == nil && len(accepted.GetAppMetadata()) > 0 {
		err = wire.Malformed("worker %s answered a write before its rows", w.conn.address)
	}
	if err != nil {
		return nil, w.failed(err)
	}
	put := &watchedPut{FlightService_DoPutClient: w.put, ended: make(chan struct{})}
	w.put = put
	return put.watch, nil
}

// watchedPut is an upload whose answers are received while rows are still sent.
type watchedPut struct {
	flight.FlightService_DoPutClient
	ended  chan struct{} // closed when result and err are final
	result *flight.PutResult
	err    error
}

func (p *watchedPut) watch(stopping func()) {
	defer close(p.ended)
	receive := p.FlightService_DoPutClient.Recv
	p.result, p.err = receive()
	if p.err == nil && len(p.result.GetAppMetadata()) == 0 {
		stopping()
		p.result, p.err = receive()
	}
	if p.err != nil {
		p.result = nil
	} else {
		_, p.err = receive()
		if p.err == nil {
			p.err = wire.Malformed("a worker answered a write twice")
		}
	}
}

// Recv waits for the end of the stream. It returns the result, if any, and from then on the stream's error or io.EOF.
func (p *watchedPut) Recv() (*flight.PutResult, error) {
	<-p.ended
	if result := p.result; result != nil {
		p.result = nil
		return result, nil
	}
	return nil, p.err
}
