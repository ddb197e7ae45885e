package admission

import (
	"container/list"
	"context"
	"fmt"
	"sync"
	"time"

	"skein/planner"
	"skein/sqlstate"
)

// Cost is what a plan uses on the workers.
type Cost struct {
	// Fragments is the number of worker fragments.
	Fragments int
	// Bytes is their estimated output.
	Bytes uint64
}

// CostOf sums the worker fragments of a plan.
func CostOf(plan *planner.Plan) Cost {
	var n Cost
	for _, f := range plan.Fragments {
		if f.Assignment == planner.Coordinator {
			continue
		}
		n.Fragments++
		if sum := n.Bytes + f.EstimatedBytes; sum >= n.Bytes {
			n.Bytes = sum
		}
	}
	return n
}

// Ledger admits plans while their total cost is within the limits. Plans that do
// not fit wait in arrival order, so small plans cannot starve a large one. It is
// safe for concurrent use.
type Ledger struct {
	// Users counts the statements of each user.
	Users  *Slots
	limits Limits

	mu      sync.Mutex
	held    Cost
	waiting list.List // of *waiter, in arrival order
	denied  map[string]uint64
}

// Limits are the bounds that a Ledger enforces.
type Limits struct {
	// Fragments bounds the fragments of all plans.
	Fragments int
	// Floor, if not nil, returns a bound that replaces Fragments and QueryFragments where it is greater.
	// It applies to QueryFragments only if that equals Fragments.
	Floor func() int
	// Bytes bounds the bytes of all plans. A larger plan runs alone.
	Bytes uint64
	// QueryFragments bounds the fragments of one plan.
	QueryFragments int
	// QueryBytes bounds the bytes of one plan; 0 is no limit.
	QueryBytes uint64
	// Queue bounds the number of waiting plans.
	Queue int
	// Wait bounds the wait of one plan.
	Wait time.Duration
}

func (l *Limits) fragments() int {
	if l.Floor == nil {
		return l.Fragments
	}
	return max(l.Fragments, l.Floor())
}

func (l *Limits) queryFragments() int {
	if l.QueryFragments == l.Fragments {
		return l.fragments()
	}
	return l.QueryFragments
}

type waiter struct {
	cost     Cost
	admitted chan struct{} // closed once the reservation is made
}

// Names of limits, as settings and metrics spell them.
const (
	LimitFragments = "max_query_fragments"
	LimitBytes     = "max_query_bytes"
	LimitQueue     = "admission_queue"
	LimitWait      = "admission_wait"
)

// NewLedger returns an empty Ledger.
func NewLedger(limits Limits) *Ledger {
	return &Ledger{Users: newSlots(limits), limits: limits, denied: make(map[string]uint64)}
}

// Permit is the reservation of an admitted plan. It is safe for concurrent use.
type Permit struct {
	ledger           *Ledger
	cost             Cost
	mu               sync.Mutex // is held during a wait in Resume
	paused, released bool
	// Waited is the time that the plan spent in the queue.
	Waited time.Duration
}

// Reserve admits a plan, waiting if necessary. A plan that needs no worker never waits. With within set, the plan
// belongs to a statement that is already admitted, and does not wait either, because that could deadlock. The error is
// ctx's, or has SQLSTATE 53400 and names the limit. It omits the estimated bytes, which would reveal the number of rows
// that policies hide.
func (l *Ledger) Reserve(ctx context.Context, n Cost, within bool) (*Permit, error) {
	if err := l.check(n); err != nil {
		return nil, err
	}
	n.Bytes = min(n.Bytes, l.limits.Bytes)
	l.mu.Lock()
	if within || n == (Cost{}) || l.waiting.Len() == 0 && l.fits(n) {
		l.take(n)
		l.mu.Unlock()
		return &Permit{ledger: l, cost: n}, nil
	}
	if l.waiting.Len() >= l.limits.Queue {
		l.denied[LimitQueue]++
		held := l.held
		l.mu.Unlock()
		return nil, sqlstate.New(sqlstate.TooManyRequests,
			"the gateway runs %d fragments, and %d queries are waiting already, which is the limit of %s",
			held.Fragments, l.limits.Queue, LimitQueue).WithHint("Retry later, use another gateway, or raise %s.", LimitQueue)
	}
	w := &waiter{cost: n, admitted: make(chan struct{})}
	place := l.waiting.PushBack(w)
	l.mu.Unlock()
	return l.await(ctx, w, place)
}

