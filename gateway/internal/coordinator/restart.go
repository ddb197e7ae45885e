package coordinator

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/gateway/internal/cluster"
	"skein/gateway/internal/retry"
	"skein/planner"
	"skein/sqlstate"
)

// producer is the location and the ticket of the fragment that feeds an exchange.
type producer struct {
	exchange *planner.Exchange
	addr     string
	ticket   *pb.Ticket
	restarts int
	// ranges are the tablet ranges that the restarted fragment reads, if it scans only a part of those that were
	// planned. rest are the ranges that a further restart must read afterwards.
	ranges, rest []planner.TabletRange
	// divisible says that the consumer can pull the parts one after the other.
	divisible bool
}

func (r *run) producer(x *planner.Exchange) *producer {
	return &producer{exchange: x, addr: r.placed.address[x.Producer], ticket: r.ticket(x)}
}

// restarted tracks the restarted fragments of a run. Each gets a query id of its own, because its first start may still
// be registered on the worker.
type restarted struct {
	mu       sync.Mutex
	closed   bool // the run has ended, so nothing would cancel a further restart
	list     []startedQuery
	releases []func() // release the leases on the workers
}

// startedQuery identifies a query on one worker.
type startedQuery struct {
	addr, id      string
	authorization []byte
}

// restartProducer restarts a fragment that failed before it sent anything, on another replica if possible, and points p
// at it. The other fragments continue, because the client may already have their rows. The error is the last failure,
// if the fragment cannot be restarted.
func (r *run) restartProducer(ctx context.Context, p *producer, failure error) error {
	for r.movable(p.exchange) && ctx.Err() == nil && p.restarts < retry.MaxRestarts && isRestartable(failure) {
		p.restarts++
		if err := r.awaitRestart(ctx, p.restarts, failure); err != nil {
			return err
		}
		r.owner.log.Info("a fragment failed before it sent anything, it is started again", "query_id", r.id,
			"fragment", p.exchange.Producer, "worker", p.addr, "err", failure)
		if failure = r.restart(ctx, p); failure == nil {
			return nil
		}
	}
	return failure
}

// awaitRestart backs off before a restart. The first restart needs no refresh of the metadata unless that is stale,
// because the failed worker is already marked as down.
func (r *run) awaitRestart(ctx context.Context, attempt int, failure error) error {
	if attempt > 1 || retry.IsStale(failure) {
		return r.cluster.Pause(r.env.State, r.env.Tx)(ctx, attempt, failure)
	}
	return retry.Delay(retry.BaseDelay)(ctx, 0, failure)
}

// isRestartable reports whether a fragment that failed with err may succeed elsewhere with the same plan.
func isRestartable(err error) bool {
	switch flightproto.ReasonOf(err) {
	case flightproto.Unavailable, flightproto.TabletMoved, flightproto.NotStarted:
		return true
	}
	return false
}

// movable reports whether an exchange's producer can be restarted alone: it reads only its own tablets, and only the
// coordinator consumes it. A query with an inline start is retried as a whole, which costs no more. An analyzed query
// is too, because its measurements are fetched from the original workers.
func (r *run) movable(x *planner.Exchange) bool {
	retriedWhole := r.inline != nil || r.analysis != nil
	if retriedWhole || r.placed.address[x.Consumer] != "" || len(r.plan.ExchangesFrom(x.Producer)) != 1 {
		return false
	}
	return !slices.ContainsFunc(r.plan.Fragments[x.Producer].Operators, func(op planner.Operator) bool {
		_, reads := op.(*planner.ExchangeSource)
		scan, scans := op.(*planner.TabletScan)
		return reads || scans && scan.Share != 0
	})
}

// restart starts a producer's fragment at the tablet's current location, with the snapshot of the query.
func (r *run) restart(ctx context.Context, p *producer) error {
	snap := r.cluster.Current()
	f := r.plan.Fragments[p.exchange.Producer]
	if p.divisible && rowByRow(f) {
		f = p.divide(f, r.cluster.Workers(), snap)
	}
	addr, err := r.cluster.Workers().PlaceFragment(snap, f)
	if err != nil {
		return err
	}
	if r.cluster.Workers().Replaceable(snap, addr, f.Tablets()) { // A new plan divides the tablets among other workers.
		return flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure,
			"worker %s has withdrawn, and no other has all tablets of fragment %d", addr, f.ID).WithHint("Run the statement again."))
	}
	generation := snap.Generation(f.Assignment.Tablet)
	fragments, exchanges, err := r.encodeAlone(f, p.exchange, generation)
	if err != nil {
		return err
	}
	q, err := r.registerRestart(ctx, addr)
	if err != nil {
		return err
	}
	request := r.newRequest(q.id, q.authorization, snap.Version())
	request.Fragments, request.Exchanges = fragments, exchanges
	if err := r.startAt(ctx, addr, request); err != nil {
		return err
	}
	p.addr = addr
	p.ticket = &pb.Ticket{
		QueryId: q.id, Fragment: uint32(f.ID), Exchange: uint32(p.exchange.ID),
		MetadataVersion: snap.Version(), TabletGeneration: generation, Authorization: q.authorization,
	}
	return nil
}

