package sharedrun

import (
	"context"
	"errors"
	"sync"
	"time"
)

// youngRun is the age up to which the first query abandons its run for that of a group. Two runs would share the cores, so it
// loses less by that.
const youngRun = 250 * time.Millisecond

var errAbandoned = errors.New("the query has joined a group of identical ones")

// firstRun is the run of a query that found no identical one.
type firstRun struct {
	query  *Query
	began  time.Time
	ctx    context.Context
	cancel context.CancelCauseFunc
	joined *group // guarded by Groups.mu
}

func newFirstRun(ctx context.Context, q *Query) *firstRun {
	f := &firstRun{query: q, began: time.Now()}
	f.ctx, f.cancel = context.WithCancelCause(ctx)
	return f
}

// joins makes the query a member of a group that is starting, if its run is young. f may be nil.
func (f *firstRun) joins(g *group) bool {
	if f == nil || time.Since(f.began) > youngRun || f.query.Clock.After(g.runner.Clock) || !f.query.MayAbandon() {
		return false
	}
	f.joined, g.members = g, append(g.members, f.query)
	f.cancel(errAbandoned)
	return true
}

// runFirst returns the group that the query has joined, or else the outcome of its own run.
func (gs *Groups) runFirst(f *firstRun) (*group, error) {
	defer f.cancel(nil)
	// The first rows or the end settle whether the query stays with its run.
	settle := sync.OnceValue(func() error {
		gs.mu.Lock()
		defer gs.mu.Unlock()
		if f.joined != nil {
			return errAbandoned
		}
		gs.byKey[f.query.Key].first = nil
		gs.finish(f.query.Key)
		return nil
	})
	panicked := true
	defer func() {
		if panicked && settle() != nil {
			gs.leave(f.joined)
		}
	}()
	err := f.query.Stream(f.ctx, settle)
	panicked = false
	if settle() != nil {
		return f.joined, nil
	}
	return nil, err
}
