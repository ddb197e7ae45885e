package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

// DoExchange serves a sequence of pulls. A pull is a query with a small result that is started by its ticket. See
// flightproto.Conn.Pull. The session also carries lookups, and the requests of transactions. A fetch session
// carries the exchanges of started queries instead, which a draining worker still serves.
func (s *Server) DoExchange(stream flight.FlightService_DoExchangeServer) error {
	if err := s.callers.admit(stream.Context(), nil); err != nil {
		return flightproto.ToStatus(err)
	}
	enter := s.enterNew
	if flightproto.IsFetchSession(stream.Context()) {
		enter = s.enter
	}
	leave, err := enter()
	if err != nil {
		return flightproto.ToStatus(err)
	}
	defer leave()
	return flightproto.ToStatus(s.fragments.servePulls(stream, s, s.closing))
}

// servePulls runs one session. When closing is closed, the session ends after its current request. A fetch session still
// serves its first one.
func (s *fragmentService) servePulls(stream flight.FlightService_DoExchangeServer, server *Server, closing <-chan struct{}) (err error) {
	p := &pulls{service: s, server: server, stream: stream, over: make(chan error, 1), began: make(chan struct{})}
	p.answer, p.idleTimeout = p.serve, flightproto.SessionIdle
	fetches := flightproto.IsFetchSession(stream.Context())
	if fetches {
		p.answer, p.idleTimeout = p.fetch, flightproto.FetchSessionIdle
	}
	// Receiving and sending block until the RPC ends, so another goroutine runs the session while this one waits for a
	// reason to end it.
	p.idle = time.AfterFunc(flightproto.SessionIdle, p.expire)
	defer p.idle.Stop()
	defer context.AfterFunc(stream.Context(), func() { p.end(errConsumerGone) })() // A long pull neither receives nor sends.
	s.tasks.Go(p.run)
	defer p.abandon()
	if fetches {
		select {
		case err = <-p.over:
			return err
		case <-p.began:
		}
	}
	select {
	case err = <-p.over:
		return err
	case <-closing:
		p.shut()
		return <-p.over
	}
}

// errConsumerGone is the cause of the context of a query whose session has ended.
var errConsumerGone = fmt.Errorf("the consumer went away: %w", context.Canceled)

// pulls is one session of a gateway or of another worker.
type pulls struct {
	service *fragmentService
	server  *Server // serves lookups and actions
	stream  flight.FlightService_DoExchangeServer
	over    chan error                     // ends the session with the first error or nil sent
	began   chan struct{}                  // closed when the first request has begun
	answer  func(*flight.FlightData) error // serve or fetch

	idle        *time.Timer
	idleTimeout time.Duration // after a request

	mu     sync.Mutex
	busy   bool   // a pull is in progress
	ended  bool   // no further pull may begin
	gone   bool   // the consumer has disconnected
	active *query // of the pull
}

// end ends the session, unless it has been ended.
func (p *pulls) end(err error) {
	select {
	case p.over <- err:
	default:
	}
}

// expire ends a session that has reached its idle timeout.
func (p *pulls) expire() { p.shut() }

// shut ends the session as soon as no pull is under way.
func (p *pulls) shut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
	if !p.busy {
		p.end(nil)
	}
}

// abandon cancels the active query of a session that is ending.
func (p *pulls) abandon() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended, p.gone = true, true
	if p.active != nil {
		p.service.registry.fail(p.active, errConsumerGone)
	}
}

// begin reports whether a pull may begin.
func (p *pulls) begin() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return false
	}
	p.idle.Stop()
	p.busy = true
	return true
}

// work records the query of the current pull, and reports whether the consumer is still connected.
func (p *pulls) work(q *query) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.active = q
	return !p.gone
}

// done reports whether another pull may come.
func (p *pulls) done() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy, p.active = false, nil
	if p.ended {
		return false
	}
	p.idle.Reset(p.idleTimeout)
	return true
}

// run serves pulls until the session ends.
func (p *pulls) run() {
	for first := true; ; first = false {
		request, err := p.stream.Recv()
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = nil
			}
			p.end(err)
			return
		}
		if !p.begin() {
			return
		}
		if first {
			close(p.began)
		}
		err = p.answer(request)
		if !p.done() || err != nil {
			p.end(err)
			return
		}
	}
}

// serve answers one pull. A failure of the query is sent in the answer. A returned error ends the session.
func (p *pulls) serve(request *flight.FlightData) error {
	if action := flightproto.ActionInSession(request); action != nil {
		results, err := p.server.runInSession(p.stream.Context(), action)
		return flightproto.AnswerAction(flightproto.AnswersTo(request, p.stream), results, err)
	}
	ticket := &pb.Ticket{}
	if err := flightproto.Decode(request.GetAppMetadata(), ticket, flightproto.MaxTicketBytes); err != nil {
		return err
	}
	if ticket.GetLookup() != nil {
		response, err := p.server.LookUp(p.stream.Context(), ticket)
		if err != nil {
			return flightproto.FailPull(p.stream, ticket.GetQueryId(), err)
		}
		return flightproto.AnswerLookup(p.stream, ticket.GetQueryId(), response)
	}
	out, err := p.service.startPull(p.stream.Context(), ticket)
	if err != nil {
		return flightproto.FailPull(p.stream, ticket.GetQueryId(), err)
	}
	return p.rows(out)
}

