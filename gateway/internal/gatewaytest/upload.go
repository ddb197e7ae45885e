package gatewaytest

import (
	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
)

// DoPut passes an upload to OnUpload, and answers that each of its tablets has staged a segment.
func (w *Worker) DoPut(stream flight.FlightService_DoPutServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	header := &pb.WriteHeader{}
	if err := flightproto.Decode(first.GetFlightDescriptor().GetCmd(), header, flightproto.MaxMessageBytes); err != nil {
		return err
	}
	if header.GetMovable() {
		if err := stream.Send(&flight.PutResult{}); err != nil {
			return err
		}
	}
	table, _ := w.all.Metadata.Load().Table(catalog.TableID(header.GetTableId()))
	reader := flightproto.NewUploadReader(&replayed{stream, first}, flightproto.PhysicalSchema(table.ArrowSchema()))
	defer reader.Close()
	var batches []flightproto.RoutedBatch
	result := &pb.WriteResult{Segments: 1}
	for {
		b, err := reader.NextRouted(header)
		if err != nil {
			return flightproto.ToStatus(err)
		}
		if b.Batch == nil {
			break
		}
		batches = append(batches, b)
		for _, run := range b.Runs {
			result.Tablets = append(result.Tablets, &pb.WriteResult{TabletId: uint64(run.Tablet), Segments: 1})
		}
	}
	w.OnUpload(header, batches)
	raw, err := flightproto.Encode(result, flightproto.MaxMessageBytes)
	if err != nil {
		return err
	}
	return stream.Send(&flight.PutResult{AppMetadata: raw})
}

// replayed is a stream whose first message was read before.
type replayed struct {
	rest  flight.DataStreamReader
	first *flight.FlightData
}

func (r *replayed) Recv() (m *flight.FlightData, err error) {
	m, r.first = r.first, nil
	if m != nil {
		return m, nil
	}
	return r.rest.Recv()
}
