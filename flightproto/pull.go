package flightproto

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"skein/flightproto/internal/arrowipc"
	"skein/flightproto/internal/wire"
	"skein/flightproto/pb"
	"skein/sqlstate"
)

const (
	// sessionIdle is how long a Conn reuses an idle session. It is below SessionIdle, so that a request seldom meets a
	// session that the worker is ending, and above the interval of the pings between workers.
	sessionIdle = 750 * time.Millisecond
	// maxIdleSessions bounds those that a Conn keeps.
	maxIdleSessions = 64
	// SessionIdle is a worker's timeout for an idle session. A session delays a graceful stop by at most that long.
	SessionIdle = time.Second
)

// Pull is a cheaper Forward, for a query with few rows whose ticket starts it. It reuses an idle DoExchange stream (a
// session) if there is one, which saves opening and closing a stream. Concurrent pulls use separate sessions.
//
// A remote pull carries no schema. The worker checks the fingerprint of the plan in the ticket, and the pull ends with
// a checksum of the schema, names included.
func (c *Conn) Pull(ctx context.Context, ticket *pb.Ticket, schema *StreamSchema) (*Puller, error) {
	if c.local != nil {
		if p := c.pullLocal(ctx, ticket, schema); p != nil {
			return p, nil
		}
	}
	return c.pullInSession(ctx, ticket, schema)
}

func (c *Conn) pullInSession(ctx context.Context, ticket *pb.Ticket, schema *StreamSchema) (*Puller, error) {
	raw, err := wire.Encode(ticket, wire.MaxTicketBytes)
	if err != nil {
		return nil, err
	}
	p := &Puller{conn: c, ctx: ctx, query: ticket.GetQueryId(), request: &flight.FlightData{AppMetadata: raw}, schema: schema}
	p.session = c.pulls.take()
	p.reused = p.session != nil
	if err := p.send(); err != nil {
		return nil, err
	}
	return p, nil
}

// Puller is the consuming end of a pull. It is used by one goroutine.
type Puller struct {
	conn     *Conn
	ctx      context.Context // ends the session
	query    string
	request  *flight.FlightData
	schema   *StreamSchema
	session  *session
	reused   bool // the session was used before
	answered bool // a message has arrived
	stop     func() bool
	came     tally
	clock    uint64
	lookup   *pb.LookupResponse
	usage    *pb.Usage
	ended    bool // the end was read

	// These were received, and Next has yet to return them. A worker in this process delivers all rows at the start.
	rows    []*Message
	failure error
}

// send sends the request, on a new session if there is none or if it is over.
func (p *Puller) send() error {
	for {
		if p.session == nil {
			var err error
			p.session, err = p.conn.newSession(p.ctx)
			if err != nil {
				return err
			}
		}
		err := p.session.send(p.ctx, p.request)
		if err == nil {
			p.stop = context.AfterFunc(p.ctx, p.session.cancel)
			return nil
		}
		if errors.Is(err, io.EOF) { // Recv returns the cause
			if err = p.session.stream.RecvMsg(&rawMessage{}); err == nil {
				err = wire.Malformed("worker %s answered before it was asked", p.conn.address)
			}
		}
		p.session.cancel()
		p.session = nil
		if !p.reused {
			return p.failed(err)
		}
		p.reused = false
	}
}

// failed is the Conn's failed for an error of the session.
func (p *Puller) failed(err error) error {
	if errors.Is(err, io.EOF) {
		return wire.WithReason(wire.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "worker %s ended a session before it answered", p.conn.address).
			WithHint("Run the query again."))
	}
	return p.conn.failed(err)
}

// Next returns the next batch with rows, which the caller must forward or release. It returns nil at the end, but only
// if all rows have arrived.
func (p *Puller) Next() (*Message, error) {
	for p.failure == nil && len(p.rows) == 0 && !p.ended {
		p.receive()
	}
	if p.failure != nil || len(p.rows) == 0 {
		return nil, p.failure
	}
	m := p.rows[0]
	p.rows = p.rows[1:]
	return m, nil
}

// AwaitStart waits for the worker's first message, which shows whether the query has started. Next returns the same
// error. Under compat.GeneralPulls, that message comes soon even if the query is slow.
func (p *Puller) AwaitStart() error {
	for p.failure == nil && !p.answered && !p.ended {
		p.receive()
	}
	return p.failure
}

