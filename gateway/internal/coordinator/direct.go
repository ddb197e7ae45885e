package coordinator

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
	"skein/gateway/internal/retry"
	"skein/gateway/internal/stmtstate"
	"skein/gateway/session"
	"skein/internal/base/rules"
	"skein/internal/base/walltime"
	"skein/planner"
	"skein/sqlstate"
)

const (
	// directScheme is how clients reach workers. Workers that use TLS accept only nodes, and have no direct endpoints.
	directScheme = "grpc+tcp://"
	// These are the first and the longest interval at which the gateway polls workers for unfetched fragments.
	directPollMin, directPollMax = 50 * time.Millisecond, time.Second
)

// directRun is a query whose rows clients fetch from the workers themselves.
type directRun struct {
	id            string
	workers       []string
	authorization []byte
	began         time.Time
	settings      *session.Settings // of the statement
	usage         *runUsage
	endpoints     int
	delivered     map[string]workerDelivery // by worker
}

// direct reports whether clients can fetch the rows of a plan from the workers. That requires a root that only gathers
// from several fragments, each of which only scans, filters and projects.
func (t *Template) direct() bool {
	if !t.forwards || len(gathering(t.plan)) < 2 {
		return false
	}
	for _, op := range t.plan.Root().Operators {
		x := t.plan.Exchanges[op.(*planner.ExchangeSource).Exchange]
		if len(t.plan.ExchangesFrom(x.Producer)) != 1 {
			return false
		}
		for _, op := range t.plan.Fragments[x.Producer].Operators {
			switch op := op.(type) {
			case *planner.FileScan:
				if op.Summary.Set.Redacted { // The errors of the workers may quote the files.
					return false
				}
			case *planner.TabletScan, *planner.FilterOp, *planner.ProjectOp, *planner.ExchangeSink:
			default:
				return false
			}
		}
	}
	return true
}

// PrepareDirect reports whether clients can fetch a job's rows from the workers. If so, it stores the plan in the job.
func (c *Coordinator) PrepareDirect(ctx context.Context, state stmtstate.State, j *Job, schema *ResultSchema) (bool, error) {
	snap, public := c.cluster.Current(), schema.Stream.Schema()
	set := j.templatesFor(state, snap, public)
	t, err := c.currentTemplate(ctx, state, j, snap, set, &set.usual)
	if err == nil && t.forwards && !readsOneTablet(t.plan) { // Each tablet is an endpoint.
		apart := &Templates{version: set.version, public: public, switches: set.switches.Without(rules.WorkerFragments)}
		byTablet, err := c.currentTemplate(ctx, state, j, snap, apart, &apart.usual)
		if err != nil {
			return false, err
		}
		if c.cfg.Ledger.Allows(byTablet.cost) {
			set, t = apart, byTablet
		}
	}
	if err != nil || !t.direct() {
		return false, err
	}
	if c.cfg.ClosedWorkers {
		return false, sqlstate.New(sqlstate.FeatureNotSupported, "direct endpoints are not supported where workers take connections from nodes only").
			WithHint("SET skein.direct_endpoints = off, or run the workers without node certificates.")
	}
	j.Templates = set
	return true, nil
}

// Sink returns a sink that leaves the rows on the workers and stores their endpoints. It stores none if the plan has
// changed since PrepareDirect and does not qualify any more.
func (d *Direct) Sink(schema *ResultSchema, settings *session.Settings) Sink {
	return Sink{Schema: schema.Stream.Schema(), direct: func(ctx context.Context, r *run, t *Template) (err error) {
		if t.direct() {
			d.Endpoints, err = r.startDirect(ctx, t, schema, settings, d.end)
		}
		return err
	}}
}

// startDirect registers the fragments of a plan with their workers, and returns the endpoints. The workers pin one
// snapshot until the tickets expire. The plan stays admitted for as long as any worker has one of its fragments.
func (r *run) startDirect(ctx context.Context, t *Template, schema *ResultSchema, settings *session.Settings, end func(Delivery)) ([]*flight.FlightEndpoint, error) {
	c := r.owner
	q := &directRun{id: r.id, workers: r.placed.workers, authorization: r.authorization, began: time.Now(), settings: settings, usage: &r.usage}
	requests, endpoints, err := r.encodeDirect(ctx, schema, q)
	if err != nil {
		return nil, err
	}
	// The statement is admitted already, and its permit ends with this call.
	p, err := c.cfg.Ledger.Reserve(ctx, r.env.User, t.cost, true)
	if err != nil {
		return nil, err
	}
	group, starting := errgroup.WithContext(ctx)
	for addr, request := range requests {
		group.Go(func() error { return r.startAt(starting, addr, request) })
	}
	if err := group.Wait(); err != nil {
		p.Release()
		r.finish()
		return nil, err
	}
	q.endpoints, q.delivered = len(endpoints), map[string]workerDelivery{}
	user := c.cluster.Signer.Caller(ctx).User
	c.cfg.Ledger.Users.Add(user)
	c.cfg.Background.Go(func() {
		defer c.cfg.Ledger.Users.Release(user)
		defer p.Release()
		end(q.outcome(c.awaitFetches(q)))
	})
	return endpoints, nil
}

