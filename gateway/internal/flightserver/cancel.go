package flightserver

import (
	"context"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
)

// CancelFlightInfo cancels the query that a FlightInfo stands for.
func (s *results) CancelFlightInfo(ctx context.Context, req *flight.CancelFlightInfoRequest) (flight.CancelFlightInfoResult, error) {
	id := string(req.GetInfo().GetAppMetadata())
	if found, err := s.registry.CancelAs(s.cluster.Signer.Caller(ctx), id); found || err != nil {
		return flight.CancelFlightInfoResult{Status: flight.CancelStatusCancelled}, fail(ctx, s.engine, err)
	}
	for _, e := range req.GetInfo().GetEndpoint() {
		if found, err := s.coordinator.CancelPartitions(ctx, e.GetTicket()); found {
			return flight.CancelFlightInfoResult{Status: flight.CancelStatusCancelled}, fail(ctx, s.engine, err)
		}
		handle, _ := statementHandle(e.GetTicket())
		t, err := s.verifyTicket(ctx, []byte(handle))
		if err != nil || !s.cancelTicket(t) {
			continue
		}
		if t.kind == ticketQuery {
			// Another gateway may be running it. A worker that does not answer is no
			// reason to fail, because most such tickets were never fetched.
			_, _ = s.coordinator.CancelRemote(ctx, t.id)
		}
		return flight.CancelFlightInfoResult{Status: flight.CancelStatusCancelled}, nil
	}
	if cancelled, err := s.coordinator.CancelRemote(ctx, id); err != nil || cancelled {
		return flight.CancelFlightInfoResult{Status: flight.CancelStatusCancelled}, fail(ctx, s.engine, err)
	}
	return flight.CancelFlightInfoResult{Status: flight.CancelStatusNotCancellable}, nil
}

// statementHandle returns the handle in a statement's ticket. It reports false for any other ticket, and for nil.
func statementHandle(t *flight.Ticket) (string, bool) {
	if t == nil {
		return "", false
	}
	query, err := flightsql.GetStatementQueryTicket(t)
	if err != nil {
		return "", false
	}
	return string(query.GetStatementHandle()), true
}

// cancelTicket discards the result of a ticket, and reports whether there was one.
func (s *results) cancelTicket(t *ticket) bool {
	s.unfetched.take(t.id)
	if t.selfContained() {
		live := s.checkTicket(t) == nil
		s.spendTicket(t)
		return live
	}
	q, err := s.planned.take(t.id)
	if err == nil {
		q.Close()
	}
	return err == nil
}
