package flightproto

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/metadata"

	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/planner"
)

// A query has an exchange for each pair of fragments, and opening a stream for each costs more than most of them carry.
// The exchanges between two workers therefore take turns on streams that stay open. Such a stream is a fetch session.
//
// A session serves one exchange at a time. Each exchange thus keeps its own flow control, and a consumer that does not
// read blocks no other. A consumer that stops early ends its session, as it would end a DoGet.
//
// A request has a number as its header, and the ticket as its metadata. The answer is the messages of a DoGet, and then an
// end marker in place of the trailers. The marker repeats the number as its header, and has a PullEnd as its metadata.

const (
	// fetchSessionHeader tells a fetch session from a pull session.
	fetchSessionHeader = "skein-fetch"
	// fetchSessionIdle is how long a Conn reuses an idle fetch session. It bridges the time between the starts of two queries.
	fetchSessionIdle = 3 * time.Second
	// FetchSessionIdle is a worker's timeout for an idle fetch session. It is longer, so that a request seldom meets a
	// session that the worker is ending.
	FetchSessionIdle = fetchSessionIdle + time.Second
	// unreadFetch is the time after which a fetch that nobody reads awaits its first message. A request that has met an
	// ending session must be repeated even then, because an unclaimed exchange can stall its producer's other consumers.
	unreadFetch = 200 * time.Millisecond
)

// FetchExchangeIn is FetchExchange in a fetch session, if the cluster's version allows that. The ticket must not start
// its query, and the stream tells no clock.
func (c *Conn) FetchExchangeIn(ctx context.Context, cluster compat.Cluster, ticket *pb.Ticket, x *planner.Exchange) (*Stream, error) {
	if c.inProcess != nil || !cluster.Open(compat.FetchSessions) {
		return c.FetchExchange(ctx, ticket, x)
	}
	ticket.Dictionaries, ticket.Packed = true, true
	ctx, cancel := context.WithCancel(ctx)
	f := &sessionFetch{conn: c, ctx: ctx, ticket: ticket}
	if err := f.send(); err != nil {
		cancel()
		return nil, err
	}
	f.unread = time.AfterFunc(unreadFetch, func() { f.begun.Do(f.begin) }) // The end of ctx ends the wait.
	s := c.newStream(f, cancel, ticket, x.Schema)
	s.reader.expect = expectation{x.ID, x.Fingerprint}
	return s, nil
}

// sessionFetch makes the answer to one request of a fetch session look like a DoGet. One goroutine reads it.
type sessionFetch struct {
	conn    *Conn
	ctx     context.Context // ends the session, unless the end marker has arrived
	ticket  *pb.Ticket
	session *session
	number  []byte
	detach  func() bool // from ctx

	unread *time.Timer // see unreadFetch
	begun  sync.Once
	first  *flight.FlightData // from begin, until Recv returns it

	end     error // of the answer: io.EOF or the worker's failure; nil before
	trailer metadata.MD
	get     exchangeStream // replaces a session that had ended before the worker could read the request
}

// send sends the request on an idle session, or else on a new one.
func (f *sessionFetch) send() error {
	raw, err := wire.Encode(f.ticket, wire.MaxTicketBytes)
	if err != nil {
		return err
	}
	for s := f.conn.fetches.take(); s != nil; s = f.conn.fetches.take() {
		if f.sendOn(s, raw) {
			return nil
		}
	}
	s, err := f.conn.openSession(f.ctx, metadata.AppendToOutgoingContext(context.Background(), fetchSessionHeader, "1"))
	if err != nil || f.sendOn(s, raw) {
		return err
	}
	return f.useDoGet()
}

// sendOn takes over a session. It returns false if the session has ended.
func (f *sessionFetch) sendOn(s *session, ticket []byte) bool {
	s.actions++
	f.session, f.number, f.detach = s, []byte{s.actions}, context.AfterFunc(f.ctx, s.cancel)
	if s.send(f.ctx, &flight.FlightData{DataHeader: f.number, AppMetadata: ticket}) != nil {
		f.detach()
		s.cancel()
		return false
	}
	s.watched.received.Store(0) // Unlike the answer to a pull, this one begins with its schema.
	return true
}

func (f *sessionFetch) useDoGet() (err error) {
	f.get, _, err = f.conn.get(f.ctx, f.ticket) // The end of ctx cancels it.
	return err
}

// Recv returns the next message of the answer, and io.EOF at its end.
func (f *sessionFetch) Recv() (*flight.FlightData, error) {
	f.unread.Stop()
	f.begun.Do(f.begin)
	m := f.first
	f.first = nil
	if m == nil {
		m = f.receive(false)
	}
	switch {
	case m != nil:
		return m, nil
	case f.end != nil:
		return nil, f.end
	}
	return f.get.Recv()
}

// begin waits until the worker has answered the request, or a DoGet has replaced it.
func (f *sessionFetch) begin() { f.first = f.receive(true) }

// receive returns the session's next message. It returns nil once the answer has ended, or is a DoGet.
func (f *sessionFetch) receive(isFirst bool) *flight.FlightData {
	for f.end == nil && f.get == nil {
		m, err := f.session.stream.Recv()
		switch {
		case errors.Is(err, io.EOF) && isFirst: // A worker ends a session without an error only between requests.
			f.end = f.useDoGet()
		case err != nil:
			f.end = err
		case !answersAction(m.GetDataHeader()):
			return m
		case bytes.Equal(m.GetDataHeader(), f.number): // Any other end marker is a duplicate of an earlier one.
			f.end = f.finish(m.GetAppMetadata())
		}
	}
	return nil
}

// finish reads the end marker, and frees the session for the next exchange. It returns io.EOF if the producer has not failed.
func (f *sessionFetch) finish(marker []byte) error {
	end := &pb.PullEnd{}
	if err := wire.Decode(marker, end, wire.MaxTicketBytes); err != nil || end.GetQueryId() != f.ticket.GetQueryId() {
		return io.EOF // Without a trailer, the stream counts as damaged.
	}
	if f.detach() {
		f.conn.fetches.put(f.session)
	}
	if len(end.GetFailure()) > 0 {
		return f.conn.statusOf(end)
	}
	f.trailer = tally{messages: end.GetMessages(), bytes: end.GetBytes(), headers: end.GetHeaders()}.trailer()
	return io.EOF
}

// Trailer returns the trailers that a DoGet would have, once Recv has returned io.EOF.
func (f *sessionFetch) Trailer() metadata.MD {
	if f.get != nil {
		return f.get.Trailer()
	}
	return f.trailer
}

// IsFetchSession reports whether the DoExchange with a context is a fetch session.
func IsFetchSession(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, fetchSessionHeader)) > 0
}

// EndFetch sends the end marker for a request of a fetch session. rows is the closed writer of the answer, unless there is a failure.
func EndFetch(session flight.DataStreamWriter, request *flight.FlightData, query string, rows *BatchWriter, failure error) error {
	end := &pb.PullEnd{QueryId: query}
	if failure == nil {
		sent := rows.payloads.sent
		end.Messages, end.Bytes, end.Headers = sent.messages, sent.bytes, sent.headers
	}
	marker, err := endOfPull(end, failure)
	if err != nil {
		return err
	}
	return session.Send(&flight.FlightData{DataHeader: request.GetDataHeader(), AppMetadata: marker})
}
