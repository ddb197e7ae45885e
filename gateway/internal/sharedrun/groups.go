package sharedrun

import (
	"context"
	"crypto/sha256"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"skein/columnar"
	"skein/internal/base/invariants"
	"skein/internal/base/lru"
)

// longestWait bounds how long a group waits for further members.
const longestWait = 100 * time.Millisecond

// mostGroups bounds the groups that one query joins. Newer queries might otherwise become its runners, and be cancelled, forever.
const mostGroups = 3

// Key is equal for queries that have the same result, if they run at the same time.
type Key [sha256.Size]byte

// Query is one execution of a query.
type Query struct {
	Key Key
	// Clock is when the query fixed its value of now(). The latest of a group runs, so no member sees a time before its own.
	Clock time.Time
	// WaitUntil, unless zero, is when the query stops waiting for the run of its group.
	WaitUntil time.Time
	// IsShort reports whether the query costs less than a wait. It is asked only if an identical one is running.
	IsShort func() bool
	// MayAbandon reports whether the query may give up a run that it has begun.
	MayAbandon func() bool
	// Stream executes the query for its own client. It calls beforeRows before it sends any, and ends if that fails.
	Stream func(ctx context.Context, beforeRows func() error) error
	// Collect executes the query, and passes its rows to keep. Either may follow a Stream that has sent no rows.
	Collect func(keep func(*columnar.Batch) error) error
	// Send passes rows to the query's client.
	Send func(*columnar.Batch) error
}

// Groups tracks the running queries by their keys. It is safe for concurrent use.
type Groups struct {
	mu    sync.Mutex
	byKey map[Key]*runs

	heldBytes atomic.Int64              // of all results
	tooLarge  *lru.Cache[Key, struct{}] // keys whose members would wait for a result in vain
}

// New returns empty Groups.
func New() *Groups {
	const rememberedKeys = 1024
	return &Groups{byKey: map[Key]*runs{}, tooLarge: lru.New[Key, struct{}](rememberedKeys, math.MaxInt64)}
}

// runs exists while at least one query of a key is running.
type runs struct {
	count int
	next  *group    // nil unless queries wait
	first *firstRun // nil once it has rows, has ended or has joined a group
}

// Do sends the result of a query to its client, and reports whether another query has computed it. If the query that runs for
// a group fails, or its result is too large, the other members run alone. If it is cancelled, they start over.
func (gs *Groups) Do(ctx context.Context, q *Query) (shared bool, _ error) {
	return gs.do(ctx, q, mostGroups)
}

func (gs *Groups) do(ctx context.Context, q *Query, groupsLeft int) (shared bool, _ error) {
	if _, large := gs.tooLarge.Get(q.Key); large || gs.isRunning(q.Key) && q.IsShort() {
		return false, q.Stream(ctx, proceed)
	}
	g, first := gs.join(ctx, q)
	if first != nil {
		var err error
		g, err = gs.runFirst(first)
		if g == nil {
			return false, err
		}
	} else if !gs.awaitStart(ctx, g, q) {
		return false, context.Cause(ctx)
	}
	leave := sync.OnceFunc(func() { gs.leave(g) })
	defer leave()
	if g.runner == q {
		return false, gs.run(ctx, g)
	}
	if g.awaitResult(ctx, q.WaitUntil) {
		return true, g.result.send(q)
	}
	leave()
	if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	if g.cancelled.Load() && groupsLeft > 1 {
		return gs.do(ctx, q, groupsLeft-1)
	}
	return false, q.Stream(ctx, proceed)
}

func (gs *Groups) isRunning(key Key) bool {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	return gs.byKey[key] != nil
}

// proceed lets the rows of a query that runs alone pass.
func proceed() error { return nil }

// join returns the group of a query, or else its run, which is to begin at once.
func (gs *Groups) join(ctx context.Context, q *Query) (*group, *firstRun) {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	r := gs.byKey[q.Key]
	if r == nil {
		first := newFirstRun(ctx, q)
		gs.byKey[q.Key] = &runs{count: 1, first: first}
		return nil, first
	}
	if r.next == nil {
		r.next = &group{started: make(chan struct{}), ended: make(chan struct{})}
	}
	r.next.members = append(r.next.members, q)
	return r.next, nil
}

// awaitStart returns false if the query was cancelled, and has left its group.
func (gs *Groups) awaitStart(ctx context.Context, g *group, q *Query) bool {
	timer := time.NewTimer(longestWait)
	defer timer.Stop()
	select {
	case <-g.started:
	case <-timer.C:
	case <-ctx.Done():
	}
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if g.runner != nil {
		return true
	}
	r := gs.byKey[q.Key]
	if invariants.Enabled && r.next != g {
		invariants.Violated("a group of identical queries has not started, and is not the next one")
	}
	if ctx.Err() == nil {
		r.startNext()
		return true
	}
	g.members = slices.DeleteFunc(g.members, func(member *Query) bool { return member == q })
	if len(g.members) == 0 {
		r.next = nil
	}
	return false
}

func (r *runs) startNext() {
	g := r.next
	r.count, r.next = r.count+1, nil
	g.runner = slices.MaxFunc(g.members, func(a, b *Query) int { return a.Clock.Compare(b.Clock) })
	if r.first.joins(g) {
		r.count, r.first = r.count-1, nil
	}
	g.readers.Store(int64(len(g.members)))
	close(g.started)
}

// finish notes that a run has computed its rows, or has failed. The caller holds mu.
func (gs *Groups) finish(key Key) {
	r := gs.byKey[key]
	r.count--
	switch {
	case r.count > 0:
	case r.next != nil:
		r.startNext()
	default:
		delete(gs.byKey, key)
	}
}