// rowByRow reports whether a fragment only scans several ranges, filters and projects.
func rowByRow(f *planner.Fragment) bool {
	scan, ok := f.Operators[0].(*planner.TabletScan)
	return ok && len(scan.Ranges) > 1 && !slices.ContainsFunc(f.Operators[1:], func(op planner.Operator) bool {
		switch op.(type) {
		case *planner.FilterOp, *planner.ProjectOp, *planner.ExchangeSink:
			return false
		}
		return true
	})
}

// divide returns a copy of a rowByRow fragment that reads those unread ranges which one worker hosts. This is needed
// because there may be no single worker with replicas of all tablets that the failed worker led.
func (p *producer) divide(f *planner.Fragment, workers *cluster.Workers, snap *cluster.Snapshot) *planner.Fragment {
	scan, unread := f.Operators[0].(*planner.TabletScan), slices.Concat(p.ranges, p.rest)
	if len(unread) == 0 {
		unread = scan.Ranges
	}
	addr, _ := workers.Place(snap, unread[0].Tablet) // Placing the copy reports the error.
	p.ranges, p.rest = nil, nil
	for i, r := range unread {
		if i == 0 || slices.Contains(snap.ReplicaAddresses(r.Tablet), addr) {
			p.ranges = append(p.ranges, r)
		} else {
			p.rest = append(p.rest, r)
		}
	}
	part := *f
	part.Assignment = planner.Assignment{Tablet: unread[0].Tablet}
	part.Operators = append([]planner.Operator{scan.Reading(p.ranges)}, f.Operators[1:]...)
	return &part
}

// startRemainder starts the next part of a divided fragment, after the previous part has been read.
func (r *run) startRemainder(ctx context.Context, p *producer) error {
	p.ranges, p.restarts = nil, 0
	if err := r.restart(ctx, p); err != nil {
		return r.restartProducer(ctx, p, err)
	}
	return nil
}

// encodeAlone encodes a fragment that has one exchange, with its parameters bound.
func (r *run) encodeAlone(f *planner.Fragment, x *planner.Exchange, generation uint64) ([]*pb.Fragment, []*pb.Exchange, error) {
	bound := *f
	if planner.OpenOperators(f.Operators) {
		var err error
		bound.Operators, err = planner.BindOperators(f.Operators, r.job.Binder())
		if err != nil {
			return nil, nil, err
		}
	}
	fragment, err := flightproto.EncodeFragment(&bound, generation)
	if err != nil {
		return nil, nil, fmt.Errorf("encoding fragment %d: %w", f.ID, err)
	}
	alone := *x
	alone.AwaitsKeys = false // The keys may already have been sent to the first start.
	exchange, err := flightproto.EncodeExchange(&alone, "")
	if err != nil {
		return nil, nil, fmt.Errorf("encoding exchange %d: %w", x.ID, err)
	}
	return []*pb.Fragment{fragment}, []*pb.Exchange{exchange}, nil
}

// registerRestart gives a restarted fragment its query id on a worker. The run then holds a lease on that worker, and
// cancels the fragment at the end, as for the original fragments.
func (r *run) registerRestart(ctx context.Context, addr string) (startedQuery, error) {
	r.restarts.mu.Lock()
	defer r.restarts.mu.Unlock()
	if r.restarts.closed {
		return startedQuery{}, sqlstate.New(sqlstate.QueryCanceled, "the query is over")
	}
	q := startedQuery{addr: addr, id: fmt.Sprintf("%s+%d", r.id, len(r.restarts.list)+1)}
	var err error
	q.authorization, err = r.sign(ctx, q.id)
	if err != nil {
		return startedQuery{}, err
	}
	r.restarts.list = append(r.restarts.list, q)
	r.restarts.releases = append(r.restarts.releases, r.cluster.Monitor.HoldLease([]string{addr}, r.abandon))
	return q, nil
}

// close releases the leases, refuses further restarts, and returns the restarted fragments.
func (s *restarted) close() []startedQuery {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for _, release := range s.releases {
		release()
	}
	s.releases = nil
	return s.list
}

// any reports whether a fragment was restarted.
func (s *restarted) any() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.list) > 0
}