// encodeDirect returns the start requests by worker address, and one endpoint for each fragment.
func (r *run) encodeDirect(ctx context.Context, schema *ResultSchema, q *directRun) (map[string]*pb.StartRequest, []*flight.FlightEndpoint, error) {
	requests := make(map[string]*pb.StartRequest)
	var endpoints []*flight.FlightEndpoint
	for _, op := range r.plan.Root().Operators {
		x := r.plan.Exchanges[op.(*planner.ExchangeSource).Exchange]
		f, addr := r.plan.Fragments[x.Producer], r.placed.address[x.Producer]
		fragments, exchanges, err := r.encodeAlone(f, x, r.snap.Generation(f.Assignment.Tablet))
		if err != nil {
			return nil, nil, err
		}
		exchanges[0].StreamSchema = schema.Info
		request := requests[addr]
		if request == nil {
			request = r.newRequest(r.id, r.authorization, r.plan.MetadataVersion)
			request.LeaseMillis = uint32(r.owner.cfg.DirectLife.Milliseconds())
			requests[addr] = request
		}
		request.Fragments, request.Exchanges = append(request.Fragments, fragments...), append(request.Exchanges, exchanges...)
		endpoint, err := r.endpoint(ctx, x, schema, q)
		if err != nil {
			return nil, nil, fmt.Errorf("making the ticket of fragment %d: %w", f.ID, err)
		}
		endpoints = append(endpoints, endpoint)
	}
	return requests, endpoints, nil
}

// endpoint returns the direct endpoint of an exchange. Its first location is the worker that has pinned the snapshot.
func (r *run) endpoint(ctx context.Context, x *planner.Exchange, schema *ResultSchema, q *directRun) (*flight.FlightEndpoint, error) {
	partition, err := r.partition(x, schema, q)
	if err != nil {
		return nil, err
	}
	f, who, expires := r.plan.Fragments[x.Producer], r.cluster.Signer.Caller(ctx), q.began.Add(r.owner.cfg.DirectLife)
	ticket, err := r.cluster.Signer.Authority().PartitionTicket(&pb.Ticket{
		QueryId: r.id, Fragment: uint32(f.ID), Exchange: uint32(x.ID), MetadataVersion: r.plan.MetadataVersion,
		TabletGeneration: r.snap.Generation(f.Assignment.Tablet),
	}, flightproto.Claims{User: who.User, Roles: who.Roles, Expires: expires, Needs: r.job.Needs}, partition)
	if err != nil {
		return nil, err
	}
	locations := []*flight.Location{{Uri: directScheme + r.placed.address[f.ID]}}
	if partition != nil {
		r.cluster.Reads.Renew(r.id, r.at, expires)
		locations = append(locations, r.otherLocations(f)...)
	}
	return &flight.FlightEndpoint{Ticket: &flight.Ticket{Ticket: ticket}, Location: locations, ExpirationTime: timestamppb.New(expires)}, nil
}

// ParseDirectTicket decodes the ticket of a direct endpoint. It returns nil for any other ticket.
func ParseDirectTicket(t *flight.Ticket) *pb.Ticket {
	ticket := &pb.Ticket{}
	if flightproto.Decode(t.GetTicket(), ticket, flightproto.MaxTicketBytes) != nil || !ticket.GetClient() {
		return nil
	}
	return ticket
}

