package admission

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"skein/internal/base/fairshare"
	"skein/sqlstate"
)

// lightShare is the part of Limits.Bytes up to which a plan is light. A light plan need not wait for memory.
const lightShare = 256

// Ledger admits plans while their total cost is within the limits. The plans of one user that do not fit wait in
// arrival order, and users share the limits and the queue by weight. Small and light plans may pass others, but only into
// a reserve, so they cannot starve a large one. It is safe for concurrent use.
type Ledger struct {
	// Users counts the statements of each user.
	Users  *Slots
	limits Limits

	mu       sync.Mutex
	held     Cost                  // within the limits, or reclaimed
	reserve  Cost                  // beyond them
	users    map[string]*userPlans // those with a plan in held or in the queue
	waiting  int                   // plans in the queue
	arrivals uint64                // plans that have entered the queue
	clock    int64                 // the latest turn that a user has taken
	denied   map[string]uint64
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
	// Queue bounds the number of waiting plans. Large plans cannot take the places of small ones, nor one user those of others.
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

// Names of limits, as settings and metrics spell them.
const (
	LimitFragments = "max_query_fragments"
	LimitBytes     = "max_query_bytes"
	LimitQueue     = "admission_queue"
	LimitWait      = "admission_wait"
)

// NewLedger returns an empty Ledger.
func NewLedger(limits Limits) *Ledger {
	return &Ledger{Users: newSlots(limits), limits: limits, users: map[string]*userPlans{}, denied: make(map[string]uint64)}
}

// Permit is the reservation of an admitted plan. It is safe for concurrent use.
type Permit struct {
	ledger           *Ledger
	user             fairshare.User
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
func (l *Ledger) Reserve(ctx context.Context, user fairshare.User, n Cost, within bool) (*Permit, error) {
	if err := l.check(n); err != nil {
		return nil, err
	}
	p := &Permit{ledger: l, user: user, cost: n}
	if n == (Cost{}) {
		return p, nil
	}
	p.cost.Bytes = min(n.Bytes, cmp.Or(l.limits.PlanBytes, l.limits.Bytes))
	if w := l.enter(p, within); w != nil {
		return l.await(ctx, w)
	}
	return p, nil
}

// enter admits a plan at once and returns nil, or else returns its place in the queue.
func (l *Ledger) enter(p *Permit, within bool) *waiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	if within || l.waiting == 0 && l.fits(p.cost) {
		l.take(p, &l.held)
		return nil
	}
	w := l.enqueue(p)
	l.admit()
	if p.account != nil {
		return nil
	}
	l.boundQueue(w)
	return w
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

// await waits until a queued plan is admitted or displaced, its wait times out, or ctx ends.
func (l *Ledger) await(ctx context.Context, w *waiter) (*Permit, error) {
	late := l.outwaits(ctx, w)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch { // The decision may have come just as the wait ended.
	case w.permit.account != nil:
		w.permit.Waited = time.Since(w.since)
		return w.permit, nil
	case w.refusal != nil:
		return nil, w.refusal
	}
	l.dequeue(w)
	l.admit() // The removed waiter may have blocked those behind it.
	if !late {
		return nil, context.Cause(ctx)
	}
	l.denied[LimitWait]++
	return nil, sqlstate.New(sqlstate.TooManyRequests,
		"the query waited %s for other queries to end, which is the limit of %s: it needs %d fragments, and %d of %d fragments are taken",
		l.limits.Wait, LimitWait, w.permit.cost.Fragments, l.held.Fragments, l.limits.fragments()).
		WithHint("Retry later, use another gateway, or raise max_fragments, max_bytes or %s. See skein.health.", LimitWait)
}

// outwaits is the wait of await, and reports whether it has timed out. A user may begin to starve while no plan comes or
// goes, so it reviews the queue now and then.
func (l *Ledger) outwaits(ctx context.Context, w *waiter) bool {
	timeout, review := time.NewTimer(l.limits.Wait), time.NewTicker(max(l.limits.Wait/(2*starvingShare), time.Millisecond))
	defer timeout.Stop()
	defer review.Stop()
	for {
		select {
		case <-w.decided:
			return false
		case <-ctx.Done():
			return false
		case <-timeout.C:
			return true
		case <-review.C:
			l.mu.Lock()
			if w.permit.account == nil && w.refusal == nil && w.user.waiting[0] == w {
				l.admit()
			}
			l.mu.Unlock()
		}
	}
}

// fits reports whether a plan is within the limits beside those that are admitted.
func (l *Ledger) fits(n Cost) bool {
	return l.held.Fragments+n.Fragments <= l.limits.fragments() && l.held.Bytes+n.Bytes <= l.limits.Bytes
}

// fitsReserve reports whether a plan may use the reserve, and finds room there.
func (l *Ledger) fitsReserve(n Cost) bool {
	if l.limits.Reserve == nil {
		return false
	}
	bound := l.limits.fragments()
	size, needed := l.limits.Reserve(bound), l.reserve.Fragments+n.Fragments
	light := n.Bytes <= l.limits.Bytes/lightShare && l.held.Fragments+needed <= bound
	if brief := n.Small && n.Output <= smallBytes; !brief {
		size /= 2 // The plans that may run for long leave half of the reserve.
	}
	return (n.Small || light) && needed <= size
}

// take counts a permit in an account. The reserve lies beyond the limits, and so belongs to no user's share.
func (l *Ledger) take(p *Permit, account *Cost) {
	p.account = account
	account.add(p.cost)
	if account == &l.held {
		u := l.userOf(p.user)
		u.held.add(p.cost)
		u.plans++
		l.endTurn(u)
	}
}

// giveBack undoes take.
func (l *Ledger) giveBack(p *Permit) {
	p.account.subtract(p.cost)
	if p.account == &l.held {
		u := l.users[p.user.Name]
		u.held.subtract(p.cost)
		u.plans--
		l.forgetIdle(u)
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
	again, err := p.ledger.Reserve(ctx, p.user, p.cost, false)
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
	l.giveBack(p)
	l.admit()
}

// Stats is the state of a Ledger at one moment.
type Stats struct {
	// Held is the fragments and the memory of the admitted plans.
	Held Cost
	// Waiting is the length of the queue.
	Waiting int
	// Waited is the wait of its oldest plan so far, and Limit names the setting that holds that plan up.
	Waited time.Duration
	Limit  string
	// Denied counts refused plans by the name of the limit.
	Denied map[string]uint64
}

// Stats returns the current usage and the denial counts.
func (l *Ledger) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := Stats{Held: l.held, Waiting: l.waiting, Denied: make(map[string]uint64, len(l.denied))}
	s.Held.add(l.reserve)
	if w := l.oldest(); w != nil {
		s.Waited, s.Limit = time.Since(w.since), "max_bytes"
		if l.held.Fragments+w.permit.cost.Fragments > l.limits.fragments() {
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
