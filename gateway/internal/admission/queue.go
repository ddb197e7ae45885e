package admission

import (
	"cmp"
	"math"
	"slices"
	"time"

	"skein/internal/base/fairshare"
	"skein/sqlstate"
)

// userPlans is one user's part of a Ledger.
type userPlans struct {
	fairshare.User      // as of the user's most recent plan
	held           Cost // without the reserve
	plans          int  // in held
	waiting        []*waiter
	// turn orders the users who hold equally much. It advances by the inverse of the weight.
	turn int64
	// served is when the user's last plan was admitted from the queue.
	served time.Time
}

type waiter struct {
	permit  *Permit // gets its account when the plan is admitted
	user    *userPlans
	since   time.Time
	arrival uint64
	refusal error         // is set if the queue has no place for the plan
	decided chan struct{} // is closed once the plan is admitted or refused
}

func (u *userPlans) fragments() fairshare.Holding {
	return fairshare.Holding{User: u.User, Held: int64(u.held.Fragments), Grants: u.plans}
}

func (u *userPlans) bytes() fairshare.Holding {
	return fairshare.Holding{User: u.User, Held: signed(u.held.Bytes), Grants: u.plans}
}

// signed converts a number of bytes, and leaves room for sums.
func signed(bytes uint64) int64 { return int64(min(bytes, math.MaxInt64>>10)) }

// demand returns the user's running and waiting plans for each unit of its weight.
func (u *userPlans) demand() float64 {
	return float64(u.plans+len(u.waiting)) / float64(u.EffectiveWeight())
}

func (u *userPlans) stride() int64 { return int64(100 * fairshare.MaxWeight / u.EffectiveWeight()) }

func (l *Ledger) userOf(user fairshare.User) *userPlans {
	u := l.users[user.Name]
	if u == nil {
		u = &userPlans{User: user}
		u.turn = l.clock + u.stride()
		l.users[user.Name] = u
	}
	u.User = user
	return u
}

func (l *Ledger) endTurn(u *userPlans) {
	l.clock = max(l.clock, u.turn)
	u.turn = l.clock + u.stride()
}

func (l *Ledger) forgetIdle(u *userPlans) {
	if u.plans == 0 && len(u.waiting) == 0 {
		delete(l.users, u.Name)
	}
}

func (l *Ledger) enqueue(p *Permit) *waiter {
	l.waiting++
	l.arrivals++
	u := l.userOf(p.user)
	w := &waiter{permit: p, user: u, since: time.Now(), arrival: l.arrivals, decided: make(chan struct{})}
	u.waiting = append(u.waiting, w)
	return w
}

func (l *Ledger) dequeue(w *waiter) {
	l.waiting--
	w.user.waiting = slices.DeleteFunc(w.user.waiting, func(other *waiter) bool { return other == w })
	l.forgetIdle(w.user)
}

// oldest returns the plan that has waited longest, or nil.
func (l *Ledger) oldest() (oldest *waiter) {
	for _, u := range l.users {
		if len(u.waiting) > 0 && (oldest == nil || u.waiting[0].arrival < oldest.arrival) {
			oldest = u.waiting[0]
		}
	}
	return oldest
}

// boundQueue refuses one plan if a new one has made the queue too long. That is the newest plan of the user with the
// highest demand. A small plan competes only with small ones.
func (l *Ledger) boundQueue(added *waiter) {
	rivals, last := 0, added
	for _, u := range l.users {
		for _, w := range u.waiting {
			if added.permit.cost.Small && !w.permit.cost.Small {
				continue
			}
			rivals++
			if cmp.Or(cmp.Compare(u.demand(), last.user.demand()), cmp.Compare(w.arrival, last.arrival)) > 0 {
				last = w
			}
		}
	}
	if rivals <= l.limits.Queue {
		return
	}
	l.denied[LimitQueue]++
	last.refusal = sqlstate.New(sqlstate.TooManyRequests,
		"the gateway runs %d fragments, and %d queries are waiting already, which is the limit of %s",
		l.held.Fragments, l.limits.Queue, LimitQueue).WithHint("Retry later, use another gateway, or raise %s.", LimitQueue)
	l.dequeue(last)
	close(last.decided)
	l.admit()
}

