package flightserver

import (
	"bytes"
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/protobuf/types/known/timestamppb"

	"skein/gateway/internal/caller"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/ipcstream"
	"skein/gateway/internal/retry"
	"skein/gateway/internal/statement"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/internal/txn"
	"skein/internal/base/walltime"
	"skein/planner"
	"skein/sqlstate"
)

const (
	// polledTTL is how long a polled query waits for the next poll, or for the fetch of its rows, before it is
	// cancelled.
	polledTTL = time.Minute
	// firstPoll and longPoll bound how long a poll waits for a query's first rows.
	firstPoll = 100 * time.Millisecond
	longPoll  = 5 * time.Second
	// polledPrefix begins the handles of polled queries.
	polledPrefix = "poll-"
)

// retryPrefix begins the command of a descriptor that polls a running query. Such a command is not a Flight SQL
// message.
var retryPrefix = []byte("skein.poll:")

// polledQuery is a query that runs in the background until it has produced its first rows, and then blocks until a
// DoGet arrives. Its memory is bounded, because the blocked stream applies the same backpressure as a slow client.
type polledQuery struct {
	handle string
	// schema is that of the rows, with all notices. It is set before ready is closed, unless the query has failed.
	schema  *coordinator.ResultSchema
	q       *statement.Query
	opened  chan struct{}                // closed once the statement is registered, or has ended
	ready   chan struct{}                // closed when the first rows are available, or the query has ended
	fetched chan flight.DataStreamWriter // receives the client's stream
	done    chan struct{}                // closed at the end, when err is set
	err     error
	cancel  context.CancelCauseFunc
	idle    *time.Timer // cancels the query; stopped once it is fetched
}

// pollService runs the queries of PollFlightInfo, which belong to the gateway until they are fetched.
type pollService struct {
	engine      *engine.Engine
	coordinator *coordinator.Coordinator
	background  *sync.WaitGroup
	results     *results
	prepared    *preparedService
	polled      *handles[*polledQuery]
}

func newPollService(cfg *Config, results *results, prepared *preparedService) *pollService {
	return &pollService{
		engine: cfg.Engine, coordinator: cfg.Coordinator, background: cfg.Background, results: results, prepared: prepared,
		polled: newHandles[*polledQuery]("polled query", cfg.MaxStatements, 2*polledTTL), // each has a timer of its own
	}
}

// PollFlightInfoStatement starts a query, waits briefly, and reports its progress. A statement that is not a query, or
// that has side effects, runs to completion in this call.
func (s *pollService) PollFlightInfoStatement(ctx context.Context, cmd flightsql.StatementQuery, d *flight.FlightDescriptor) (*flight.PollInfo, error) {
	return s.pollText(ctx, cmd.GetTransactionId(), cmd.GetQuery(), d)
}

// pollText is PollFlightInfo for SQL text.
func (s *pollService) pollText(ctx context.Context, transaction []byte, text string, d *flight.FlightDescriptor) (*flight.PollInfo, error) {
	tx, st, err := compile(ctx, s.engine, transaction, text)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return s.pollCompiled(ctx, tx, st, nil, d)
}

// PollFlightInfoPreparedStatement is PollFlightInfoStatement with the
// parameters of a handle.
func (s *pollService) PollFlightInfoPreparedStatement(ctx context.Context, cmd flightsql.PreparedStatementQuery, d *flight.FlightDescriptor) (*flight.PollInfo, error) {
	tx, from, args, err := s.prepared.resolvePrepared(ctx, cmd.GetPreparedStatementHandle())
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return s.pollCompiled(ctx, tx, from.stmt, args, d)
}

func (s *pollService) pollCompiled(ctx context.Context, tx *txn.Transaction, st *compiler.Statement, args [][]*planner.Literal, d *flight.FlightDescriptor) (*flight.PollInfo, error) {
	if !st.IsQuery || st.HasEffect {
		info, err := s.results.execute(ctx, tx, source{stmt: st}, args, d)
		if err != nil {
			return nil, fail(ctx, s.engine, err)
		}
		return complete(info), nil
	}
	q, err := s.engine.Plan(s.engine.WithKeptNotices(ctx), tx, st, args)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return s.pollPlanned(ctx, q, d)
}

