package gateway

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/types/known/timestamppb"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/session"
	"skein/planner"
	"skein/sqlstate"
)

const (
	// directScheme is how clients reach workers: those that speak TLS do so to nodes
	// only, and have no direct endpoints.
	directScheme = "grpc+tcp://"
	// directPace is the first and longest wait between two looks at whether clients
	// have fetched what workers hold for them.
	directPace, directSlowest = 50 * time.Millisecond, time.Second
)

// directRun is a query whose rows clients fetch from the workers themselves.
type directRun struct {
	id            string
	workers       []string
	authorization []byte
	began         time.Time
	timeout       time.Duration // of the statement, 0 for none
}

// direct reports whether the rows of a plan may come from the workers themselves:
// the coordinator only gathers, from several fragments, what scans yield row by row.
func (t *template) direct() bool {
	if !t.forwards || len(t.plan.Root().Operators) < 2 {
		return false
	}
	for _, op := range t.plan.Root().Operators {
		x := t.plan.Exchanges[op.(*planner.ExchangeSource).Exchange]
		if len(t.plan.ExchangesFrom(x.Producer)) != 1 {
			return false
		}
		for _, op := range t.plan.Fragments[x.Producer].Operators {
			switch op.(type) {
			case *planner.TabletScan, *planner.FilterOp, *planner.ProjectOp, *planner.ExchangeSink:
			default:
				return false
			}
		}
	}
	return true
}

// directInfo starts a query whose rows may come from the workers themselves, if
// its session asks for that, and describes it by one endpoint for each tablet. It
// answers nil for other queries, which are fetched here.
func (s *sqlService) directInfo(ctx context.Context, in *session.Session, q *plannedQuery, d *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	if in == nil || len(q.jobs) != 1 {
		return nil, nil
	}
	settings := in.Settings()
	if !settings.Direct {
		return nil, nil
	}
	j := q.jobs[0]
	t, err := s.gw.template(ctx, j, s.gw.directory.Current(), q.schema.stream.Schema())
	if err != nil || !t.direct() {
		return nil, err
	}
	if s.gw.cfg.ClosedWorkers {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "direct endpoints are not supported where workers take connections from nodes only").
			WithHint("SET skein.direct_endpoints = off, or run the workers without node certificates.")
	}
	j.template = t
	var endpoints []*flight.FlightEndpoint
	var rows int64
	err = s.statement(ctx, q.id, "query", q.text, &rows, func(ctx context.Context) error {
		return s.runJobs(ctx, q, clientSink{schema: q.schema.stream.Schema(), direct: func(ctx context.Context, r *run, t *template) (err error) {
			if t.direct() { // or its tables were altered meanwhile
				endpoints, err = r.startDirect(ctx, t, q.schema, settings.Timeout)
			}
			return err
		}})
	})
	if err != nil || endpoints == nil {
		return nil, err
	}
	return &flight.FlightInfo{
		Schema: q.schema.info, FlightDescriptor: d, Endpoint: endpoints,
		TotalRecords: -1, TotalBytes: -1, AppMetadata: []byte(q.id),
	}, nil
}

// startDirect registers the fragments of a plan with their workers, all at one
// snapshot that they pin until the tickets expire, and returns what pulls them. Its
// reservation lasts for as long as workers hold something.
func (r *run) startDirect(ctx context.Context, t *template, schema *resultSchema, timeout time.Duration) ([]*flight.FlightEndpoint, error) {
	g := r.gw
	r.at = g.clock.Now()
	q := &directRun{id: r.id, workers: r.placed.workers, authorization: r.authorization, began: time.Now(), timeout: timeout}
	requests, endpoints, err := r.encodeDirect(ctx, schema, q.began.Add(g.cfg.DirectLife))
	if err != nil {
		return nil, err
	}
	// The statement is admitted already, and its permit ends with this call.
	p, err := g.ledger.reserve(ctx, t.need, true)
	if err != nil {
		return nil, err
	}
	group, starting := errgroup.WithContext(ctx)
	for addr, request := range requests {
		group.Go(func() error { return r.startAt(starting, addr, request) })
	}
	if err := group.Wait(); err != nil {
		p.release()
		r.finish()
		return nil, err
	}
	g.background.Go(func() {
		defer p.release()
		g.attend(q)
	})
	return endpoints, nil
}

