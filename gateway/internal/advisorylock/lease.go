package advisorylock

import (
	"context"
	"errors"
	"slices"
	"time"

	"skein/gateway/internal/cluster"
	"skein/internal/metastore/advisory"
)

const (
	renewInterval = time.Second
	// leaseTrust leaves time to close the holders' connections before the meta group frees their locks.
	leaseTrust = advisory.LeaseLife - 2*time.Second
	// idleRenewals is how often a lease without claims is renewed.
	idleRenewals = 5
	// maxBatch bounds the changes in one log entry.
	maxBatch = 1024
)

var (
	errOverdue = errors.New("the gateway could not renew its lease in time")
	errExpired = errors.New("the meta group has ended the gateway's lease")
	errStopped = errors.New("the gateway is stopping")
)

// lease sends the changes of its claims in batches, one at a time. The Client's mutex guards it.
type lease struct {
	client *Client
	ctx    context.Context // ends with the lease
	cancel context.CancelFunc
	wake   chan struct{}

	id      string    // "" until the meta group has answered
	renewed time.Time // when the last confirmed request was first sent
	ended   bool
	last    uint64            // the id of the last claim
	claims  map[uint64]*claim // those that are not released
	waiting map[*claim]bool
	batches []*batch // not sent yet
	polling bool
	grants  uint64 // see advisory.Await
}

type batch struct {
	advisory.Update
	done chan struct{} // is closed when the update is applied, or the lease has ended
}

// claim is a request for a lock, and then the hold on it.
type claim struct {
	id      uint64
	lease   *lease
	owner   *Owner
	since   time.Time
	queued  chan struct{} // is closed if it has to wait
	decided chan struct{} // is closed when status is no longer Waiting
	status  advisory.Status
	version uint64 // of the metadata at the grant
	err     error
}

func (c *claim) decide(status advisory.Status, err error) {
	if c.status == advisory.Waiting {
		c.status, c.err = status, err
		delete(c.lease.waiting, c)
		close(c.decided)
	}
}

// release returns a channel that is closed when other sessions can have the lock.
func (c *claim) release() <-chan struct{} {
	delete(c.lease.claims, c.id)
	delete(c.lease.waiting, c)
	b := c.lease.pending()
	b.Release = append(b.Release, c.id)
	return b.done
}

func startLease(c *Client) *lease {
	l := &lease{client: c, wake: make(chan struct{}, 1), renewed: time.Now(), claims: map[uint64]*claim{}, waiting: map[*claim]bool{}}
	l.ctx, l.cancel = context.WithCancel(c.life)
	c.background.Go(l.run)
	return l
}

func (l *lease) request(o *Owner, lock advisory.Lock, wait bool) *claim {
	l.last++
	c := &claim{id: l.last, lease: l, owner: o, since: time.Now(), status: advisory.Waiting, queued: make(chan struct{}), decided: make(chan struct{})}
	b := l.pending()
	l.claims[c.id], b.Acquire = c, append(b.Acquire, advisory.Request{ID: c.id, PID: o.pid, Lock: lock, Wait: wait, Since: c.since.UTC()})
	return c
}

// pending returns a batch that has room, and will be sent.
func (l *lease) pending() *batch {
	if n := len(l.batches); n > 0 && len(l.batches[n-1].Acquire)+len(l.batches[n-1].Release) < maxBatch {
		return l.batches[n-1]
	}
	b := &batch{done: make(chan struct{})}
	if l.ended {
		close(b.done)
		return b
	}
	l.batches = append(l.batches, b)
	select {
	case l.wake <- struct{}{}:
	default:
	}
	return b
}

// unlocked runs f without the mutex, for as long as the lease can be relied on.
func (l *lease) unlocked(f func(context.Context)) {
	ctx, cancel := l.ctx, func() {}
	if l.client.trust > 0 {
		ctx, cancel = context.WithDeadline(ctx, l.renewed.Add(l.client.trust))
	}
	defer cancel()
	l.client.mu.Unlock()
	defer l.client.mu.Lock()
	f(ctx)
}

