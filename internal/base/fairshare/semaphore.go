package fairshare

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
)

// Semaphore bounds the sum of some requests. The requests of one user are granted in arrival order. Among users, the
// one with the lowest usage goes first, and those within their shares may reclaim. It is safe for concurrent use.
type Semaphore struct {
	limit int64
	total atomic.Int64 // changes under mu

	mu       sync.Mutex
	users    map[string]*holder // those with a granted or waiting request
	waiting  int
	arrivals uint64
}

type holder struct {
	Holding
	waiting []*request
}

type request struct {
	n       int64
	arrival uint64
	granted chan struct{} // is closed once the request counts
}

// NewSemaphore returns a semaphore of which nothing is held.
func NewSemaphore(limit int64) *Semaphore {
	return &Semaphore{limit: limit, users: map[string]*holder{}}
}

// Held returns the sum of the granted requests.
func (s *Semaphore) Held() int64 { return s.total.Load() }

// TryAcquire is Acquire without a wait. It reports whether the request is granted.
func (s *Semaphore) TryAcquire(u User, n int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.ask(u, n)
	return r == nil || !s.withdraw(u, r)
}

// Acquire waits until a user gets n, which must not exceed the limit. It fails only with the cause of ctx.
func (s *Semaphore) Acquire(ctx context.Context, u User, n int64) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	s.mu.Lock()
	r := s.ask(u, n)
	s.mu.Unlock()
	if r == nil {
		return nil
	}
	select {
	case <-r.granted:
		return nil
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.withdraw(u, r) { // granted just as the wait ended
		return nil
	}
	return context.Cause(ctx)
}

// Release ends one granted request.
func (s *Semaphore) Release(u User, n int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.users[u.Name]
	h.Held, h.Grants = h.Held-n, h.Grants-1
	s.total.Add(-n)
	s.forgetIdle(h)
	s.grantWaiting()
}

// ask grants a request and returns nil if nothing is in its way. Otherwise it queues the request, which may be granted
// by the time that ask returns.
func (s *Semaphore) ask(u User, n int64) *request {
	h := s.users[u.Name]
	if h == nil {
		h = new(holder)
		s.users[u.Name] = h
	}
	h.User = u
	if s.waiting == 0 && s.Held()+n <= s.limit {
		s.grant(h, n)
		return nil
	}
	s.waiting++
	s.arrivals++
	r := &request{n: n, arrival: s.arrivals, granted: make(chan struct{})}
	h.waiting = append(h.waiting, r)
	s.grantWaiting()
	return r
}

func (s *Semaphore) grant(h *holder, n int64) {
	h.Held, h.Grants = h.Held+n, h.Grants+1
	s.total.Add(n)
}

// withdraw takes a request out of the queue. It reports false if the request has been granted.
func (s *Semaphore) withdraw(u User, r *request) bool {
	h := s.users[u.Name]
	at := slices.Index(h.waiting, r)
	if at < 0 {
		return false
	}
	h.waiting = slices.Delete(h.waiting, at, at+1)
	s.waiting--
	s.forgetIdle(h)
	s.grantWaiting() // The request may have blocked those behind it.
	return true
}

func (s *Semaphore) forgetIdle(h *holder) {
	if h.Grants == 0 && len(h.waiting) == 0 {
		delete(s.users, h.Name)
	}
}

func (s *Semaphore) grantWaiting() {
	for h := s.next(); h != nil; h = s.next() {
		r := h.waiting[0]
		h.waiting = slices.Delete(h.waiting, 0, 1)
		s.waiting--
		s.grant(h, r.n)
		close(r.granted)
	}
}

// next returns the user whose first request can be granted, or nil.
func (s *Semaphore) next() *holder {
	if s.waiting == 0 {
		return nil
	}
	var line []*holder
	for _, h := range s.users {
		if len(h.waiting) > 0 {
			line = append(line, h)
		}
	}
	slices.SortFunc(line, func(a, b *holder) int {
		return cmp.Or(cmp.Compare(a.Usage(), b.Usage()), cmp.Compare(a.waiting[0].arrival, b.waiting[0].arrival))
	})
	if first := line[0]; s.Held()+first.waiting[0].n <= s.limit {
		return first
	}
	division := Divide(s.limit, s.holdings)
	for _, h := range line {
		if division.MayReclaim(h.Holding, h.waiting[0].n) {
			return h
		}
	}
	return nil
}

func (s *Semaphore) holdings(yield func(Holding) bool) {
	for _, h := range s.users {
		if !yield(h.Holding) {
			return
		}
	}
}