// admit admits the waiting plans for which there is room.
func (l *Ledger) admit() {
	for l.waiting > 0 {
		w, account := l.next()
		if w == nil {
			return
		}
		l.take(w.permit, account)
		if account == &l.held {
			w.user.served = time.Now()
		}
		l.dequeue(w)
		close(w.decided)
	}
}

// next returns a waiting plan that can be admitted and its account, or nil. Only the first plan in line may take
// free room, so that smaller ones cannot starve it.
func (l *Ledger) next() (*waiter, *Cost) {
	line := l.line()
	if first := line[0].waiting[0]; l.fits(first.permit.cost) {
		return first, &l.held
	}
	for _, u := range line {
		for _, w := range u.waiting {
			if l.fitsReserve(w.permit.cost) {
				return w, &l.reserve
			}
		}
	}
	return l.reclaiming(line), &l.held
}

// line returns the users with waiting plans. Those who hold the least for their weight come first, each judged by the
// limit of which it has the greater part. A large plan could wait forever in that order, because its rivals get the room
// whenever they hold less. A starving user therefore precedes all others.
func (l *Ledger) line() (line []*userPlans) {
	for _, u := range l.users {
		if len(u.waiting) > 0 {
			line = append(line, u)
		}
	}
	fragments, bytes := float64(max(l.limits.fragments(), 1)), float64(max(l.limits.Bytes, 1))
	usage := func(u *userPlans) float64 { return max(u.fragments().Usage()/fragments, u.bytes().Usage()/bytes) }
	slices.SortFunc(line, func(a, b *userPlans) int {
		return cmp.Or(cmp.Compare(usage(a), usage(b)), cmp.Compare(a.turn, b.turn), cmp.Compare(a.waiting[0].arrival, b.waiting[0].arrival))
	})
	if at := l.starving(line); at > 0 {
		first := line[at]
		line = slices.Insert(slices.Delete(line, at, at+1), 0, first)
	}
	return line
}

// A user starves if none of its plans has been admitted for 1/starvingShare of Limits.Wait, although one was waiting.
const starvingShare = 4

// starving returns the position of the starving user whose plan arrived first, or -1.
func (l *Ledger) starving(line []*userPlans) int {
	found := -1
	for i, u := range line {
		next := u.waiting[0]
		starves := min(time.Since(next.since), time.Since(u.served)) > l.limits.Wait/starvingShare
		if starves && (found < 0 || next.arrival < line[found].waiting[0].arrival) {
			found = i
		}
	}
	return found
}

// reclaiming returns the first plan of a user who is kept from its share by what others have borrowed, or nil.
func (l *Ledger) reclaiming(line []*userPlans) *waiter {
	fragments := l.divide(int64(l.limits.fragments()), (*userPlans).fragments)
	bytes := l.divide(signed(l.limits.Bytes), (*userPlans).bytes)
	for _, u := range line {
		n := u.waiting[0].permit.cost
		reclaimsFragments := fragments.MayReclaim(u.fragments(), int64(n.Fragments))
		reclaimsBytes := bytes.MayReclaim(u.bytes(), signed(n.Bytes))
		hasFragments := reclaimsFragments || l.held.Fragments+n.Fragments <= l.limits.fragments()
		hasBytes := reclaimsBytes || l.held.Bytes+n.Bytes <= l.limits.Bytes
		if hasFragments && hasBytes && (reclaimsFragments || reclaimsBytes) {
			return u.waiting[0]
		}
	}
	return nil
}

func (l *Ledger) divide(limit int64, holding func(*userPlans) fairshare.Holding) fairshare.Division {
	return fairshare.Divide(limit, func(yield func(fairshare.Holding) bool) {
		for _, u := range l.users {
			if !yield(holding(u)) {
				return
			}
		}
	})
}
