package advisorylock

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"skein/internal/metastore/advisory"
	"skein/sqlstate"
)

// MaxLocks bounds the locks of one session.
const MaxLocks = 10_000

// Owner has the locks of one session, and is its cluster.Fence. It is safe for concurrent use.
type Owner struct {
	client *Client
	pid    uint32
	onLoss func(error)
	used   atomic.Bool // spares the sessions without locks the Client's mutex

	held  map[advisory.Lock]*holding
	lease *lease // of held, or of the locks that were lost
	waits int
	lost  bool
	ended error // why it can have no locks any more
}

// holding lasts while it has a count or a scope.
type holding struct {
	claim  *claim
	count  int64 // of session level
	scopes []any
}

// NewOwner returns an Owner. onLoss is called in the background if its locks may be lost, and must end the session.
func (c *Client) NewOwner(pid uint32, onLoss func(error)) *Owner {
	return &Owner{client: c, pid: pid, onLoss: onLoss}
}

// Request describes one call of Acquire.
type Request struct {
	Lock advisory.Lock
	// Scope identifies the transaction that is to hold the lock. It is nil for the session.
	Scope any
	Wait  bool
	// Timeout, unless 0, bounds the wait.
	Timeout time.Duration
	// Park is called before a wait, and its result after a successful one.
	Park func() (resume func() error)
}

// Acquire reports whether it has taken a lock. Unless release is nil, the caller must call it when the Scope ends, and
// should then wait for its channel.
func (o *Owner) Acquire(ctx context.Context, r Request) (taken bool, release func() <-chan struct{}, err error) {
	o.used.Store(true)
	o.client.mu.Lock()
	defer o.client.mu.Unlock()
	if o.client.checkLease(); o.ended != nil {
		return false, nil, o.ended
	}
	if o.held[r.Lock] == nil {
		if taken, err := o.claim(ctx, r); !taken {
			return false, nil, err
		}
	}
	h := o.held[r.Lock]
	switch {
	case r.Scope == nil:
		h.count++
	case !slices.Contains(h.scopes, r.Scope):
		lock, scope := r.Lock, r.Scope
		h.scopes = append(h.scopes, scope)
		release = func() <-chan struct{} {
			o.client.mu.Lock()
			defer o.client.mu.Unlock()
			h.scopes = slices.DeleteFunc(h.scopes, func(s any) bool { return s == scope })
			return o.dropUnused(lock, h)
		}
	}
	return true, release, nil
}

// claim adds a lock to held. It releases the mutex while it waits.
func (o *Owner) claim(ctx context.Context, r Request) (bool, error) {
	client := o.client
	if len(o.held) >= MaxLocks {
		return false, errTooMany("the session", MaxLocks)
	}
	if client.lease == nil {
		client.lease = startLease(client)
	}
	c := client.lease.request(o, r.Lock, r.Wait)
	client.mu.Unlock()
	err := o.await(ctx, c, r)
	if err == nil && c.status == advisory.Granted {
		// The previous holder has released the lock without waiting for this gateway's metadata lease.
		err = client.syncVersion(ctx, c.version)
	}
	client.mu.Lock()
	client.checkLease()
	switch err = cmp.Or(o.ended, err, c.err); {
	case err != nil:
		released := c.release()
		client.mu.Unlock()
		defer client.mu.Lock()
		select { // The client should not find its claim after the error, but a cancel must not wait for a lost quorum.
		case <-released:
		case <-time.After(renewInterval):
		}
		return false, err
	case c.status != advisory.Granted:
		if delete(c.lease.claims, c.id); c.status == advisory.Full {
			err = errTooMany("the cluster", advisory.MaxClaims)
		}
		return false, err
	case o.held[r.Lock] != nil: // A concurrent statement of the session was faster.
		c.release()
		return true, nil
	case o.held == nil:
		o.held = map[advisory.Lock]*holding{}
	}
	o.held[r.Lock], o.lease = &holding{claim: c}, c.lease
	return true, nil
}

func errTooMany(who string, limit int) error {
	return sqlstate.New(sqlstate.OutOfMemory, "%s has reached its limit of %d advisory locks", who, limit).
		WithHint("Release those that are not needed. pg_locks lists them.")
}