// encodeDirect makes the start requests by worker, and the endpoints, of which each
// has one fragment.
func (r *run) encodeDirect(ctx context.Context, schema *resultSchema, expires time.Time) (map[string]*pb.StartRequest, []*flight.FlightEndpoint, error) {
	requests := make(map[string]*pb.StartRequest)
	var endpoints []*flight.FlightEndpoint
	who := r.gw.cfg.Identify(ctx)
	for _, op := range r.plan.Root().Operators {
		x := r.plan.Exchanges[op.(*planner.ExchangeSource).Exchange]
		f, addr := r.plan.Fragments[x.Producer], r.placed.address[x.Producer]
		fragments, exchanges, err := r.encodeAlone(f, x, r.snap.generation(f.Assignment.Tablet))
		if err != nil {
			return nil, nil, err
		}
		exchanges[0].StreamSchema = schema.info
		request := requests[addr]
		if request == nil {
			request = r.newRequest(r.id, r.authorization, r.plan.MetadataVersion)
			request.LeaseMillis = uint32(r.gw.cfg.DirectLife.Milliseconds())
			requests[addr] = request
		}
		request.Fragments, request.Exchanges = append(request.Fragments, fragments...), append(request.Exchanges, exchanges...)
		ticket, err := r.gw.directory.authority.ClientTicket(&pb.Ticket{
			QueryId: r.id, Fragment: uint32(f.ID), Exchange: uint32(x.ID), MetadataVersion: r.plan.MetadataVersion,
			TabletGeneration: r.snap.generation(f.Assignment.Tablet),
		}, flightproto.Claims{User: who.User, Roles: who.Roles, Expires: expires})
		if err != nil {
			return nil, nil, fmt.Errorf("making the ticket of fragment %d: %w", f.ID, err)
		}
		endpoints = append(endpoints, &flight.FlightEndpoint{
			Ticket: &flight.Ticket{Ticket: ticket}, Location: []*flight.Location{{Uri: directScheme + addr}},
			ExpirationTime: timestamppb.New(expires),
		})
	}
	return requests, endpoints, nil
}

// directTicket reads a ticket that a client takes to a worker; nil for others.
func directTicket(t *flight.Ticket) *pb.Ticket {
	ticket := &pb.Ticket{}
	if flightproto.Decode(t.GetTicket(), ticket, flightproto.MaxTicketBytes) != nil || !ticket.GetClient() {
		return nil
	}
	return ticket
}

// renewDirect has the worker of an endpoint keep what it is for, and makes a
// ticket that is good for as long. What it must know is in the endpoint, so any
// gateway can do it.
func (g *Server) renewDirect(ctx context.Context, e *flight.FlightEndpoint, ticket *pb.Ticket) (*flight.FlightEndpoint, error) {
	authority := g.directory.authority
	claims, err := authority.VerifyTicket(ticket)
	if err != nil {
		return nil, err
	}
	if who := g.cfg.Identify(ctx); who.User != claims.User {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "the endpoint is another user's").WithHint("Its user may renew it.")
	}
	addr, err := g.workerAt(e.GetLocation())
	if err != nil {
		return nil, err
	}
	conn, err := g.workers.conn(addr)
	if err != nil {
		return nil, err
	}
	authorization, err := g.sign(ctx, ticket.GetQueryId())
	if err != nil {
		return nil, err
	}
	claims.Expires = time.Now().Add(g.cfg.DirectLife)
	err = conn.Renew(ctx, &pb.RenewRequest{
		QueryId: ticket.GetQueryId(), Fragment: ticket.GetFragment(), LeaseMillis: uint32(g.cfg.DirectLife.Milliseconds()), Authorization: authorization,
	})
	if err != nil {
		return nil, err
	}
	renewed, err := authority.ClientTicket(ticket, *claims)
	if err != nil {
		return nil, err
	}
	return &flight.FlightEndpoint{
		Ticket: &flight.Ticket{Ticket: renewed}, Location: e.GetLocation(), AppMetadata: e.GetAppMetadata(), ExpirationTime: timestamppb.New(claims.Expires),
	}, nil
}

