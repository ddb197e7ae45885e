package flightserver

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"

	"skein/gateway/internal/cluster"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/ipcstream"
	"skein/gateway/internal/statement"
	"skein/sqlstate"
)

// DoGet streams a planned query. Statement tickets are served here and not by
// the adapter, whose channel of record batches would force a copy of every
// batch: operators reuse their buffers, so a batch must be on the wire before
// the next one is asked for.
func (s *Service) DoGet(ticket *flight.Ticket, stream flight.FlightService_DoGetServer) error {
	s.cfg.Sessions.NoteConnection(stream.Context())
	if isQueryTicket(ticket.GetTicket()) {
		return s.getQuery(ticket.GetTicket(), stream)
	}
	query, err := flightsql.GetStatementQueryTicket(ticket)
	if err != nil {
		return s.getListing(ticket, stream)
	}
	handle := query.GetStatementHandle()
	if bytes.HasPrefix(handle, []byte(polledPrefix)) {
		return s.sql.sendPolled(string(handle), stream)
	}
	return fail(stream.Context(), s.cfg.Engine, s.sql.sendTicket(handle, stream))
}

// sendTicket streams the rows that a signed ticket stands for.
func (s *results) sendTicket(handle []byte, stream flight.FlightService_DoGetServer) error {
	ctx := stream.Context()
	t, err := s.verifyTicket(ctx, handle)
	if err != nil {
		return err
	}
	s.unfetched.take(t.id)
	if !t.selfContained() {
		q, err := s.planned.takeUnless(t.id, (*statement.Query).Retained)
		if err != nil {
			return s.notStored()
		}
		return s.send(q.ID, s.resultOf(t, q), stream)
	}
	if err := s.checkTicket(t); err != nil {
		return err
	}
	var q *statement.Query
	if t.renewed {
		q, _ = s.queries.get(t.id)
	} else {
		q = s.spendTicket(t)
	}
	if t.kind == ticketRows {
		return sendRecording(t.stream, stream)
	}
	if q == nil {
		if q, err = s.replan(ctx, t); err != nil {
			return err
		}
	}
	return s.send(t.id, s.resultOf(t, q), stream)
}

// replan plans the query of a ticketQuery that this gateway has not cached.
func (s *results) replan(ctx context.Context, t *ticket) (*statement.Query, error) {
	p := &preparedStatement{Prepared: engine.Prepared{Definition: engine.Definition{Text: t.text, Untyped: t.untyped}}}
	if err := s.engine.Restore(ctx, &p.Prepared); err != nil {
		return nil, err
	}
	bound, err := p.receive(newPlayback(t.stream))
	if err != nil {
		return nil, err
	}
	stmt, args, err := s.engine.Bind(ctx, nil, &p.Prepared, bound.args, driver{})
	if err != nil {
		return nil, err
	}
	if meaning(ctx, stmt) != t.meaning {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the query of the ticket has other columns or session settings here than where it was planned").
			WithHint("Run the query again, and fetch it in the same session.")
	}
	q, err := s.engine.Plan(ctx, nil, stmt, args)
	if err != nil {
		return nil, err
	}
	// Another gateway may already have run a query with the ticket's id on the workers. Cancellation matches by prefix,
	// so it still works.
	q.ID = t.id + "-" + cluster.NewID()[:8]
	return q, nil
}

func sendRecording(encoded []byte, to flight.DataStreamWriter) error {
	for from := newPlayback(encoded); ; {
		m, err := from.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := to.Send(m); err != nil {
			return sqlstate.New(sqlstate.QueryCanceled, "the client went away: %w", err)
		}
	}
}

// send runs a planned query and streams its rows. id is the query id that the client has.
func (s *results) send(id string, q *statement.Query, stream flight.FlightService_DoGetServer) error {
	if !q.Retained() {
		defer q.Close()
	}
	return s.engine.Fetch(stream.Context(), id, q, ipcstream.New(stream))
}