// PollFlightInfo polls a running query, by the descriptor that the previous poll returned.
func (s *pollService) PollFlightInfo(ctx context.Context, d *flight.FlightDescriptor) (*flight.PollInfo, error) {
	handle, ok := bytes.CutPrefix(d.GetCmd(), retryPrefix)
	if !ok {
		return nil, fail(ctx, s.engine, sqlstate.New(sqlstate.FeatureNotSupported, "only statements can be polled").
			WithHint("Use GetFlightInfo for a metadata command."))
	}
	p, err := s.polled.get(string(handle))
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return s.poll(ctx, p, d, longPoll)
}

// complete returns the PollInfo of a statement that needs no further polling.
func complete(info *flight.FlightInfo) *flight.PollInfo {
	whole := 1.0
	return &flight.PollInfo{Info: info, Progress: &whole}
}

func (s *pollService) pollPlanned(ctx context.Context, q *statement.Query, d *flight.FlightDescriptor) (*flight.PollInfo, error) {
	p, err := s.runPolled(ctx, q)
	if err != nil {
		return nil, fail(ctx, s.engine, err)
	}
	return s.poll(ctx, p, d, firstPoll)
}

// runPolled starts a query that belongs to the gateway until it is fetched.
func (s *pollService) runPolled(ctx context.Context, q *statement.Query) (*polledQuery, error) {
	p := &polledQuery{
		q: q, opened: make(chan struct{}), ready: make(chan struct{}), done: make(chan struct{}),
		fetched: make(chan flight.DataStreamWriter),
	}
	handle, err := s.polled.put("", p)
	if err != nil {
		return nil, err
	}
	p.handle, q.Registered = handle, func() { close(p.opened) }
	// The query keeps the caller's identity, but outlives this call.
	ctx, p.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	p.idle = time.AfterFunc(polledTTL, func() {
		s.polled.drop(handle)
		p.cancel(sqlstate.New(sqlstate.QueryCanceled, "the query was not polled or fetched for %s", polledTTL))
	})
	lease := caller.LocalOf(ctx).Lease
	lease.Hold(p, func() { p.cancel(sqlstate.New(sqlstate.QueryCanceled, "the client went away")) })
	s.background.Add(1)
	go func() {
		defer s.background.Done()
		defer lease.Forget(p)
		p.run(ctx, s.engine)
	}()
	select {
	case <-p.opened:
	case <-p.done:
	}
	return p, nil
}

// run executes the query. Its rows wait in rendezvous for whoever fetches them.
func (p *polledQuery) run(ctx context.Context, e *engine.Engine) {
	defer p.cancel(nil)
	defer p.idle.Stop()
	out := &rendezvous{p: p}
	out.Writer = ipcstream.New(out)
	p.err = e.Fetch(ctx, p.q.ID, p.q, out)
	close(p.done) // First, so that a poll that wakes up finds the error.
	if !out.open {
		close(p.ready)
	}
}

// rendezvous is the output stream of a polled query. It blocks the first message until the client's stream arrives, and
// then forwards all messages to that stream.
type rendezvous struct {
	*ipcstream.Writer // sends to the rendezvous itself

	p    *polledQuery
	ctx  context.Context
	to   flight.DataStreamWriter
	open bool // the first message has come
}

// Begin implements statement.ResultWriter. The wait for the client ends with the statement.
func (r *rendezvous) Begin(ctx context.Context, state stmtstate.State, schema *coordinator.ResultSchema) error {
	r.ctx, r.p.schema = ctx, schema
	return r.Writer.Begin(ctx, state, schema)
}

// awaitClient waits for the client's stream.
func (r *rendezvous) awaitClient() error {
	if r.to != nil {
		return nil
	}
	if !r.open {
		r.open = true
		close(r.p.ready)
	}
	select {
	case r.to = <-r.p.fetched:
		return nil
	case <-r.ctx.Done():
		return retry.Cause(r.ctx, r.ctx.Err())
	}
}

func (r *rendezvous) Send(d *flight.FlightData) error {
	if err := r.awaitClient(); err != nil {
		return err
	}
	return r.to.Send(d)
}