// await returns nil once a claim is decided. The caller does not hold the mutex.
func (o *Owner) await(ctx context.Context, c *claim, r Request) error {
	select {
	case <-c.decided:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-c.queued:
	}
	resume := r.Park()
	o.addWaits(1)
	defer o.addWaits(-1)
	var timeout <-chan time.Time
	if r.Timeout > 0 {
		timeout = time.After(r.Timeout)
	}
	select {
	case <-c.decided:
		if c.err != nil {
			return c.err
		}
		return resume()
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-timeout:
		return sqlstate.New(sqlstate.LockNotAvailable, "an advisory lock stayed taken for longer than the lock timeout of %s", r.Timeout).
			WithHint("pg_locks lists its holders.")
	}
}

func (o *Owner) addWaits(n int) {
	o.client.mu.Lock()
	defer o.client.mu.Unlock()
	o.waits += n
}

// nothing is the result of a release that has no lock to free.
var nothing = func() <-chan struct{} {
	closed := make(chan struct{})
	close(closed)
	return closed
}()

func (o *Owner) dropUnused(lock advisory.Lock, h *holding) <-chan struct{} {
	if h.count > 0 || len(h.scopes) > 0 || o.held[lock] != h {
		return nothing
	}
	delete(o.held, lock)
	return h.claim.release()
}

// dropAll ends the locks of session level. Batches are applied in order, so the last one stands for all.
func (o *Owner) dropAll() <-chan struct{} {
	last := nothing
	for lock, h := range o.held {
		h.count = 0
		if len(h.scopes) == 0 {
			last = o.dropUnused(lock, h)
		}
	}
	return last
}

// change runs f under the mutex unless the locks are lost, and waits for its result.
func (o *Owner) change(ctx context.Context, f func() <-chan struct{}) error {
	done := nothing
	o.client.mu.Lock()
	if o.client.checkLease(); o.ended == nil {
		done = f()
	}
	o.client.mu.Unlock()
	select {
	case <-done:
		return o.Check()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Unlock undoes one Acquire of session level, and reports whether there was one.
func (o *Owner) Unlock(ctx context.Context, lock advisory.Lock) (held bool, err error) {
	err = o.change(ctx, func() <-chan struct{} {
		h := o.held[lock]
		if held = h != nil && h.count > 0; !held {
			return nothing
		}
		h.count--
		return o.dropUnused(lock, h)
	})
	return held, err
}

// UnlockAll undoes every Acquire of session level.
func (o *Owner) UnlockAll(ctx context.Context) error { return o.change(ctx, o.dropAll) }

// Close releases all locks, and refuses further ones. The channel is closed when they are free.
func (o *Owner) Close() <-chan struct{} {
	o.client.mu.Lock()
	defer o.client.mu.Unlock()
	o.ended = cmp.Or[error](o.ended, errClosed)
	for _, h := range o.held {
		h.scopes = nil
	}
	return o.dropAll()
}

var errClosed = sqlstate.New(sqlstate.SessionExpired, "the session has ended").WithHint("Connect again.")

func (o *Owner) lose(l *lease, cause error) {
	if o.ended != nil {
		return
	}
	lost := sqlstate.New(sqlstate.AdminShutdown, "terminating the session because it may have lost its advisory locks: %v", cause).
		WithHint("Connect again, take the locks, and repeat the work that was not committed.")
	o.ended, o.lease, o.held, o.lost = lost, l, nil, true
	o.client.background.Go(func() { o.onLoss(lost) })
}

// Check fails if the session may have lost a lock.
func (o *Owner) Check() error {
	if !o.used.Load() {
		return nil
	}
	o.client.mu.Lock()
	defer o.client.mu.Unlock()
	o.client.checkLease()
	return o.ended
}

// State reports whether the session holds a lock, and whether it waits for one.
func (o *Owner) State() (holds, waits bool) {
	o.client.mu.Lock()
	defer o.client.mu.Unlock()
	return len(o.held) > 0, o.waits > 0
}

// Active implements cluster.Fence.
func (o *Owner) Active() bool {
	if !o.used.Load() || o.client.trust == 0 {
		return false
	}
	o.client.mu.Lock()
	defer o.client.mu.Unlock()
	return len(o.held) > 0 || o.lost
}

// Token implements cluster.Fence.
func (o *Owner) Token() string {
	o.client.mu.Lock()
	defer o.client.mu.Unlock()
	var claims []uint64
	if o.lost {
		claims = []uint64{0} // No claim has this id.
	}
	for _, h := range o.held {
		claims = append(claims, h.claim.id)
	}
	return advisory.Token(o.lease.id, claims...)
}

// Confirm implements cluster.Fence, with a renewal.
func (o *Owner) Confirm(ctx context.Context) error {
	return o.change(ctx, func() <-chan struct{} { return o.lease.pending().done })
}