// receive reads one message.
func (p *Puller) receive() {
	raw := &rawMessage{}
	switch err := p.session.stream.RecvMsg(raw); {
	case errors.Is(err, io.EOF) && p.reused && !p.answered && p.stop():
		// The worker had already closed the idle session and never read the request, so a retry is safe.
		p.failure = p.again()
	case err != nil:
		p.failure = p.failed(err)
	default:
		var m *Message
		m, p.failure = p.accept(raw)
		if m != nil {
			p.rows = append(p.rows, m)
		} else if p.came.messages == 0 && p.session.watched != nil {
			p.session.watched.received.Add(-1) // An acknowledgement delivers no rows.
		}
	}
}

// again repeats the request on a new session.
func (p *Puller) again() error {
	p.session.cancel()
	p.session, p.reused = nil, false
	return p.send()
}

// accept takes a message of the answer: rows, the end or both. It returns nil where
// there are no rows.
func (p *Puller) accept(raw *rawMessage) (*Message, error) {
	header, body, metadata, err := raw.header()
	if err != nil || answersAction(header) {
		raw.free()
		return nil, err
	}
	p.answered = true
	var rows int64
	if len(header) > 0 || body > 0 {
		p.came.add(header, body, 0)
		var kind byte
		if kind, rows, err = arrowipc.ReadHeader(header); err == nil && kind != arrowipc.KindRecordBatch {
			err = wire.Malformed("worker %s sent a message of kind %d where rows were expected", p.conn.address, kind)
		}
	}
	if err == nil && metadata > 0 {
		var end []byte
		if raw, end, err = raw.splitMetadata(); err == nil {
			err = p.end(end)
		}
	}
	if err == nil && rows > 0 {
		return &Message{Rows: rows, raw: raw}, nil
	}
	raw.free()
	return nil, err
}

// end verifies the received messages against the sender's end marker.
func (p *Puller) end(encoded []byte) error {
	end := &pb.PullEnd{}
	if err := wire.Decode(encoded, end, wire.MaxTicketBytes); err != nil {
		return wire.WithReason(wire.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "worker %s: the end of a pull: %w", p.conn.address, err))
	}
	sent := tally{messages: end.GetMessages(), bytes: end.GetBytes(), headers: end.GetHeaders()}
	if end.GetQueryId() != p.query || len(end.GetFailure()) == 0 && (sent != p.came || end.GetSchema() != p.schema.sum()) {
		return wire.WithReason(wire.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "the rows from worker %s are incomplete or damaged", p.conn.address).
			WithDetail("Messages, bytes and checksum are %s of query %s where %s of query %s were sent.", p.came, p.query, sent, end.GetQueryId()).
			WithHint("Run the query again; check the network if this happens more than once."))
	}
	p.ended = true
	p.clock, p.lookup, p.usage = end.GetClock(), end.GetLookup(), end.GetUsage()
	if len(end.GetFailure()) == 0 {
		return nil
	}
	return p.conn.failureOf(end)
}

// failureOf returns the error of a request in a session that has failed.
func (c *Conn) failureOf(end *pb.PullEnd) error { return c.failed(c.statusOf(end)) }

// statusOf returns that error as a call of its own would have ended with it.
func (c *Conn) statusOf(end *pb.PullEnd) error {
	failure := status.New(codes.OK, "").Proto()
	if err := proto.Unmarshal(end.GetFailure(), failure); err != nil {
		return wire.Malformed("worker %s: the failure of a pull: %v", c.address, err)
	}
	if failure.GetCode() == int32(codes.OK) { // a status of OK would look like a successful end
		return wire.Malformed("worker %s: a pull failed without a reason", c.address)
	}
	return status.ErrorProto(failure)
}

// Arrived reports whether the whole answer is here, so that Next never waits.
func (p *Puller) Arrived() bool { return p.ended }

// Clock is the worker's clock at the end, 0 before.
func (p *Puller) Clock() uint64 { return p.clock }

// Close ends the pull, which is cancelled if its end was not read. It may be
// called more than once.
func (p *Puller) Close() {
	for _, m := range p.rows {
		m.Release()
	}
	p.rows = nil
	if p.session == nil {
		return
	}
	if p.stop() && p.ended {
		p.conn.pulls.put(p.session)
	} else {
		p.session.cancel()
	}
	p.session = nil
}

// AcknowledgePull tells the reader of a slow pull that its query has started, and stops holding back rows. It may run
// concurrently with Write, but not with EndPull.
func (w *BatchWriter) AcknowledgePull() error {
	p := w.payloads
	p.sending.Lock()
	defer p.sending.Unlock()
	p.holds = false
	if p.sent.messages > 0 {
		return p.release()
	}
	return p.to.Send(&flight.FlightData{})
}