// check refuses a plan that exceeds the limits of a single plan.
func (l *Ledger) check(n Cost) error {
	var limit, needs string
	switch {
	case n.Fragments > l.limits.queryFragments():
		limit, needs = LimitFragments, fmt.Sprintf("%d where %s allows %d", n.Fragments, LimitFragments, l.limits.queryFragments())
	case l.limits.QueryBytes > 0 && n.Bytes > l.limits.QueryBytes:
		limit, needs = LimitBytes, fmt.Sprintf("more than the %d bytes that %s allows", l.limits.QueryBytes, LimitBytes)
	default:
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.denied[limit]++
	return sqlstate.New(sqlstate.TooManyRequests, "the query needs %s", needs).
		WithHint("Restrict the query to fewer tablets or rows, or raise %s.", limit)
}

// await waits until a queued plan is admitted, its wait times out, or ctx ends.
func (l *Ledger) await(ctx context.Context, w *waiter, place *list.Element) (*Permit, error) {
	began := time.Now()
	timer := time.NewTimer(l.limits.Wait)
	defer timer.Stop()
	late := false
	select {
	case <-w.admitted:
		return &Permit{ledger: l, cost: w.cost, Waited: time.Since(began)}, nil
	case <-timer.C:
		late = true
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-w.admitted: // admitted just as the wait ended
		return &Permit{ledger: l, cost: w.cost, Waited: time.Since(began)}, nil
	default:
	}
	l.waiting.Remove(place)
	l.admit() // The removed waiter may have blocked those behind it.
	if !late {
		return nil, context.Cause(ctx)
	}
	l.denied[LimitWait]++
	return nil, sqlstate.New(sqlstate.TooManyRequests,
		"the query waited %s for other queries to end, which is the limit of %s: it needs %d fragments, and %d of %d fragments are taken",
		l.limits.Wait, LimitWait, w.cost.Fragments, l.held.Fragments, l.limits.fragments()).
		WithHint("Retry later, use another gateway, or raise max_fragments, max_bytes or %s.", LimitWait)
}

func (l *Ledger) fits(n Cost) bool {
	return l.held.Fragments+n.Fragments <= l.limits.fragments() && l.held.Bytes+n.Bytes <= l.limits.Bytes
}

func (l *Ledger) take(n Cost) {
	l.held.Fragments += n.Fragments
	l.held.Bytes += n.Bytes
}

// admit admits plans from the head of the queue for as long as they fit.
func (l *Ledger) admit() {
	for first := l.waiting.Front(); first != nil; first = l.waiting.Front() {
		w := first.Value.(*waiter)
		if !l.fits(w.cost) {
			return
		}
		l.take(w.cost)
		l.waiting.Remove(first)
		close(w.admitted)
	}
}

// Pause frees the reservation until Resume. p may be nil. A Permit is not safe for concurrent use.
func (p *Permit) Pause() {
	if p != nil {
		p.free(false)
	}
}

// Resume reserves the cost again after Pause. It waits and fails as Reserve does. p may be nil.
func (p *Permit) Resume(ctx context.Context) error {
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.paused || p.released {
		return nil
	}
	again, err := p.ledger.Reserve(ctx, p.cost, false)
	if err == nil {
		p.cost, p.paused = again.cost, false
	}
	return err
}

// Release frees the reservation.
func (p *Permit) Release() { p.free(true) }

func (p *Permit) free(released bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.released = p.released || released; p.paused {
		return
	}
	p.paused = true
	l := p.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	l.held.Fragments -= p.cost.Fragments
	l.held.Bytes -= p.cost.Bytes
	l.admit()
}

// Stats is the state of a Ledger at one moment.
type Stats struct {
	// Held is the total cost of the admitted plans.
	Held Cost
	// Waiting is the length of the queue.
	Waiting int
	// Denied counts refused plans by the name of the limit.
	Denied map[string]uint64
}

// Stats returns the current usage and the denial counts.
func (l *Ledger) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := Stats{Held: l.held, Waiting: l.waiting.Len(), Denied: make(map[string]uint64, len(l.denied))}
	for limit, n := range l.denied {
		s.Denied[limit] = n
	}
	return s
}

// Allows reports whether a cost is within the limits of one plan.
func (l *Ledger) Allows(n Cost) bool {
	return n.Fragments <= l.limits.queryFragments() && (l.limits.QueryBytes == 0 || n.Bytes <= l.limits.QueryBytes)
}