func (l *lease) run() {
	c := l.client
	c.mu.Lock()
	unused := l.serve()
	id := l.id
	c.mu.Unlock()
	if id != "" && (unused || c.life.Err() != nil) {
		ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
		defer cancel()
		_, _ = c.store.update(ctx, advisory.Update{Lease: id, End: true}) // Otherwise the lease expires.
	}
}

// serve opens the lease and sends updates until it ends. It reports whether it has ended for lack of claims.
func (l *lease) serve() (unused bool) {
	var id string
	var err error
	l.unlocked(func(ctx context.Context) { id, err = l.client.store.open(ctx, advisory.Open{Nonce: cluster.NewID()}) })
	l.id = id
	if err != nil {
		l.end(errOverdue)
	}
	for seq, idle := uint64(1), 0; !l.ended; seq++ {
		if len(l.batches) == 0 {
			l.unlocked(func(ctx context.Context) {
				select {
				case <-l.wake:
				case <-time.After(renewInterval):
				case <-ctx.Done():
				}
			})
		}
		if idle++; len(l.claims)+len(l.batches) > 0 {
			idle = 0
		}
		if unused = idle > idleRenewals; unused || l.ctx.Err() != nil {
			l.end(errStopped)
		} else {
			l.send(seq)
		}
	}
	return unused
}

// send sends the oldest batch, or an empty one.
func (l *lease) send(seq uint64) {
	if len(l.batches) == 0 {
		l.pending()
	}
	select {
	case <-l.wake:
	default:
	}
	b, sent := l.batches[0], time.Now()
	defer close(b.done)
	l.batches, b.Lease, b.Seq = l.batches[1:], l.id, seq
	b.Acquire = slices.DeleteFunc(b.Acquire, func(r advisory.Request) bool { return l.claims[r.ID] == nil }) // Its release may be in this batch.
	var outcome advisory.Outcome
	var err error
	l.unlocked(func(ctx context.Context) { outcome, err = l.client.store.update(ctx, b.Update) })
	switch {
	case err != nil:
		l.end(errOverdue)
		return
	case outcome.Ended || len(outcome.Statuses) != len(b.Acquire):
		l.end(errExpired)
		return
	}
	l.renewed = sent
	for i, status := range outcome.Statuses {
		switch c := l.claims[b.Acquire[i].ID]; {
		case c == nil || c.status != advisory.Waiting: // The poll may have seen its grant first.
		case status == advisory.Waiting:
			l.waiting[c] = true
			close(c.queued)
			select {
			case l.client.queued <- struct{}{}:
			default:
			}
		default:
			c.version = outcome.Version
			c.decide(status, nil)
		}
	}
	if len(l.waiting) > 0 && !l.polling {
		l.polling = true
		l.client.background.Go(l.poll)
	}
}

// poll follows the grants while claims wait.
func (l *lease) poll() {
	c := l.client
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(l.waiting) > 0 {
		request := advisory.Await{Lease: l.id, After: l.grants}
		c.mu.Unlock()
		grants, err := c.store.await(l.ctx, request)
		c.mu.Lock()
		if err != nil {
			break
		}
		l.grants = grants.Count
		for _, id := range grants.Claims {
			if granted := l.claims[id]; granted != nil && granted.status == advisory.Waiting {
				granted.version = grants.Version
				granted.decide(advisory.Granted, nil)
			}
		}
	}
	l.polling = false
}

// end fails the waiters, and ends the sessions of the holders.
func (l *lease) end(cause error) {
	if l.ended {
		return
	}
	if l.client.life.Err() != nil {
		cause = errStopped
	} else if len(l.claims) > 0 {
		l.client.log.Warn("advisory locks are lost, and the sessions that held them are ended", "locks", len(l.claims), "err", cause)
	}
	l.ended, l.client.lease = true, nil
	l.cancel()
	for _, c := range l.claims {
		if c.status == advisory.Granted {
			c.owner.lose(l, cause)
		} else {
			c.decide(advisory.Busy, errUnreachable(cause))
		}
	}
	for _, b := range l.batches {
		close(b.done)
	}
	l.batches = nil
}
