package flightproto

import (
	"errors"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/status"

	"skein/columnar"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

// An upload ends with a message that holds its tally. A request stream has no trailers, and its end alone does not
// prove that all rows arrived.

// endOf is the last message of a stream of rows to a worker.
func (t tally) endOf() (*flight.FlightData, error) {
	raw, err := wire.Encode(&pb.WriteEnd{Messages: t.messages, Bytes: t.bytes, Headers: t.headers}, wire.MaxTicketBytes)
	if err != nil {
		return nil, err
	}
	return &flight.FlightData{AppMetadata: raw}, nil
}

// UploadReader receives the rows of a Writer. It is used by one goroutine.
type UploadReader struct {
	*BatchReader
	upload *upload
}

// NewUploadReader reads batches of the given physical schema. Nothing is
// received before the first Next.
func NewUploadReader(from flight.DataStreamReader, schema *arrow.Schema) *UploadReader {
	u := &upload{from: from}
	return &UploadReader{NewBatchReader(u, schema), u}
}

// Next is like BatchReader.Next, but reports the end only if all rows of the Writer have arrived. Missing rows are a
// sqlstate.ConnectionFailure with the reason Unavailable, and undecodable data a *MalformedError.
func (r *UploadReader) Next() (*columnar.Batch, error) {
	b, err := r.BatchReader.Next()
	if err == nil {
		return b, nil
	}
	var user *sqlstate.Error
	if _, transport := status.FromError(err); transport || errors.As(err, &user) || wire.IsProtocolError(err) {
		return nil, err
	}
	return nil, wire.Malformed("rows of a write cannot be decoded: %v", err)
}

// upload is a stream of rows that must finish with an end marker.
type upload struct {
	from flight.DataStreamReader
	came tally
	over bool
	runs *announcedRuns // nil unless the stream is for several tablets
}

// Recv implements flight.DataStreamReader.
func (u *upload) Recv() (*flight.FlightData, error) {
	m, err := u.from.Recv()
	switch {
	case errors.Is(err, io.EOF) && !u.over:
		return nil, u.incomplete("It ended without its end marker after %d messages.", u.came.messages)
	case err != nil:
		return nil, err
	case u.over:
		return nil, wire.Malformed("a write continues after its end marker")
	case len(m.GetDataHeader()) > 0:
		u.came.addData(m)
		if err := u.runs.add(m.GetAppMetadata()); err != nil {
			return nil, err
		}
		return m, nil
	}
	end := &pb.WriteEnd{}
	if err := wire.Decode(m.GetAppMetadata(), end, wire.MaxTicketBytes); err != nil {
		return nil, err
	}
	sent := tally{messages: end.GetMessages(), bytes: end.GetBytes(), headers: end.GetHeaders()}
	if sent != u.came {
		return nil, u.incomplete("Messages, bytes and checksum are %s where %s were sent.", u.came, sent)
	}
	u.over = true
	return u.Recv()
}

func (u *upload) incomplete(format string, args ...any) error {
	return wire.WithReason(wire.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "the stream of rows to this worker is incomplete or damaged").
		WithDetail(format, args...).
		WithHint("Run the statement again; check the network if this happens more than once."))
}
