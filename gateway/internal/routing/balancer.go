package routing

import (
	"math"
	"slices"
	"sync"
	"time"

	"skein/catalog"
	"skein/internal/base/threshold"
	"skein/planner"
)

const (
	// callWork is what a worker spends on a query that reads next to nothing. A follower's read barrier costs about the same.
	callWork = 100 * time.Microsecond
	// rowWork is the work for one row of a simple query.
	rowWork = 8 * time.Nanosecond
	// busyFactor is how many times longer than a short query one may be to take a cover in a busy cluster. For a still longer
	// one the calls do not matter, and the memory and caches of all workers do.
	busyFactor = 128
	// halfLife is that of a worker's recent work.
	halfLife = 500 * time.Millisecond
	// A query stays with its preferred cover while that has at most 1/tolerance more recent work than another.
	tolerance = 16
	// saturated is the share of its cores from which a worker has none to spare.
	saturated = 0.75
)

// ShortWork is the work below which a second worker saves less time than it costs.
func ShortWork() time.Duration {
	return 2 * time.Duration(threshold.ScannedRowsPerWorker.Int()) * rowWork
}

// Reports has what the workers have last told about their load, which includes that from other gateways.
type Reports interface {
	// Load returns the share of its cores that a worker uses, and the number of its queries.
	Load(catalog.NodeID) (utilization float64, queries int)
}

// Query is one execution to be routed. It has at least one tablet.
type Query struct {
	planner.Demand
	Choices
	// Written says that some tablet is being written, so that a follower must ask its leader before each read.
	Written bool
	// User runs the query. HasRivals says that the cluster has other users too.
	User      string
	HasRivals bool
}

// Short reports whether the query takes a cover even in a quiet cluster. So does one whose usual plan has no more workers.
func (q *Query) Short() bool {
	return len(q.Covers) > 0 && (q.Work <= ShortWork() || q.Led && !q.Shared)
}

// Balancer tracks the work that one gateway gives to each worker. The zero value is ready, and safe for concurrent use.
type Balancer struct {
	mu      sync.Mutex
	loads   map[catalog.NodeID]*load
	work    map[userOnNode]time.Duration // of the running queries
	halved  time.Time                    // when the recent work was last halved
	running int
	heat    heat
	history history
}

type userOnNode struct {
	user string
	node catalog.NodeID
}

// load is estimated work on one worker.
type load struct {
	// queued has the running queries, each counted as at most a short one, because long ones yield to a new query.
	queued time.Duration
	recent time.Duration
}

// Route is the decision for one execution.
type Route struct {
	// Cover is an index into the query's Covers, or -1 for its usual plan.
	Cover int

	balancer     *Balancer
	user         string
	workers      []catalog.NodeID
	each, queued time.Duration // the load on each of the workers
	released     sync.Once

	shape    uint64
	estimate time.Duration
	began    time.Time
	alone    bool
}

// Route decides where a query runs, and counts it as load there until Release.
func (b *Balancer) Route(q Query, reports Reports) *Route {
	r := &Route{Cover: -1, balancer: b, user: q.User, workers: q.Workers, shape: q.Shape, estimate: q.Work, began: time.Now()}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.decay(r.began)
	q.Work = b.history.correct(q.Shape, q.Work)
	longest := busyFactor * ShortWork()
	if q.Short() || len(q.Covers) > 0 && q.Work <= longest && b.busy(&q, reports) {
		r.Cover = b.pick(&q, reports, r.began)
		r.workers = q.Covers[r.Cover]
	}
	r.each = callWork + min(q.Work/time.Duration(max(len(r.workers), 1)), longest)
	r.queued, r.alone = min(r.each, callWork+ShortWork()), b.running == 0
	b.running++
	for _, node := range r.workers {
		// Work counts up to double on a worker that others keep busy. Reports are late, so a stronger response would oscillate.
		utilization, _ := reports.Load(node)
		l := b.load(node)
		l.queued, l.recent = l.queued+r.queued, l.recent+time.Duration(float64(r.each)*(1+utilization))
		b.addWork(userOnNode{r.user, node}, r.each)
	}
	return r
}

