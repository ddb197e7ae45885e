package worker

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/cpusched"
	"skein/internal/base/fairshare"
	"skein/internal/base/usage"
	"skein/planner"
	"skein/sqlstate"
	"skein/worker/internal/delivery"
)

// Bounds on the tombstones of cancelled queries.
const (
	maxTombstones = 4096
	tombstoneLife = 10 * time.Minute
)

// registry holds the fragments that were started and have not ended.
type registry struct {
	limit int // fragments
	now   func() time.Time

	mu        sync.Mutex
	count     int // fragments in all queries
	queries   map[string]*query
	reports   map[string]*report // of measured queries, by query id
	cancelled map[string]tombstone
	order     []string // of cancelled, oldest first
	closed    bool

	deliveries delivery.Log
	usages     delivery.UsageLog
}

// tombstone records that a query was cancelled, so that a late start request is refused.
type tombstone struct {
	at    time.Time
	cause error
}

// query is the state of one query on this worker.
type query struct {
	id              string
	user            fairshare.User
	snapshot        uint64 // HLC timestamp of its reads
	metadataVersion uint64
	write           *pb.WriteHeader   // the transaction of its TabletWrites, or nil
	copiesSources   bool              // see fragmentService.copiesSources
	uncommitted     []*pb.Uncommitted // of its transaction
	usesCache       bool              // its scans may use the query cache
	sought          *pb.SoughtKeys    // may be nil
	authorization   []byte            // envelope that the query was started with, for other workers
	measured, timed bool              // its fragments are profiled, with their times
	reportsPaths    bool              // the report names the fast paths of operators
	reportsBuffers  bool              // the report has the I/O of scans
	budget          *exec.Budget
	task            *cpusched.Task
	meter           *usage.Meter
	pins            *pins
	scans           scans
	ctx             context.Context // ends with the query; the cause says why
	cancel          context.CancelCauseFunc

	// Guarded by registry.mu.
	lease     time.Time
	fragments map[planner.FragmentID]*fragment
}

// fragment is one registered fragment and its outputs.
type fragment struct {
	query      *query
	plan       *planner.Fragment
	generation uint64
	inputs     map[planner.ExchangeID]input
	outputs    []*output              // in sink order
	owners     []int32                // of the buckets of a table that the rows follow, see planner.BucketOwners
	profile    *exec.Profile          // of a measured query, while the fragment runs
	stats      *planner.FragmentStats // of a measured query, when it has run
	keys       *keyGate               // nil unless the fragment waits for keys

	// Guarded by registry.mu.
	running bool
	queued  bool       // its only consumer is on this worker, and reads from a queue
	pulled  bool       // it is queued, but the consumer runs its operators and needs no queue
	shared  *shared    // of a running fragment with several consumers
	refills chan int64 // rows asked for; nil unless the fragment sends portions
}

// input is the consuming end of an exchange.
type input struct {
	exchange   *planner.Exchange
	stream     *flightproto.StreamSchema
	address    string // of the producer
	generation uint64 // of the producer's tablet; 0 is not compared
}

// output is the producing end of an exchange.
type output struct {
	fragment *fragment
	exchange *planner.Exchange
	stream   *flightproto.StreamSchema
	index    int // in fragment.outputs
	claimed  bool
}

func newRegistry(limit int, now func() time.Time) *registry {
	return &registry{
		limit:     limit,
		now:       now,
		queries:   map[string]*query{},
		reports:   map[string]*report{},
		cancelled: map[string]tombstone{},
	}
}

// errShuttingDown answers requests that come while the worker closes.
func errShuttingDown() error {
	return flightproto.WithReason(flightproto.Unavailable,
		sqlstate.New(sqlstate.CannotConnectNow, "worker is shutting down").WithHint("Retry on another worker.").
			Because(sqlstate.ShuttingDown, sqlstate.Object{}))
}

// Fragments with up to smallOutput bytes may exceed the limit by 1/reserveShare.
const (
	smallOutput  = 1 << 20
	reserveShare = 8
)

// limitFor returns the limit for a start request. The exports of several gateways must not shut small queries out.
func (r *registry) limitFor(fragments []*fragment) int {
	if slices.ContainsFunc(fragments, func(f *fragment) bool { return f.plan.EstimatedBytes > smallOutput }) {
		return r.limit
	}
	return max(r.limit, r.limit+r.limit/reserveShare) // The sum overflows if there is no limit.
}

