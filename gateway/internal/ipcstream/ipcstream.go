// Package ipcstream encodes the result of a statement as the Arrow IPC messages of a Flight stream.
package ipcstream

import (
	"context"
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"skein/columnar"
	"skein/flightproto"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/stmtstate"
	"skein/sqlstate"
)

// Writer is a statement.Forwarder for one result.
type Writer struct {
	to         flight.DataStreamWriter
	w          *flightproto.BatchWriter
	converting *arrowconv.IngestedWriter // nil unless the schema has Ingested
}

// New returns a Writer that sends its messages to a stream.
func New(to flight.DataStreamWriter) *Writer { return &Writer{to: to} }

// Discard returns a Writer whose messages nobody reads. It still fails on rows that cannot be encoded.
func Discard() *Writer { return New(discard{}) }

type discard struct{}

func (discard) Send(*flight.FlightData) error { return nil }

// Begin sets the schema. It sends nothing yet.
func (s *Writer) Begin(_ context.Context, _ stmtstate.State, schema *coordinator.ResultSchema) error {
	s.w = flightproto.NewStreamWriter(s.to, schema.Stream, nil)
	if schema.Ingested != nil {
		s.converting = arrowconv.NewIngestedWriter(s.to, schema.Ingested)
		s.w.Divert(s.converting.Write)
		return nil // Batches are not coalesced, because the conversion could grow them beyond a client's message limit.
	}
	s.w.ForClient()
	return nil
}

// Write encodes a batch.
func (s *Writer) Write(b *columnar.Batch) error { return sendError(s.w.Write(b)) }

// Forward sends a message that a worker has encoded.
func (s *Writer) Forward(m *flightproto.Message) error { return sendError(s.w.Forward(m)) }

// Close sends what is buffered, and the schema of an empty result.
func (s *Writer) Close() error {
	if err := s.w.Close(); err != nil || s.converting == nil {
		return err
	}
	return s.converting.Close()
}

// sendError wraps an error from sending rows to the client. It returns nil for nil.
func sendError(err error) error {
	if err == nil {
		return nil
	}
	if errors.As(err, new(*sqlstate.Error)) {
		return err
	}
	if code := status.Code(err); code == codes.Unavailable || code == codes.Canceled {
		return sqlstate.New(sqlstate.QueryCanceled, "the client went away: %w", err)
	}
	return fmt.Errorf("sending rows to the client: %w", err)
}