// EndPull ends the response to a pull, with err if not all rows were written. The end marker is sent with the last
// batch.
func (w *BatchWriter) EndPull(query string, clock uint64, failure error) error {
	if err := w.flush(); err != nil {
		return err
	}
	sent := w.payloads.sent
	end, err := endOfPull(&pb.PullEnd{QueryId: query, Messages: sent.messages, Bytes: sent.bytes, Headers: sent.headers,
		Schema: w.payloads.schema.sum(), Clock: clock, Usage: w.usage}, failure)
	if err != nil {
		return err
	}
	if failure == nil && w.payloads.held != nil {
		w.payloads.held.AppMetadata = end
		return w.payloads.release()
	}
	if err := w.payloads.release(); err != nil {
		return err
	}
	return w.payloads.to.Send(&flight.FlightData{AppMetadata: end})
}

// FailPull answers a pull with an error before any rows.
func FailPull(to flight.DataStreamWriter, query string, failure error) error {
	end, err := endOfPull(&pb.PullEnd{QueryId: query}, failure)
	if err != nil {
		return err
	}
	return to.Send(&flight.FlightData{AppMetadata: end})
}

func endOfPull(end *pb.PullEnd, failure error) ([]byte, error) {
	if failure != nil {
		raw, err := proto.Marshal(status.Convert(wire.ToStatus(failure)).Proto())
		if err != nil {
			return nil, fmt.Errorf("encoding the failure of a query: %w", err)
		}
		end.Failure = raw
	}
	return wire.Encode(end, wire.MaxTicketBytes)
}

// sum is a checksum of the schema's encoding.
func (s *StreamSchema) sum() uint32 { return crc32.Checksum(s.header, wire.Castagnoli) }

// session is a DoExchange that serves one request at a time.
type session struct {
	actions byte // numbers the actions or fetches, and may wrap around
	stream  flight.FlightService_DoExchangeClient
	cancel  context.CancelFunc
	since   time.Time      // idle
	watched *watchedStream // nil for a worker in this process
}

// send begins a request. ctx may have a Placement.
func (s *session) send(ctx context.Context, request *flight.FlightData) error {
	if s.watched != nil {
		s.watched.beginRequest(ctx)
	}
	return s.stream.Send(request)
}

// newSession opens a pull session.
func (c *Conn) newSession(ctx context.Context) (*session, error) {
	return c.openSession(ctx, context.Background())
}

// openSession opens a session with the headers of life. ctx bounds only the opening, because the session outlives its
// first request.
func (c *Conn) openSession(ctx, life context.Context) (_ *session, err error) {
	life, cancel := context.WithCancel(life)
	s := &session{cancel: cancel}
	stop := context.AfterFunc(ctx, cancel)
	s.stream, err = c.client.DoExchange(life, sessionOption{session: s})
	if !stop() {
		err = asStatus(ctx.Err())
	}
	if err != nil {
		cancel()
		return nil, c.failed(err)
	}
	return s, nil
}

// sessionOption connects a session to the failure detector.
type sessionOption struct {
	grpc.EmptyCallOption
	session *session
}

// sessions holds the idle sessions of a Conn, the most recently used last.
type sessions struct {
	keep time.Duration // how long one is reused; 0 for sessionIdle

	mu     sync.Mutex
	idle   []*session
	timer  *time.Timer // runs while there are any
	closed bool
	misses int       // recent actions that have found none
	missed time.Time // of the last one
}

func (s *sessions) maxIdle() time.Duration { return cmp.Or(s.keep, sessionIdle) }

// take returns an idle session, nil if there is none.
func (s *sessions) take() *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := len(s.idle) - 1
	if last < 0 || time.Since(s.idle[last].since) > s.maxIdle() {
		return nil
	}
	taken := s.idle[last]
	s.idle[last] = nil
	s.idle = s.idle[:last]
	return taken
}

// put keeps a session for the next pull.
func (s *sessions) put(idle *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.idle) == maxIdleSessions {
		idle.cancel()
		return
	}
	idle.since = time.Now()
	s.idle = append(s.idle, idle)
	if s.timer == nil {
		s.timer = time.AfterFunc(s.maxIdle(), s.prune)
	}
}

// prune ends the sessions that have been idle for long.
func (s *sessions) prune() {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := 0
	for old < len(s.idle) && time.Since(s.idle[old].since) >= s.maxIdle() {
		s.idle[old].cancel()
		old++
	}
	s.idle = append(s.idle[:0], s.idle[old:]...)
	clear(s.idle[len(s.idle):cap(s.idle)])
	s.timer = nil
	if len(s.idle) > 0 && !s.closed {
		s.timer = time.AfterFunc(s.maxIdle(), s.prune)
	}
}

func (s *sessions) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.timer != nil {
		s.timer.Stop()
	}
	for _, idle := range s.idle {
		idle.cancel()
	}
	s.idle = nil
}