// workerAt is the address of the worker that a client says an endpoint is at.
func (g *Server) workerAt(locations []*flight.Location) (string, error) {
	for _, l := range locations {
		for _, n := range g.directory.Current().meta.InUse() {
			if l.GetUri() == directScheme+n.FlightAddress {
				return n.FlightAddress, nil
			}
		}
	}
	return "", sqlstate.New(sqlstate.InvalidParameter, "the endpoint is at none of the cluster's workers").
		WithHint("Send it as it came in the FlightInfo, with its location.")
}

// attend waits until the workers hold nothing of a query, which they drop unless
// it is fetched or renewed before the tickets expire, or the gateway closes. What takes longer
// than the statement may is cancelled.
func (g *Server) attend(q *directRun) {
	answered := make(map[string]time.Time, len(q.workers))
	for _, addr := range q.workers {
		answered[addr] = time.Now()
	}
	for pace, ended := directPace, false; g.holds(q, answered); pace = min(2*pace, directSlowest) {
		sleep(g.life, jitter(pace))
		if g.life.Err() != nil {
			return
		}
		if !ended && q.timeout > 0 && time.Since(q.began) > q.timeout {
			ended = g.endDirect(q, fmt.Sprintf("the statement ran longer than the statement timeout of %s", q.timeout))
		}
	}
}

// holds reports whether a worker may have fragments of a query. One that has not
// answered for as long as they are kept unasked for has lost them, and is forgotten.
func (g *Server) holds(q *directRun, answered map[string]time.Time) bool {
	var mu sync.Mutex
	var asked sync.WaitGroup
	held := false
	for addr, last := range maps.Clone(answered) {
		asked.Go(func() {
			fragments, err := g.heldAt(q, addr)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				answered[addr] = time.Now()
				held = held || fragments > 0
			case time.Since(last) > g.cfg.DirectLife:
				delete(answered, addr)
			default:
				g.log.Debug("a worker did not tell what it holds of a query", "query_id", q.id, "worker", addr, "err", err)
				held = true
			}
		})
	}
	asked.Wait()
	return held
}

// heldAt is how many fragments of a query a worker has.
func (g *Server) heldAt(q *directRun, addr string) (uint64, error) {
	ctx, cancel := context.WithTimeout(g.life, progressTimeout)
	defer cancel()
	conn, err := g.workers.conn(addr)
	if err != nil {
		return 0, err
	}
	p, err := conn.Progress(ctx, q.id, q.authorization)
	if err != nil {
		return 0, err
	}
	return p.Fragments, nil
}

// endDirect has the workers end a query for a reason, and reports whether all of them
// have heard of it.
func (g *Server) endDirect(q *directRun, reason string) bool {
	var missed atomic.Bool
	var told sync.WaitGroup
	for _, addr := range q.workers {
		told.Go(func() {
			ctx, cancel := context.WithTimeout(g.life, cancelTimeout)
			defer cancel()
			conn, err := g.workers.conn(addr)
			if err == nil {
				_, err = conn.Cancel(ctx, q.id, reason, q.authorization)
			}
			if err != nil {
				missed.Store(true)
				g.log.Warn("a cancel did not reach the worker", "query_id", q.id, "worker", addr, "err", err)
			}
		})
	}
	told.Wait()
	return !missed.Load()
}
