package cluster

import (
	"context"
	"sync"
	"time"

	"skein/flightproto"
	"skein/sqlstate"
)

// leases tracks when each worker last answered. A query attempt with fragments on a worker whose lease has expired is
// cancelled, because a connection to a hung machine, or across a network that drops packets, can look alive for a long
// time.
type leases struct {
	life time.Duration
	now  func() time.Time

	mu         sync.Mutex
	lastAnswer map[string]time.Time // by address
	attempts   map[*attempt]struct{}
}

// attempt is a query attempt that has fragments on workers.
type attempt struct {
	workers []string
	began   time.Time
	abandon context.CancelCauseFunc
}

func newLeases(life time.Duration) *leases {
	return &leases{life: life, now: time.Now, lastAnswer: make(map[string]time.Time), attempts: make(map[*attempt]struct{})}
}

// renew notes that a worker has answered.
func (l *leases) renew(addr string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastAnswer[addr] = l.now()
}

// hold registers an attempt until the function returned is called.
func (l *leases) hold(workers []string, abandon context.CancelCauseFunc) (end func()) {
	a := &attempt{workers: workers, began: l.now(), abandon: abandon}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.attempts[a] = struct{}{}
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.attempts, a)
	}
}

// sweep cancels the attempts on workers whose lease has expired, and returns those workers. Each attempt gets a full
// lease from its own start.
func (l *leases) sweep() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	silent := map[string]bool{}
	for a := range l.attempts {
		for _, addr := range a.workers {
			last := l.lastAnswer[addr]
			if a.began.After(last) {
				last = a.began
			}
			if now.Sub(last) < l.life {
				continue
			}
			silent[addr] = true
			a.abandon(flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure,
				"worker %s has not answered for %s", addr, now.Sub(last).Round(time.Second)).
				WithHint("Its fragments were canceled. Check that the worker is running and reachable.")))
			break
		}
	}
	for addr, last := range l.lastAnswer {
		if now.Sub(last) > 10*l.life {
			delete(l.lastAnswer, addr)
		}
	}
	out := make([]string, 0, len(silent))
	for addr := range silent {
		out = append(out, addr)
	}
	return out
}
