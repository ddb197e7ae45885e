package admission

import (
	"cmp"
	"container/list"
	"context"
	"fmt"
	"sync"
	"time"

	"skein/sqlstate"
)

// lightShare is the part of Limits.Bytes up to which a plan is light. A light plan need not wait for memory.
const lightShare = 256

// Ledger admits plans while their total cost is within the limits. Plans that do not fit wait in arrival order. Small
// and light ones may pass them, but only into a reserve, so they cannot starve a large one. It is safe for concurrent use.
type Ledger struct {
	// Users counts the statements of each user.
	Users  *Slots
	limits Limits

	mu      sync.Mutex
	held    Cost      // within the limits
	reserve Cost      // beyond them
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
	// Reserve, if not nil, returns the fragments that small plans may have beyond a bound of all plans.
	Reserve func(bound int) int
	// Bytes bounds the memory of all plans.
	Bytes uint64
	// PlanBytes is the most that one plan counts for, because its operators spill; 0 stands for Bytes.
	PlanBytes uint64
	// QueryFragments bounds the fragments of one plan.
	QueryFragments int
	// QueryBytes bounds the output of one plan; 0 is no limit.
	QueryBytes uint64
	// Queue bounds the number of waiting plans. Large plans cannot take the places of small ones.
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
	since    time.Time
	account  *Cost         // is set before admitted is closed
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
	account          *Cost      // the held or the reserve of ledger, or nil without a cost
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
	if n == (Cost{}) {
		return &Permit{ledger: l}, nil
	}
	n.Bytes = min(n.Bytes, cmp.Or(l.limits.PlanBytes, l.limits.Bytes))
	l.mu.Lock()
	account := &l.held
	if !within {
		account = l.roomFor(n, l.waiting.Len() == 0)
	}
	if account != nil {
		account.add(n)
		l.mu.Unlock()
		return &Permit{ledger: l, cost: n, account: account}, nil
	}
	if l.rivals(n) >= l.limits.Queue {
		l.denied[LimitQueue]++
		held := l.held
		l.mu.Unlock()
		return nil, sqlstate.New(sqlstate.TooManyRequests,
			"the gateway runs %d fragments, and %d queries are waiting already, which is the limit of %s",
			held.Fragments, l.limits.Queue, LimitQueue).WithHint("Retry later, use another gateway, or raise %s.", LimitQueue)
	}
	w := &waiter{cost: n, since: time.Now(), admitted: make(chan struct{})}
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
	case l.limits.QueryBytes > 0 && n.Output > l.limits.QueryBytes:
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
	timer := time.NewTimer(l.limits.Wait)
	defer timer.Stop()
	late := false
	select {
	case <-w.admitted:
		return &Permit{ledger: l, cost: w.cost, account: w.account, Waited: time.Since(w.since)}, nil
	case <-timer.C:
		late = true
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-w.admitted: // admitted just as the wait ended
		return &Permit{ledger: l, cost: w.cost, account: w.account, Waited: time.Since(w.since)}, nil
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
		WithHint("Retry later, use another gateway, or raise max_fragments, max_bytes or %s. See skein.health.", LimitWait)
}

// rivals counts the waiting plans that compete with a plan for a place in the queue.
func (l *Ledger) rivals(n Cost) (count int) {
	for e := l.waiting.Front(); e != nil; e = e.Next() {
		if !n.Small || e.Value.(*waiter).cost.Small {
			count++
		}
	}
	return count
}

// roomFor returns the account that has room for a plan, or nil. first says that no plan waits ahead of it.
func (l *Ledger) roomFor(n Cost, first bool) *Cost {
	bound := l.limits.fragments()
	if first && l.held.Fragments+n.Fragments <= bound && l.held.Bytes+n.Bytes <= l.limits.Bytes {
		return &l.held
	}
	if l.limits.Reserve == nil {
		return nil
	}
	size, needed := l.limits.Reserve(bound), l.reserve.Fragments+n.Fragments
	light := n.Bytes <= l.limits.Bytes/lightShare && l.held.Fragments+needed <= bound
	if brief := n.Small && n.Output <= smallBytes; !brief {
		size /= 2 // The plans that may run for long leave half of the reserve.
	}
	if (n.Small || light) && needed <= size {
		return &l.reserve
	}
	return nil
}

// admit admits the waiting plans for which there is room.
func (l *Ledger) admit() {
	var next *list.Element
	for e := l.waiting.Front(); e != nil; e = next {
		next = e.Next()
		w := e.Value.(*waiter)
		w.account = l.roomFor(w.cost, e == l.waiting.Front())
		if w.account != nil {
			w.account.add(w.cost)
			l.waiting.Remove(e)
			close(w.admitted)
		}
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
		p.account, p.paused = again.account, false
	}
	return err
}

// Release frees the reservation.
func (p *Permit) Release() { p.free(true) }

func (p *Permit) free(released bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.released = p.released || released
	if p.paused || p.account == nil {
		return
	}
	p.paused = true
	l := p.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	p.account.Fragments -= p.cost.Fragments
	p.account.Bytes -= p.cost.Bytes
	l.admit()
}

// Stats is the state of a Ledger at one moment.
type Stats struct {
	// Held is the fragments and the memory of the admitted plans.
	Held Cost
	// Waiting is the length of the queue.
	Waiting int
	// Waited is the wait of its first plan so far, and Limit names the setting that holds that plan up.
	Waited time.Duration
	Limit  string
	// Denied counts refused plans by the name of the limit.
	Denied map[string]uint64
}

// Stats returns the current usage and the denial counts.
func (l *Ledger) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := Stats{Held: l.held, Waiting: l.waiting.Len(), Denied: make(map[string]uint64, len(l.denied))}
	s.Held.add(l.reserve)
	if first := l.waiting.Front(); first != nil {
		w := first.Value.(*waiter)
		s.Waited, s.Limit = time.Since(w.since), "max_bytes"
		if l.held.Fragments+w.cost.Fragments > l.limits.fragments() {
			s.Limit = "max_fragments"
		}
	}
	for limit, n := range l.denied {
		s.Denied[limit] = n
	}
	return s
}

// Allows reports whether a cost is within the limits of one plan.
func (l *Ledger) Allows(n Cost) bool {
	return n.Fragments <= l.limits.queryFragments() && (l.limits.QueryBytes == 0 || n.Output <= l.limits.QueryBytes)
}