// PullLocal implements flightproto.LocalPuller.
func (s *Server) PullLocal(ctx context.Context, ticket *pb.Ticket, to flight.DataStreamWriter) (clock uint64, err error) {
	leave, err := s.enterNew()
	if err != nil {
		return 0, err
	}
	defer leave()
	return s.fragments.pullLocal(ctx, ticket, to)
}

// pullLocal runs a ticket's query on the caller's goroutine.
func (s *fragmentService) pullLocal(ctx context.Context, ticket *pb.Ticket, to flight.DataStreamWriter) (clock uint64, err error) {
	out, err := s.startPull(ctx, ticket)
	if err != nil {
		return 0, err
	}
	f := out.fragment
	defer s.registry.end(f)
	defer context.AfterFunc(ctx, func() { s.registry.fail(f.query, errConsumerGone) })()
	writer := flightproto.NewLocalWriter(to, out.stream)
	if err = s.send(f.query.ctx, f, writer); err == nil {
		err = sent(writer.Close)
	}
	flightproto.SetLocalUsage(to, s.usageAfter(f))
	var lost *lostConsumer
	if errors.As(err, &lost) {
		return 0, lost.err
	}
	return s.node.Clock().Now(), s.ended(f.query.ctx, f, err)
}

// startPull registers the query of a ticket and claims the exchange.
func (s *fragmentService) startPull(ctx context.Context, ticket *pb.Ticket) (*output, error) {
	if ticket.GetStart().GetQueryId() != ticket.GetQueryId() {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the pull of query %s starts query %q", ticket.GetQueryId(), ticket.GetStart().GetQueryId())
	}
	err := exec.Guard("starting a query", func() error { // Nothing else recovers a panic in a session's goroutine.
		_, _, err := s.register(ctx, ticket.GetStart())
		return err
	})
	if err != nil {
		return nil, err
	}
	out, _, err := s.claim(ticket)
	if err != nil {
		return nil, err
	}
	f := out.fragment
	if f.shared != nil || f.portions() != nil {
		err := sqlstate.New(sqlstate.ProtocolViolation, "fragment %d of query %s cannot be pulled: it sends portions or has several consumers", f.plan.ID, f.query.id)
		s.registry.fail(f.query, err)
		s.registry.end(f)
		return nil, err
	}
	return out, nil
}

// rows answers with the rows of an output.
func (p *pulls) rows(out *output) error {
	s, f := p.service, out.fragment
	defer s.registry.endPull(f)
	if !p.work(f.query) {
		return errConsumerGone
	}
	// Cancelling the query ends the session, because nothing else reaches a consumer that is not reading.
	stop := context.AfterFunc(f.query.ctx, func() {
		if cause := context.Cause(f.query.ctx); !errors.Is(cause, errQueryOver) {
			p.end(cause)
		}
	})
	defer stop()
	writer := flightproto.NewPullWriter(p.stream, out.stream)
	if out.exchange.Public {
		writer.ForClient()
	}
	err := s.sendPulled(f, writer)
	var lost *lostConsumer
	if errors.As(err, &lost) {
		return lost.err
	}
	// From here on, failures are reported in the answer, unless the session is ending: a consumer that received the end
	// of its pull would send its next pull on this session.
	if !stop() {
		if cause := context.Cause(f.query.ctx); !errors.Is(cause, errQueryOver) {
			return cause
		}
	}
	err = s.ended(f.query.ctx, f, err)
	writer.SetUsage(s.usageAfter(f))
	return sent(func() error { return writer.EndPull(f.query.id, s.node.Clock().Now(), err) })
}

// slowPull is the time after which a pull acknowledges its start and streams its rows. A quicker one answers with one message.
const slowPull = 20 * time.Millisecond

// sendPulled is send for a pull.
func (s *fragmentService) sendPulled(f *fragment, to *flightproto.BatchWriter) (err error) {
	acknowledged := make(chan error, 1)
	timer := time.AfterFunc(slowPull, func() {
		s.pinEarly(f.query, s.registry.fragmentsOf(f.query))
		acknowledged <- sent(to.AcknowledgePull)
	})
	err = s.send(f.query.ctx, f, to)
	if !timer.Stop() {
		return cmp.Or(err, <-acknowledged)
	}
	return err
}

// fragmentsOf returns the fragments of a query that have not ended, in the order of their ids.
func (r *registry) fragmentsOf(q *query) []*fragment {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(maps.Values(q.fragments), func(a, b *fragment) int { return cmp.Compare(a.plan.ID, b.plan.ID) })
}

// endPull ends a pulled fragment and the rest of its query, whose rows could go nowhere else. No cancel request follows.
func (r *registry) endPull(f *fragment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.remove(f)
	r.stop(f.query, errQueryOver)
}
