package sharedrun

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"skein/columnar"
	"skein/sqlstate"
)

// group is the queries that share one run.
type group struct {
	members []*Query
	runner  *Query // nil until the group starts

	started, ended chan struct{}
	result         result       // may be read once ended is closed
	cancelled      atomic.Bool  // The runner was, which says nothing about the query.
	readers        atomic.Int64 // the members that still need it
}

// awaitResult reports whether the group's result is complete.
func (g *group) awaitResult(ctx context.Context, until time.Time) bool {
	var tired <-chan time.Time
	if !until.IsZero() {
		tired = time.After(time.Until(until))
	}
	select {
	case <-g.ended:
		return g.result.complete
	case <-tired:
	case <-ctx.Done():
	}
	return false
}

// run computes the result of a group. Nothing is sent before the other members are released, so a slow client delays nobody.
func (gs *Groups) run(ctx context.Context, g *group) (err error) {
	q := g.runner
	release := sync.OnceFunc(func() {
		g.cancelled.Store(ctx.Err() != nil || sqlstate.CodeOf(err) == sqlstate.QueryCanceled) // The workers report the cancel of another gateway.
		close(g.ended)
		gs.mu.Lock()
		defer gs.mu.Unlock()
		gs.finish(q.Key)
	})
	defer release()
	if len(g.members) == 1 {
		return q.Stream(ctx, func() error {
			release()
			return nil
		})
	}
	overflowed := false
	err = q.Collect(func(b *columnar.Batch) error {
		if overflowed {
			return q.Send(b)
		}
		overflowed = !g.result.add(b, &gs.heldBytes)
		if !overflowed {
			return nil
		}
		if g.result.bytes > largestResult {
			gs.tooLarge.Put(q.Key, struct{}{}, 0)
		}
		release()
		defer g.result.drop(&gs.heldBytes)
		return g.result.send(q)
	})
	if err != nil || overflowed {
		return err
	}
	g.result.complete = true
	release()
	return g.result.send(q)
}

// leave notes that a member no longer needs the result.
func (gs *Groups) leave(g *group) {
	if g.readers.Add(-1) == 0 {
		g.result.drop(&gs.heldBytes)
	}
}
