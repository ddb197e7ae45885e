package worker

import (
	"context"
	"errors"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/status"

	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/planner"
	"skein/sqlstate"
)

// DoGet streams one exchange of a registered fragment.
func (s *Server) DoGet(t *flight.Ticket, stream flight.FlightService_DoGetServer) error {
	leave, err := s.enter()
	if err != nil {
		return flightproto.ToStatus(err)
	}
	defer leave()
	return flightproto.ToStatus(s.fragments.get(t, stream))
}

// get authorizes a ticket, claims its exchange and streams the rows.
func (s *fragmentService) get(t *flight.Ticket, stream flight.FlightService_DoGetServer) (err error) {
	ticket := &pb.Ticket{}
	if err := flightproto.Decode(t.GetTicket(), ticket, flightproto.MaxTicketBytes); err != nil {
		return err
	}
	if ticket.GetStart() != nil { // whose envelope is for the same query
		err = s.startFromTicket(stream, ticket)
	} else {
		err = s.auth.authorizeTicket(stream.Context(), ticket)
	}
	if err != nil {
		return err
	}
	if err := s.takeTicketKeys(ticket); err != nil {
		return err
	}
	out, start, err := s.claim(ticket)
	switch repeatable := len(ticket.GetPartition()) > 0 && s.auth.authority != nil; {
	case err != nil && repeatable:
		return s.getPartition(ticket, stream)
	case err != nil:
		return err
	case repeatable && s.altered(out.fragment):
		s.registry.end(out.fragment)
		return s.getPartition(ticket, stream)
	}
	return s.stream(out, start, ticket, stream)
}

// takeTicketKeys passes the join keys that a ticket carries to the producer.
func (s *fragmentService) takeTicketKeys(ticket *pb.Ticket) (err error) {
	if keys := ticket.GetKeys(); keys != nil {
		_, err = s.takeKeys(ticket.GetQueryId(), ticket.GetFragment(), ticket.GetExchange(), keys.GetSets())
	}
	return err
}

// claim is registry.claim for the exchange of a ticket.
func (s *fragmentService) claim(ticket *pb.Ticket) (out *output, start bool, err error) {
	return s.registry.claim(ticket.GetQueryId(),
		planner.FragmentID(ticket.GetFragment()), planner.ExchangeID(ticket.GetExchange()), ticket.GetTabletGeneration())
}

// startFromTicket registers the fragments that a ticket carries. The response to the start, which holds the clock, is
// sent after the rows.
func (s *fragmentService) startFromTicket(stream flight.FlightService_DoGetServer, ticket *pb.Ticket) error {
	if ctx := stream.Context(); !s.callers.fits(flightproto.CallerVersion(ctx)) {
		// Clients announce no version either, so only the envelope distinguishes a client from a node.
		if err := s.auth.authorize(ctx, ticket.GetQueryId(), ticket.GetStart().GetAuthorization()); err != nil {
			return err
		}
		return s.callers.admit(ctx, nil)
	}
	if got := ticket.GetStart().GetQueryId(); got != ticket.GetQueryId() {
		return sqlstate.New(sqlstate.ProtocolViolation, "the ticket of query %s starts query %s", ticket.GetQueryId(), got)
	}
	if _, _, err := s.register(stream.Context(), ticket.GetStart()); err != nil {
		return err
	}
	stream.SetTrailer(flightproto.ClockTrailer(s.node.Clock().Now()))
	return nil
}

// stream runs a claimed output until it is exhausted, or its query or consumer ends. A send blocks while the consumer
// does not read, even after a cancellation, and only the end of the RPC unblocks it. A separate goroutine therefore
// sends, and the RPC can return without waiting for it.
func (s *fragmentService) stream(out *output, start bool, ticket *pb.Ticket, stream flight.FlightService_DoGetServer) error {
	f := out.fragment
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	stop := context.AfterFunc(f.query.ctx, func() { cancel(context.Cause(f.query.ctx)) })
	defer stop()
	if start && f.shared != nil {
		s.tasks.Go(func() { s.runShared(f) })
	}
	done := make(chan error, 1)
	s.tasks.Go(func() { done <- s.deliver(ctx, out, ticket, stream) })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		if errors.Is(context.Cause(ctx), errQueryOver) {
			return <-done // The query ended because this was its last fragment. All rows are sent.
		}
		return context.Cause(ctx)
	}
}

// deliver answers a DoGet with the rows of an output and their trailers.
func (s *fragmentService) deliver(ctx context.Context, out *output, ticket *pb.Ticket, stream flight.FlightService_DoGetServer) (err error) {
	f := out.fragment
	writer := flightproto.NewStreamWriter(stream, out.stream, nil)
	if out.exchange.Public {
		writer.ForClient()
	}
	if f.shared == nil {
		defer s.registry.end(f)
	}
	if err = s.sendOutput(ctx, out, ticket, writer); err == nil {
		stream.SetTrailer(writer.Trailer())
		if !ticket.GetClient() {
			stream.SetTrailer(flightproto.UsageTrailer(s.usageAfter(f)))
		}
		if f.shared == nil && !ticket.GetClient() && s.registry.allClaimed(f.query) {
			stream.SetTrailer(flightproto.ClaimedTrailer())
		}
	}
	if ticket.GetClient() {
		s.registry.delivered(f.query.id, writer.Rows(), err)
	}
	var lost *lostConsumer
	if errors.As(err, &lost) {
		return lost.err
	}
	return s.ended(ctx, f, err)
}

// sendOutput writes the rows of an output, and closes the writer. Between workers, it uses dictionaries and packing if the
// consumer supports them.
func (s *fragmentService) sendOutput(ctx context.Context, out *output, ticket *pb.Ticket, to *flightproto.BatchWriter) (err error) {
	if f := out.fragment; f.shared == nil {
		err = s.send(ctx, f, to)
	} else {
		if ticket.GetDictionaries() {
			to.SendDictionaries()
		}
		if ticket.GetPacked() {
			to.Pack()
		}
		err = s.sendShared(ctx, out, to)
	}
	if err != nil {
		return err
	}
	return sent(to.Close)
}

// lostConsumer is a failure to send. It does not mean that the fragment has failed.
type lostConsumer struct{ err error }

func (e *lostConsumer) Error() string { return "sending to a consumer: " + e.err.Error() }
func (e *lostConsumer) Unwrap() error { return e.err }

// sent calls send, and turns a panic into an error of the query.
func sent(send func() error) error {
	err := exec.Guard("sending rows", send)
	if _, transport := status.FromError(err); err != nil && transport {
		return &lostConsumer{err: err}
	}
	return err
}
