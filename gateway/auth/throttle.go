package auth

import (
	"context"
	"math/bits"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"

	"skein/sqlstate"
)

// Limits on the resources and the rate of logins.
const (
	// hashesAtOnce limits concurrent password hashing, because each Argon2id computation takes tens of MiB.
	hashesAtOnce = 3
	// waitingLogins and waitingOfHost limit the logins in flight, in total and from one host.
	waitingLogins = 128
	waitingOfHost = 32
	// freeFailures is the number of consecutive failures after which exponential backoff begins.
	freeFailures = 3
	firstDelay   = 200 * time.Millisecond
	longestDelay = 30 * time.Second
	// maxLoginDelay is the longest backoff that a login waits for. A login that would wait longer is refused.
	maxLoginDelay = 2 * time.Second
	// watchedPairs limits the pairs of user and host whose failures are tracked.
	watchedPairs = 10_000
)

// throttle limits the resources that logins use, and the rate at which passwords can be guessed. It is safe for
// concurrent use.
type throttle struct {
	now   func() time.Time
	slots chan struct{} // a semaphore for password hashing

	mu       sync.Mutex
	waiting  map[string]int // logins in flight, by host
	total    int
	failures simplelru.LRUCache[attempt, *failures]
}

// attempt is the user and the host of a login. Failures from one host do not lock the user out on other hosts.
type attempt struct{ user, host string }

// failures counts the failed logins of one user and host since the last success. Logins in flight count as failures,
// because otherwise concurrent guesses would avoid the backoff.
type failures struct {
	count int
	until time.Time // the end of the backoff
}

func newThrottle(now func() time.Time) (*throttle, error) {
	list, err := lru.New[attempt, *failures](watchedPairs)
	return &throttle{now: now, slots: make(chan struct{}, hashesAtOnce), waiting: map[string]int{}, failures: list}, err
}

// delayAfter returns the backoff after count consecutive failures.
func delayAfter(count int) time.Duration {
	if count <= freeFailures {
		return 0
	}
	shift := count - freeFailures - 1
	if shift >= bits.Len64(uint64(longestDelay/firstDelay)) {
		return longestDelay
	}
	return min(firstDelay<<shift, longestDelay)
}

// enter admits a login, after any backoff. The caller must call leave with the outcome, which may be undecided. An
// error has SQLSTATE 53400, or is the cause of ctx's cancellation.
func (g *throttle) enter(ctx context.Context, a attempt) (leave func(outcome), err error) {
	wait, err := g.reserve(a)
	if err != nil {
		return nil, err
	}
	if wait > 0 {
		timer := time.NewTimer(wait)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ctx.Done():
			g.leave(a, undecided)
			return nil, context.Cause(ctx)
		}
	}
	return func(o outcome) { g.leave(a, o) }, nil
}

// pass admits a login whose password is already verified, unless it has to wait. Such a login never counts as in
// flight, so the many logins of a connection pool do not delay each other.
func (g *throttle) pass(a attempt) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if f, known := g.failures.Peek(a); known && f.until.After(g.now()) || g.full(a) {
		return false
	}
	g.failures.Remove(a)
	return true
}

// full reports whether the limit of logins in flight is reached.
func (g *throttle) full(a attempt) bool {
	return g.total >= waitingLogins || g.waiting[a.host] >= waitingOfHost
}

// outcome is how a login ended.
type outcome int

const (
	undecided outcome = iota // the password was not checked
	wrong
	right
)

// reserve counts a login as in flight, and returns how long it has to wait.
func (g *throttle) reserve(a attempt) (time.Duration, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.full(a) {
		return 0, sqlstate.New(sqlstate.TooManyRequests, "too many logins are under way").WithHint("Retry a little later.")
	}
	now := g.now()
	f, known := g.failures.Get(a)
	if !known {
		f = &failures{}
		g.failures.Add(a, f)
	}
	wait := f.until.Sub(now)
	if wait > maxLoginDelay {
		return 0, sqlstate.New(sqlstate.TooManyRequests, "user %.64q has failed to log in %d times from here", a.user, f.count).
			WithHint("Retry in %s.", wait.Round(time.Second))
	}
	f.count++
	f.until = now.Add(max(wait, 0) + delayAfter(f.count))
	g.total++
	g.waiting[a.host]++
	return max(wait, 0), nil
}

func (g *throttle) leave(a attempt, o outcome) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.total--
	g.waiting[a.host]--
	if g.waiting[a.host] == 0 {
		delete(g.waiting, a.host)
	}
	f, known := g.failures.Peek(a)
	switch {
	case o == right:
		g.failures.Remove(a)
	case o == undecided && known:
		f.count = max(f.count-1, 0)
	}
}

// hashing runs f, which hashes a password, as soon as one of the hashesAtOnce slots is free.
func (g *throttle) hashing(ctx context.Context, f func()) error {
	select {
	case g.slots <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-g.slots }()
	f()
	return nil
}
