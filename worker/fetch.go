package worker

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

// fetch answers one request of a fetch session, in which another worker reads its exchanges one after the other. See
// flightproto.Conn.FetchExchangeIn. A failure of the query is sent in the answer. A returned error ends the session.
func (p *pulls) fetch(request *flight.FlightData) error {
	ticket := &pb.Ticket{}
	if err := flightproto.Decode(request.GetAppMetadata(), ticket, flightproto.MaxTicketBytes); err != nil {
		return err
	}
	var out *output
	err := exec.Guard("claiming an exchange", func() (err error) { // Nothing else recovers a panic in a session's goroutine.
		out, err = p.service.claimFetched(p.stream.Context(), ticket)
		return err
	})
	if err != nil {
		return flightproto.EndFetch(p.stream, request, ticket.GetQueryId(), nil, err)
	}
	return p.sendFetched(request, ticket, out)
}

// claimFetched authorizes the ticket of a fetch, claims its exchange and starts the fragment if it fans out.
func (s *fragmentService) claimFetched(ctx context.Context, ticket *pb.Ticket) (*output, error) {
	if ticket.GetStart() != nil || ticket.GetLookup() != nil || ticket.GetClient() {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "a fetch session carries only the exchanges between started fragments")
	}
	if err := s.auth.authorizeTicket(ctx, ticket); err != nil {
		return nil, err
	}
	if err := s.takeTicketKeys(ticket); err != nil {
		return nil, err
	}
	out, start, err := s.claim(ticket)
	if err == nil && start && out.fragment.shared != nil {
		s.tasks.Go(func() { s.runShared(out.fragment) })
	}
	return out, err
}

// sendFetched sends the rows of an output and their end marker.
func (p *pulls) sendFetched(request *flight.FlightData, ticket *pb.Ticket, out *output) error {
	s, f := p.service, out.fragment
	if f.shared == nil {
		defer s.registry.end(f)
	}
	ctx, cancel := context.WithCancelCause(p.stream.Context())
	defer cancel(nil)
	// Cancelling the query ends the session, because nothing else unblocks a send to a consumer that is not reading.
	stop := context.AfterFunc(f.query.ctx, func() {
		cause := context.Cause(f.query.ctx)
		cancel(cause)
		if !errors.Is(cause, errQueryOver) {
			p.end(cause)
		}
	})
	writer := flightproto.NewStreamWriter(p.stream, out.stream, nil)
	err := s.sendOutput(ctx, out, ticket, writer)
	// A session that is ending must send no end marker, because the consumer would send its next request on it.
	ending := !stop() && !errors.Is(context.Cause(f.query.ctx), errQueryOver)
	if lost, ok := errors.AsType[*lostConsumer](err); ok {
		return lost.err
	}
	err = s.ended(ctx, f, err)
	if ending {
		return context.Cause(f.query.ctx)
	}
	return flightproto.EndFetch(p.stream, request, f.query.id, writer, err)
}