// add registers all fragments of a start request, or none, and returns the registered query. A query may be started by
// several requests. The first one decides its settings, so candidate is used only if the query is new.
func (r *registry) add(candidate *query, fragments []*fragment, lease time.Time) (*query, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return nil, errShuttingDown()
	}
	if cause := r.causeOf(candidate.id); cause != nil {
		return nil, tooLate(candidate.id, cause)
	}
	if r.count+len(fragments) > r.limitFor(fragments) && !r.mayReclaim(candidate.user, len(fragments)) {
		return nil, flightproto.WithReason(flightproto.Reservation,
			sqlstate.New(sqlstate.TooManyRequests, "worker holds %d fragments and has no room for %d more, its limit is %d", r.count, len(fragments), r.limit).
				WithHint("Retry when other queries have finished, or raise the worker's max_fragments."))
	}
	q, known := r.queries[candidate.id]
	if !known {
		q = candidate
	}
	for i, f := range fragments {
		if _, dup := q.fragments[f.plan.ID]; dup || repeats(fragments[:i], f.plan.ID) {
			return nil, sqlstate.New(sqlstate.ProtocolViolation, "fragment %d of query %s is already started", f.plan.ID, q.id)
		}
	}
	if err := r.expect(q, len(fragments), lease); err != nil {
		return nil, err
	}
	r.queries[q.id] = q
	if lease.After(q.lease) {
		q.lease = lease
	}
	for _, f := range fragments {
		f.query = q
		if f.portions() != nil {
			f.refills = make(chan int64, 1)
		}
		if f.outputs[0].exchange.AwaitsKeys {
			f.keys = newKeyGate(f)
		}
		q.fragments[f.plan.ID] = f
	}
	r.count += len(fragments)
	return q, nil
}

// tooLate returns the error for a start request of a query that was cancelled or has failed.
func tooLate(id string, cause error) error {
	if flightproto.ReasonOf(cause) != flightproto.Cancelled {
		return cause // The consumers may not have received it yet.
	}
	return flightproto.WithReason(flightproto.Cancelled,
		sqlstate.New(sqlstate.QueryCanceled, "query %s was canceled before it started here", id))
}

func repeats(fragments []*fragment, id planner.FragmentID) bool {
	for _, f := range fragments {
		if f.plan.ID == id {
			return true
		}
	}
	return false
}

// claim assigns one output of a fragment to its consumer. Each output can be claimed once. For the first claim on a
// fragment, start is true, and the caller must run the fragment.
func (r *registry) claim(queryID string, id planner.FragmentID, exchange planner.ExchangeID, generation uint64) (out *output, start bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f, err := r.fragment(queryID, id)
	if err != nil {
		return nil, false, err
	}
	if generation != 0 && generation != f.generation {
		return nil, false, flightproto.WithReason(flightproto.StaleMetadata,
			sqlstate.New(sqlstate.SerializationFailure, "fragment %d of query %s is of tablet generation %d, the ticket of %d", id, queryID, f.generation, generation))
	}
	for _, o := range f.outputs {
		if o.exchange.ID != exchange {
			continue
		}
		if o.claimed {
			return nil, false, sqlstate.New(sqlstate.ObjectInUse, "exchange %d of query %s is already being read", exchange, queryID)
		}
		o.claimed = true
		start = !f.running
		f.running = true
		if start && f.fansOut() {
			f.shared = newShared(len(f.outputs))
		}
		return o, start, nil
	}
	return nil, false, sqlstate.New(sqlstate.UndefinedObject, "fragment %d of query %s does not send exchange %d", id, queryID, exchange)
}

// fragment returns a registered fragment of a query that has not ended.
func (r *registry) fragment(queryID string, id planner.FragmentID) (*fragment, error) {
	q, ok := r.queries[queryID]
	if !ok {
		return nil, r.unknown(queryID)
	}
	if err := context.Cause(q.ctx); err != nil {
		return nil, err
	}
	f, ok := q.fragments[id]
	if !ok {
		return nil, notStarted("fragment %d of query %s is not started on this worker or has ended", id, queryID)
	}
	return f, nil
}

// unknown returns the error for a query that is not registered.
func (r *registry) unknown(queryID string) error {
	if cause := r.causeOf(queryID); cause != nil {
		return cause
	}
	return notStarted("query %s has nothing started on this worker", queryID)
}

// notStarted returns the error for a fragment that this worker does not have, because the worker has restarted or the
// fragment's rows were already read.
func notStarted(format string, args ...any) error {
	return flightproto.WithReason(flightproto.NotStarted, sqlstate.New(sqlstate.UndefinedObject, format, args...).
		WithHint("Run the statement again."))
}

