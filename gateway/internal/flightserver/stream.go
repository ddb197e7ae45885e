package flightserver

import (
	"context"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/gateway/internal/statement"
)

// DoGet streams a planned query. Statement tickets are served here and not by
// the adapter, whose channel of record batches would force a copy of every
// batch: operators reuse their buffers, so a batch must be on the wire before
// the next one is asked for.
func (s *Service) DoGet(ticket *flight.Ticket, stream flight.FlightService_DoGetServer) error {
	if isQueryTicket(ticket.GetTicket()) {
		return s.getQuery(ticket.GetTicket(), stream)
	}
	query, err := flightsql.GetStatementQueryTicket(ticket)
	if err != nil {
		return s.getListing(ticket, stream)
	}
	ctx := stream.Context()
	handle := string(query.GetStatementHandle())
	if strings.HasPrefix(handle, polledPrefix) {
		return s.sql.sendPolled(handle, stream)
	}
	q, err := s.sql.planned.takeUnless(handle, (*statement.Query).Retained)
	if err != nil {
		return s.sql.fail(ctx, err)
	}
	return s.send(q, stream)
}

// send runs a planned query for a client that reads its rows.
func (s *Service) send(q *statement.Query, stream flight.FlightService_DoGetServer) error {
	ctx := stream.Context()
	if !q.Retained() {
		defer q.Close()
	}
	var rows int64
	if q.Committed() {
		// The statement has committed. No limit on running statements may refuse its result.
		return s.sql.fail(ctx, s.sql.cfg.Executor.Stream(ctx, q, stream, &rows))
	}
	err := s.sql.cfg.Executor.Track(ctx, q.ID, "query", q.Text, &rows, func(ctx context.Context) error {
		return s.sql.cfg.Executor.Stream(ctx, q, stream, &rows)
	})
	if err != nil {
		return s.sql.fail(ctx, q.Failed(ctx, err))
	}
	return nil
}