// Release ends the query's load. Further calls do nothing, and neither does one on a nil Route.
func (r *Route) Release() {
	if r == nil {
		return
	}
	r.released.Do(func() {
		b := r.balancer
		b.mu.Lock()
		defer b.mu.Unlock()
		b.running--
		for _, node := range r.workers {
			b.load(node).queued -= r.queued
			b.addWork(userOnNode{r.user, node}, -r.each)
		}
	})
}

// End is Release for a query that has ended. Its duration corrects the estimates of later queries with the same shape.
func (r *Route) End(succeeded bool) {
	r.Release()
	took := max(time.Since(r.began)-roundTrip, callWork) * time.Duration(len(r.workers))
	if succeeded || took > longWork { // A query that has timed out was long.
		r.balancer.mu.Lock()
		defer r.balancer.mu.Unlock()
		r.balancer.history.record(r.shape, r.estimate, took, r.alone)
	}
}

func (b *Balancer) load(node catalog.NodeID) *load {
	l := b.loads[node]
	if l == nil {
		if l = new(load); b.loads == nil {
			b.loads = map[catalog.NodeID]*load{}
		}
		b.loads[node] = l
	}
	return l
}

func (b *Balancer) addWork(at userOnNode, work time.Duration) {
	if b.work == nil {
		b.work = map[userOnNode]time.Duration{}
	}
	b.work[at] += work
	if b.work[at] == 0 {
		delete(b.work, at)
	}
}

// decay ages the recent work, and forgets the workers without any.
func (b *Balancer) decay(now time.Time) {
	halvings := now.Sub(b.halved) / halfLife
	if halvings <= 0 {
		return
	}
	b.halved = now
	for node, l := range b.loads {
		l.recent >>= halvings
		if *l == (load{}) {
			delete(b.loads, node)
		}
	}
}

// busy reports whether other queries of the user have work for the workers that a cover leaves out, for most of the query's
// time. Those of other users do not count: a user has a share of each worker, and would give up most of it with a cover.
func (b *Balancer) busy(q *Query, reports Reports) bool {
	var running time.Duration
	crowded, size := 0, len(q.Covers[0])
	for _, node := range q.Workers {
		running += b.work[userOnNode{q.User, node}]
		if utilization, queries := reports.Load(node); utilization >= saturated && queries > 1 {
			crowded++
		}
	}
	spare := len(q.Workers) - size
	mayBeOwn := running > 0 || !q.HasRivals // The workers' reports do not say whose load they have.
	return mayBeOwn && crowded >= spare || float64(running) >= saturated*float64(q.Work)*float64(spare)/float64(size)
}

// pick returns the index of a cover. A query prefers the same cover each time, whose caches have its rows. It leaves one
// that has a longer queue than another, as a slow or paused worker soon has. A query of hot tablets also leaves one that
// has lately had more than its share.
func (b *Balancer) pick(q *Query, reports Reports, now time.Time) int {
	if q.Written && q.Led && q.Work <= callWork {
		return 0
	}
	contended := b.running > 0 || slices.ContainsFunc(q.Covers[0], func(node catalog.NodeID) bool {
		utilization, _ := reports.Load(node)
		return utilization >= saturated
	})
	preferred, hot := 0, b.heat.touch(q.Tablets[0], contended, now)
	if hot && len(q.Tablets) > 1 {
		preferred = int((q.Key + uint64(q.Tablets[0])) % uint64(len(q.Covers)))
	}
	loads, shortest := make([]load, 0, maxCovers), time.Duration(math.MaxInt64)
	for _, cover := range q.Covers {
		var most load
		for _, node := range cover {
			l := b.load(node)
			most.queued, most.recent = max(most.queued, l.queued), max(most.recent, l.recent)
		}
		loads, shortest = append(loads, most), min(shortest, most.queued)
	}
	best, acceptable := -1, shortest+4*callWork
	for i, l := range loads {
		if l.queued <= acceptable && (best < 0 || l.recent < loads[best].recent) {
			best = i
		}
	}
	fair := loads[best].recent + loads[best].recent/tolerance
	if l := loads[preferred]; l.queued <= acceptable && (!hot || l.recent <= fair) {
		return preferred
	}
	return best
}
