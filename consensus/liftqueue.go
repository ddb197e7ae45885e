package consensus

import (
	"context"
	"errors"
	"slices"
	"sync"

	"skein/internal/metastore"
)

// liftingsPerCommand bounds the size of a LiftBounds.
const liftingsPerCommand = 256

// liftQueue combines the liftings of a host. Each command makes a metadata version, which empties all plan caches, and one
// UPDATE may meet the bounds of thousands of tablets. So only one command is in flight, and the next has all that have waited.
type liftQueue struct {
	turn    chan struct{} // holds a token while a command is in flight
	mu      sync.Mutex
	waiting []*metastore.Lifting // one for each call of submit
}

// liftTarget is the part of Meta that a liftQueue uses.
type liftTarget interface {
	Local() *metastore.MetaSnapshot
	command(context.Context, metastore.Request) (metastore.TableReply, error)
}

func newLiftQueue() *liftQueue { return &liftQueue{turn: make(chan struct{}, 1)} }

// submit returns once the local metadata shows a lifting. It never waits for a lost quorum, because it would hold up the others.
func (q *liftQueue) submit(ctx context.Context, meta liftTarget, own metastore.Lifting) error {
	q.enter(&own)
	defer q.leave(&own)
	select {
	case q.turn <- struct{}{}:
		defer func() { <-q.turn }()
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return ErrUnavailable
		}
		return context.Cause(ctx)
	}
	snapshot := meta.Local()
	if !own.IsDue(metastore.BoundsOf(snapshot, own.Tablet)) {
		return nil
	}
	_, err := meta.command(FailFast(ctx), q.commandWith(own, snapshot))
	return err
}

func (q *liftQueue) enter(l *metastore.Lifting) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, l)
}

func (q *liftQueue) leave(l *metastore.Lifting) {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := slices.Index(q.waiting, l)
	q.waiting = slices.Delete(q.waiting, at, at+1)
}

// commandWith returns a command with one lifting, and the oldest others that are still due.
func (q *liftQueue) commandWith(own metastore.Lifting, snapshot *metastore.MetaSnapshot) metastore.LiftBounds {
	q.mu.Lock()
	defer q.mu.Unlock()
	list := []metastore.Lifting{own}
	for _, l := range q.waiting {
		if len(list) < liftingsPerCommand && l.IsDue(metastore.BoundsOf(snapshot, l.Tablet)) && !slices.Contains(list, *l) {
			list = append(list, *l)
		}
	}
	return metastore.LiftBounds{Tablets: list}
}