// RenewDirect extends the lease of a direct endpoint and returns the endpoint with
// a new ticket. Any gateway can renew any endpoint.
func (c *Coordinator) RenewDirect(ctx context.Context, e *flight.FlightEndpoint, ticket *pb.Ticket) (*flight.FlightEndpoint, error) {
	authority := c.cluster.Signer.Authority()
	claims, err := authority.VerifyTicket(ticket)
	if err != nil {
		return nil, err
	}
	if who := c.cluster.Signer.Caller(ctx); who.User != claims.User {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "the endpoint belongs to another user").WithHint("Only that user may renew it.")
	}
	if err := c.cluster.Lease.CheckNeeds(ctx, claims.Needs); err != nil {
		return nil, err
	}
	var partition *pb.Partition
	if len(ticket.GetPartition()) > 0 {
		if partition, _, err = authority.OpenPartition(ticket); err != nil {
			return nil, err
		}
	}
	addr, err := c.workerAt(e.GetLocation())
	if err != nil {
		return nil, err
	}
	conn, err := c.cluster.Workers().Conn(addr)
	if err != nil {
		return nil, err
	}
	authorization, err := c.cluster.Signer.Sign(ctx, ticket.GetQueryId())
	if err != nil {
		return nil, err
	}
	claims.Expires = walltime.Now().Add(c.cfg.DirectLife)
	err = conn.Renew(ctx, &pb.RenewRequest{
		QueryId: ticket.GetQueryId(), Fragment: ticket.GetFragment(), LeaseMillis: uint32(c.cfg.DirectLife.Milliseconds()), Authorization: authorization,
	})
	// A partition does not need its first fragment, which may have been read or lost.
	spent := retry.IsTransient(err) || sqlstate.CodeOf(err) == sqlstate.ObjectInUse
	if err != nil && (partition == nil || !spent) {
		return nil, err
	}
	if partition != nil {
		c.cluster.Reads.Renew(ticket.GetQueryId(), partition.GetStart().GetSnapshot(), claims.Expires)
	}
	renewed, err := authority.PartitionTicket(ticket, *claims, partition)
	if err != nil {
		return nil, err
	}
	return &flight.FlightEndpoint{
		Ticket: &flight.Ticket{Ticket: renewed}, Location: e.GetLocation(), AppMetadata: e.GetAppMetadata(), ExpirationTime: timestamppb.New(claims.Expires),
	}, nil
}

// workerAt returns the address of the worker that the locations of an endpoint name.
func (c *Coordinator) workerAt(locations []*flight.Location) (string, error) {
	for _, l := range locations {
		for _, n := range c.cluster.Current().Meta.InUse() {
			if l.GetUri() == directScheme+n.FlightAddress {
				return n.FlightAddress, nil
			}
		}
	}
	return "", sqlstate.New(sqlstate.InvalidParameter, "the endpoint is at none of the cluster's workers").
		WithHint("Send it as it came in the FlightInfo, with its location.")
}

// awaitFetches waits until the workers have no fragments of a query left, or the gateway closes. A worker drops a
// fragment when it is fetched or its ticket expires. At the statement timeout, the query is cancelled with that cause.
func (c *Coordinator) awaitFetches(q *directRun) (cause error) {
	answered := make(map[string]time.Time, len(q.workers))
	for _, addr := range q.workers {
		answered[addr] = time.Now()
	}
	for pace, ended := directPollMin, false; c.pollWorkers(q, answered); pace = min(2*pace, directPollMax) {
		retry.Sleep(c.life, retry.Jitter(pace))
		if c.life.Err() != nil {
			return cause
		}
		if timeout := q.settings.Timeout; !ended && timeout > 0 && time.Since(q.began) > timeout {
			cause, ended = TimedOut(q.settings), c.endDirect(q, TimedOut(q.settings).Message)
		}
	}
	return cause
}

// pollWorkers reports whether any worker may still have fragments of a query. A worker that has not responded for
// DirectLife is not polled again, because its fragments have expired.
func (c *Coordinator) pollWorkers(q *directRun, answered map[string]time.Time) bool {
	var mu sync.Mutex
	var asked sync.WaitGroup
	held := false
	for addr, last := range maps.Clone(answered) {
		asked.Go(func() {
			progress, err := c.progressAt(q, addr)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				answered[addr] = time.Now()
				q.delivered[addr] = workerDelivery{progress.GetDelivery(), time.Now()}
				q.usage.add(addr, q.id, progress.GetUsage())
				held = held || progress.GetFragments() > 0
			case time.Since(last) > c.cfg.DirectLife:
				delete(answered, addr)
			default:
				c.log.Debug("a worker did not tell what it holds of a query", "query_id", q.id, "worker", addr, "err", err)
				held = true
			}
		})
	}
	asked.Wait()
	return held
}

// progressAt asks a worker for the remaining fragments and the delivered rows of a query.
func (c *Coordinator) progressAt(q *directRun, addr string) (*pb.ScanProgress, error) {
	ctx, cancel := context.WithTimeout(c.life, progressTimeout)
	defer cancel()
	conn, err := c.cluster.Workers().Conn(addr)
	if err != nil {
		return nil, err
	}
	return conn.FullProgress(ctx, q.id, q.authorization)
}

// endDirect cancels a query on its workers, and reports whether all of them acknowledged that.
func (c *Coordinator) endDirect(q *directRun, reason string) bool {
	var missed atomic.Bool
	var told sync.WaitGroup
	for _, addr := range q.workers {
		told.Go(func() {
			ctx, cancel := context.WithTimeout(c.life, cancelTimeout)
			defer cancel()
			conn, err := c.cluster.Workers().Conn(addr)
			if err == nil {
				_, err = conn.Cancel(ctx, q.id, reason, q.authorization)
			}
			if err != nil {
				missed.Store(true)
				c.log.Warn("a cancel did not reach the worker", "query_id", q.id, "worker", addr, "err", err)
			}
		})
	}
	told.Wait()
	return !missed.Load()
}