// fansOut reports whether the fragment's rows must be divided or copied into queues.
func (f *fragment) fansOut() bool {
	return f.queued || len(f.outputs) > 1 ||
		f.outputs[0].exchange.Kind == planner.HashRepartitionExchange && f.outputs[0].exchange.Partitions > 1
}

// unclaimed lists the outputs that nobody reads, by index. Once the query's
// context has ended no more will be claimed.
func (r *registry) unclaimed(f *fragment) []int {
	r.mu.Lock()
	defer r.mu.Unlock()
	var list []int
	for _, o := range f.outputs {
		if !o.claimed {
			list = append(list, o.index)
		}
	}
	return list
}

// allClaimed reports whether each output of a query's fragments has, or had, a consumer.
func (r *registry) allClaimed(q *query) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, f := range q.fragments {
		if slices.ContainsFunc(f.outputs, func(o *output) bool { return !o.claimed }) {
			return false
		}
	}
	return true
}

// end removes a fragment that has stopped running. Removing a query's last fragment also removes the query.
func (r *registry) end(f *fragment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.remove(f)
}

func (r *registry) remove(f *fragment) {
	q := f.query
	if q.fragments[f.plan.ID] != f {
		return
	}
	delete(q.fragments, f.plan.ID)
	r.count--
	f.keys.close()
	r.recordEnd(f)
	if len(q.fragments) == 0 && r.queries[q.id] == q {
		delete(r.queries, q.id)
		r.usages.Add(q.id, q.used())
		q.cancel(errQueryOver)
		q.pins.release()
	}
}

// errQueryOver is the cause of the context of a query that ended by itself.
var errQueryOver = errors.New("query is over on this worker")

// query returns a registered query, or nil.
func (r *registry) query(id string) *query {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.queries[id]
}

// progress returns the progress of a query's scans, which is empty for an unknown query.
func (r *registry) progress(id string) *pb.ScanProgress {
	r.mu.Lock()
	q := r.queries[id]
	fragments := 0
	if q != nil {
		fragments = len(q.fragments)
	}
	r.mu.Unlock()
	if q == nil {
		return &pb.ScanProgress{}
	}
	p := q.scans.progress()
	p.Fragments = uint32(fragments)
	return p
}

// causeOf returns why a query or its statement was recently cancelled or failed, or nil.
func (r *registry) causeOf(id string) error {
	if q, ok := r.queries[id]; ok && q.ctx.Err() != nil {
		return context.Cause(q.ctx)
	}
	if t, ok := r.cancelled[id]; ok {
		return t.cause
	}
	return r.cancelled[flightproto.StatementOf(id)].cause
}

// fail cancels a query with an error, unless the query has ended. Fragments that are not running release their slots
// and snapshots at once. No cancel request may follow, because clients that read directly from workers send none, and
// the gateway may be dead.
func (r *registry) fail(q *query, cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if q.ctx.Err() == nil {
		r.cancel(q.id, cause)
	}
}

func (r *registry) cancel(id string, cause error) int {
	r.markDeleted(id, cause)
	q, ok := r.queries[id]
	if !ok {
		return 0
	}
	return r.stop(q, cause)
}

// stop cancels a query's context and removes the fragments that do not run;
// running ones remove themselves.
func (r *registry) stop(q *query, cause error) int {
	n := len(q.fragments)
	q.cancel(cause)
	for _, f := range q.fragments {
		if !f.running {
			r.remove(f)
		}
	}
	return n
}

func (r *registry) markDeleted(id string, cause error) {
	now := r.now()
	if _, ok := r.cancelled[id]; !ok {
		r.order = append(r.order, id)
	}
	r.cancelled[id] = tombstone{at: now, cause: cause}
	drop := 0
	for drop < len(r.order) && (len(r.order)-drop > maxTombstones || now.Sub(r.cancelled[r.order[drop]].at) > tombstoneLife) {
		delete(r.cancelled, r.order[drop])
		drop++
	}
	r.order = r.order[drop:]
}

// abandoned reports whether all consumers that have claimed an output of a shared fragment have left, while other
// outputs are still unclaimed.
func (f *fragment) abandoned() bool {
	if f.shared == nil {
		return false
	}
	missing := 0
	for _, o := range f.outputs {
		if !o.claimed {
			missing++
		}
	}
	return missing > 0 && int(f.shared.left.Load()) == missing
}

// shut refuses further starts. If cause is not nil, it also cancels all queries.
func (r *registry) shut(cause error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	if cause == nil {
		return
	}
	for _, q := range r.queries {
		r.stop(q, cause)
	}
}

// size returns the numbers of registered queries and fragments.
func (r *registry) size() (queries, fragments int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.queries), r.count
}
