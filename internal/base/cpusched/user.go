package cpusched

import (
	"maps"
	"sync/atomic"
	"time"
)

const (
	// maxCredit is how much of its unused share a user can save. A short query of a user who has paused thus runs at
	// full speed, and one that has waited for a message catches up.
	maxCredit = 200 * time.Millisecond
	// maxOverdraft is how far the work that does not wait can take a user beyond its share. Then that work waits too.
	maxOverdraft = 20 * time.Millisecond
	// stickiness is the lead that another user needs to interrupt a slice. It keeps the caches warm.
	stickiness = 4 * time.Millisecond
	// maxIdleUsers is the number of users beyond which the scheduler forgets those who owe nothing.
	maxIdleUsers = 4096
)

// user is the scheduling state that the tasks of one user share.
type user struct {
	pass atomic.Int64 // weighted CPU time, on the queue's clock

	// Guarded by Scheduler.mu.
	levels  [backgroundLevel]level
	waiting int
}

// next returns the user's goroutine that runs next. It takes the lowest level that is owed time, or else the highest.
// The user has a waiting goroutine.
func (u *user) next() *waiter {
	var best *level
	for i := range u.levels {
		if l := &u.levels[i]; len(l.waiters) > 0 && (best == nil || l.owed > 0) {
			best = l
		}
	}
	return best.waiters[0]
}

// userNamed returns the state of a user. A new one has the full credit.
func (q *queue) userNamed(name string) *user {
	if u := q.users[name]; u != nil {
		return u
	}
	fullCredit := q.clock.Load() - int64(maxCredit)
	if len(q.users) >= maxIdleUsers {
		maps.DeleteFunc(q.users, func(_ string, u *user) bool { return u.waiting == 0 && u.pass.Load() <= fullCredit })
	}
	u := new(user)
	u.pass.Store(fullCredit)
	q.users[name] = u
	return u
}

// chargeUser charges the user of a task for CPU time that others have waited for. It needs no lock.
func (q *queue) chargeUser(t *Task, spent time.Duration) {
	if t.user == nil {
		return
	}
	for {
		old := t.user.pass.Load()
		pass := max(old, q.clock.Load()-int64(t.margin(maxCredit))) + int64(t.weighted(spent))
		if t.user.pass.CompareAndSwap(old, pass) {
			return
		}
	}
}

// excess returns how far the user of a query is beyond its share. It is negative for a user with credit. It needs no lock.
func (q *queue) excess(t *Task) time.Duration {
	return time.Duration(t.user.pass.Load() - q.clock.Load())
}

// nextQuery returns the next goroutine of the user with the lowest pass, or nil if no query waits.
func (q *queue) nextQuery() (best *waiter) {
	var lowest int64
	for _, u := range q.waitingUsers {
		w, pass := u.next(), u.pass.Load()
		if w.left < levels[w.level].slice {
			pass -= int64(w.task.margin(stickiness))
		}
		if best == nil || pass < lowest {
			best, lowest = w, pass
		}
	}
	return best
}
