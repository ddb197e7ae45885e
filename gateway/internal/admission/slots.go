package admission

import (
	"context"
	"slices"
	"sync"
	"time"

	"skein/gateway/session"
	"skein/sqlstate"
)

// Slots counts the running statements of each user. Statements beyond the user's max_concurrent_queries wait in arrival
// order. It is safe for concurrent use.
type Slots struct {
	queue int           // bounds the waiting statements of one user
	wait  time.Duration // bounds the wait of one statement

	mu    sync.Mutex
	users map[string]*userSlots // users with a running or waiting statement
}

type userSlots struct {
	limit   session.Limit // from the user's most recent statement
	running int64
	waiting []chan struct{} // each is closed once its slot is acquired
}

// newSlots returns empty Slots, whose queues have the bounds of a Ledger's.
func newSlots(limits Limits) *Slots {
	return &Slots{queue: limits.Queue, wait: limits.Wait, users: map[string]*userSlots{}}
}

// Take counts a statement, waiting if necessary. Statements without a limit count too, because one may
// be set while they run. An error is ctx's, or has SQLSTATE 53400. After success, call Release.
func (s *Slots) Take(ctx context.Context, user string, limit session.Limit) error {
	s.mu.Lock()
	u := s.user(user)
	u.limit = limit
	if u.admit(); u.free() {
		u.running++
		s.mu.Unlock()
		return nil
	}
	if len(u.waiting) >= s.queue {
		s.mu.Unlock()
		return exceeded(user, limit).WithDetail("%d more are waiting, which is the limit of %s.", s.queue, LimitQueue)
	}
	turn := make(chan struct{})
	u.waiting = append(u.waiting, turn)
	s.mu.Unlock()

	timer := time.NewTimer(s.wait)
	defer timer.Stop()
	select {
	case <-turn:
		return nil
	case <-timer.C:
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.Index(u.waiting, turn)
	if at < 0 { // admitted just as the wait ended
		return nil
	}
	u.waiting = slices.Delete(u.waiting, at, at+1)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return exceeded(user, limit).WithDetail("This one has waited for %s, which is the limit of %s.", s.wait, LimitWait)
}

func exceeded(user string, limit session.Limit) *sqlstate.Error {
	return sqlstate.New(sqlstate.TooManyRequests, "the statements of user %q on this gateway have reached the limit %s", user, limit).
		WithHint("Retry when one has ended, or read or close its result. A superuser can change the limit with ALTER ROLE.")
}

// Add counts a statement without waiting, for work that outlives its statement's slot. Call Release afterwards.
func (s *Slots) Add(user string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.user(user).running++
}

// Release ends one Take or Add.
func (s *Slots) Release(user string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.users[user]
	u.running--
	if u.admit(); u.running == 0 {
		delete(s.users, user)
	}
}

// latestLimit returns the limit from the user's most recent statement, or old if the user runs none.
func (s *Slots) latestLimit(user string, old session.Limit) session.Limit {
	s.mu.Lock()
	defer s.mu.Unlock()
	if u := s.users[user]; u != nil {
		return u.limit
	}
	return old
}

func (s *Slots) user(name string) *userSlots {
	u := s.users[name]
	if u == nil {
		u = new(userSlots)
		s.users[name] = u
	}
	return u
}

func (u *userSlots) free() bool { return u.limit.Value == 0 || u.running < u.limit.Value }

func (u *userSlots) admit() {
	for len(u.waiting) > 0 && u.free() {
		u.running++
		close(u.waiting[0])
		u.waiting = u.waiting[1:]
	}
}