// poll waits for a query's first rows and describes it.
func (s *pollService) poll(ctx context.Context, p *polledQuery, d *flight.FlightDescriptor, wait time.Duration) (*flight.PollInfo, error) {
	p.idle.Reset(polledTTL)
	limit := time.NewTimer(wait)
	defer limit.Stop()
	select {
	case <-p.ready:
		select {
		case <-p.done:
			if p.err != nil {
				s.polled.drop(p.handle)
				return nil, fail(ctx, s.engine, p.err)
			}
		default:
		}
		return s.polledReady(p, d)
	case <-ctx.Done():
		return nil, fail(ctx, s.engine, ctx.Err())
	case <-limit.C:
	}
	expires := timestamppb.New(walltime.Now().Add(polledTTL))
	return &flight.PollInfo{
		Info:             flightInfo(p.q, d),
		FlightDescriptor: &flight.FlightDescriptor{Type: flight.DescriptorCMD, Cmd: append(bytes.Clone(retryPrefix), p.handle...)},
		Progress:         s.coordinator.Progress(ctx, p.q.ID),
		ExpirationTime:   expires,
	}, nil
}

// polledReady describes a query whose rows can be fetched.
func (s *pollService) polledReady(p *polledQuery, d *flight.FlightDescriptor) (*flight.PollInfo, error) {
	ticket, err := flightsql.CreateStatementQueryTicket([]byte(polledPrefix + p.handle))
	if err != nil {
		return nil, err
	}
	info := flightInfo(p.q, d)
	info.Schema = cmp.Or(p.schema, p.q.Schema).Info
	info.Endpoint = []*flight.FlightEndpoint{{Ticket: &flight.Ticket{Ticket: ticket}}}
	out := complete(info)
	out.ExpirationTime = timestamppb.New(walltime.Now().Add(polledTTL))
	return out, nil
}

// sendPolled answers the DoGet of a polled query, which can be fetched only once.
func (s *pollService) sendPolled(handle string, stream flight.FlightService_DoGetServer) error {
	ctx := stream.Context()
	p, err := s.polled.take(strings.TrimPrefix(handle, polledPrefix))
	if err != nil {
		return fail(ctx, s.engine, err)
	}
	p.idle.Stop()
	select {
	case p.fetched <- stream:
	case <-p.done:
	case <-ctx.Done():
		p.cancel(sqlstate.New(sqlstate.QueryCanceled, "the client went away: %w", ctx.Err()))
	}
	// The query writes to the stream until it ends, and a gRPC handler must not return while its stream is in use.
	stop := context.AfterFunc(ctx, func() {
		p.cancel(sqlstate.New(sqlstate.QueryCanceled, "the client went away: %w", ctx.Err()))
	})
	defer stop()
	<-p.done
	if p.err != nil {
		return fail(ctx, s.engine, p.err)
	}
	return nil
}

// RenewFlightEndpoint extends the lifetime of a result. A renewed endpoint can be fetched any number of times until it
// expires, and each fetch returns the current rows. An endpoint can be fetched only once if it was not renewed, is
// direct, or writes.
func (s *pollService) RenewFlightEndpoint(ctx context.Context, req *flight.RenewFlightEndpointRequest) (*flight.FlightEndpoint, error) {
	endpoint := req.GetEndpoint()
	if ticket := coordinator.ParseDirectTicket(endpoint.GetTicket()); ticket != nil {
		renewed, err := s.coordinator.RenewDirect(ctx, endpoint, ticket)
		return renewed, fail(ctx, s.engine, err)
	}
	statement, ok := statementHandle(endpoint.GetTicket())
	if !ok {
		return nil, fail(ctx, s.engine, sqlstate.New(sqlstate.FeatureNotSupported, "only the endpoint of a statement can be renewed"))
	}
	ticket, ttl := endpoint.GetTicket(), s.results.ttl
	if handle, polled := strings.CutPrefix(statement, polledPrefix); polled {
		p, err := s.polled.get(handle)
		if err != nil {
			return nil, fail(ctx, s.engine, err)
		}
		ttl = polledTTL
		p.idle.Reset(ttl)
	} else {
		var err error
		if ticket, err = s.results.renewTicket(ctx, []byte(statement)); err != nil {
			return nil, fail(ctx, s.engine, err)
		}
	}
	return &flight.FlightEndpoint{
		Ticket: ticket, Location: endpoint.GetLocation(), AppMetadata: endpoint.GetAppMetadata(),
		ExpirationTime: timestamppb.New(walltime.Now().Add(ttl)),
	}, nil
}
