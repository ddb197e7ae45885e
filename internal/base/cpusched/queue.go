package cpusched

import (
	"cmp"
	"container/heap"
	"slices"
	"sync/atomic"
	"time"

	"skein/internal/base/fairshare"
)

// levels are the classes of tasks, the most favoured first. The last is for background tasks.
var levels = [...]struct {
	// below is the CPU time at which a query sinks to the next level.
	below time.Duration
	// slice is how long a goroutine keeps its place. Longer slices keep the caches warm.
	slice time.Duration
	// This level is owed 1/share of the time that the levels above use.
	share time.Duration
}{
	{below: 20 * time.Millisecond, slice: 2 * time.Millisecond},
	{below: 200 * time.Millisecond, slice: 5 * time.Millisecond, share: 4},
	{slice: 10 * time.Millisecond, share: 4},
	{slice: 10 * time.Millisecond, share: 8},
}

const (
	backgroundLevel = len(levels) - 1
	longLevel       = backgroundLevel - 1
	// maxDebt bounds what a level is owed, and how far it is ahead. A burst in the levels above
	// can use up that lead without being interrupted.
	maxDebt = maxCharge
)

// account is the scheduling state of a task.
type account struct {
	level   int
	settled time.Duration // the part of the task's CPU time that the queue has seen
	pass    time.Duration // CPU time on the clock of the level, which is weighted in the background
}

// place is a goroutine's position in the queue. It lasts for a slice.
type place struct {
	task  *Task
	level int
	pass  time.Duration
	order uint64        // of arrival, which breaks ties
	left  time.Duration // of the slice
}

// waiter is a goroutine in the queue.
type waiter struct {
	place
	index   int                // in its level's heap, or -1 after it has left
	resumed chan time.Duration // receives its quantum
}

// queue is the scheduling policy. It has no lock and reads no clock.
type queue struct {
	users        map[string]*user
	waitingUsers []*user      // those with a waiting goroutine, in the order of arrival
	clock        atomic.Int64 // the highest pass of a user that was resumed
	background   level
	arrivals     uint64
	size         int
}

// level has the waiting goroutines of one class. They are resumed by stride scheduling.
type level struct {
	waiters waiters
	clock   time.Duration // the highest pass that was resumed
	owed    time.Duration
}

// level returns a level as a task sees it. Each user has its own, except for the background.
func (q *queue) level(t *Task, at int) *level {
	if at == backgroundLevel {
		return &q.background
	}
	return &t.user.levels[at]
}

// settle books the CPU time that a task has used since the last call in the levels. It returns the part of a
// slice that this uses up.
func (q *queue) settle(t *Task) time.Duration {
	used := time.Duration(t.used.Load())
	spent := used - t.settled
	at, stride := backgroundLevel, t.weighted(spent)
	if !t.isBackground() {
		for at, stride = t.level, spent; at < longLevel && used >= levels[at].below; {
			at++
		}
	}
	own := q.level(t, at)
	if at != t.level {
		t.level, t.pass = at, own.clock
	}
	// A blocked task accumulates at most one slice of credit. No task is charged for uncontended time.
	t.settled, t.pass = used, max(t.pass, own.clock-levels[at].slice)
	if len(own.waiters) > 0 {
		t.pass += stride
	}
	if t.isBackground() && t.weight < fairshare.DefaultWeight { // Otherwise a task with a low weight would get the level's whole share.
		own.owed = max(own.owed-stride, -t.weighted(maxDebt))
	} else {
		own.owed = max(own.owed-spent, -maxDebt)
	}
	for i := at + 1; i < len(levels); i++ {
		if below := q.level(t, i); len(below.waiters) > 0 {
			below.owed = min(below.owed+spent/levels[i].share, maxDebt)
		}
	}
	return max(spent, stride)
}

// push enqueues a goroutine of t. It keeps the place that it last had if the slice is not over.
func (q *queue) push(t *Task, last place) *waiter {
	last.left -= q.settle(t)
	if last.task != t || last.level != t.level || last.left <= 0 {
		q.arrivals++
		last = place{task: t, level: t.level, pass: t.pass, order: q.arrivals, left: levels[t.level].slice}
	}
	w := &waiter{place: last, resumed: make(chan time.Duration, 1)}
	heap.Push(&q.level(t, w.level).waiters, w)
	q.size++
	if u := t.user; u != nil {
		q.chargeUser(t, 0) // This bounds its credit.
		u.waiting++
		if u.waiting == 1 {
			q.waitingUsers = append(q.waitingUsers, u)
		}
	}
	return w
}

// pop removes the next goroutine to run, or returns nil. Background work runs if it is owed time, or if no query waits.
func (q *queue) pop() *waiter {
	w := q.nextQuery()
	switch {
	case len(q.background.waiters) > 0 && (w == nil || q.background.owed > 0):
		w = q.background.waiters[0]
	case w == nil:
		return nil
	default:
		q.clock.Store(max(q.clock.Load(), w.task.user.pass.Load()))
	}
	own := q.level(w.task, w.level)
	own.clock = max(own.clock, w.pass)
	q.remove(w)
	return w
}

// remove takes a waiter out, unless it has left.
func (q *queue) remove(w *waiter) {
	if w.index < 0 {
		return
	}
	heap.Remove(&q.level(w.task, w.level).waiters, w.index)
	q.size--
	if u := w.task.user; u != nil {
		u.waiting--
		if u.waiting == 0 {
			q.waitingUsers = slices.DeleteFunc(q.waitingUsers, func(other *user) bool { return other == u })
		}
	}
}

// waiters is a heap by pass and order.
type waiters []*waiter

func (h waiters) Len() int { return len(h) }

func (h waiters) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].pass, h[j].pass), cmp.Compare(h[i].order, h[j].order)) < 0
}

func (h waiters) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *waiters) Push(x any) {
	w := x.(*waiter)
	w.index, *h = len(*h), append(*h, w)
}

func (h *waiters) Pop() any {
	last := len(*h) - 1
	w := (*h)[last]
	w.index, (*h)[last], *h = -1, nil, (*h)[:last]
	return w
}
