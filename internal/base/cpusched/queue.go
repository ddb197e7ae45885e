package cpusched

import (
	"cmp"
	"container/heap"
	"time"
)

// levels are the classes of tasks, the most favoured first. The last is for background tasks.
var levels = [...]struct {
	// below is the weighted CPU time at which a query sinks to the next level.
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
	pass    time.Duration // weighted CPU time, on the clock of the level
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

// queue is the scheduling policy: a multilevel feedback queue with stride scheduling in each
// level. It has no lock and reads no clock.
type queue struct {
	levels   [len(levels)]level
	arrivals uint64
	size     int
}

type level struct {
	waiters waiters
	clock   time.Duration // the highest pass that was resumed
	owed    time.Duration
}

// settle books the CPU time that a task has used since the last call, and returns it.
func (q *queue) settle(t *Task) time.Duration {
	used := time.Duration(t.used.Load())
	spent := used - t.settled
	at := backgroundLevel
	if !t.background {
		for at = t.level; at < longLevel && t.weighted(used) >= levels[at].below; {
			at++
		}
	}
	if at != t.level {
		t.level, t.pass = at, q.levels[at].clock
	}
	own := &q.levels[at]
	// A blocked task accumulates at most one slice of credit. No task is charged for uncontended time.
	t.settled, t.pass = used, max(t.pass, own.clock-levels[at].slice)
	if len(own.waiters) > 0 {
		t.pass += t.weighted(spent)
	}
	if t.background && t.weight < DefaultWeight { // Otherwise a task with a low weight would get the level's whole share.
		own.owed = max(own.owed-t.weighted(spent), -t.weighted(maxDebt))
	} else {
		own.owed = max(own.owed-spent, -maxDebt)
	}
	for i := at + 1; i < len(levels); i++ {
		if below := &q.levels[i]; len(below.waiters) > 0 {
			below.owed = min(below.owed+spent/levels[i].share, maxDebt)
		}
	}
	return spent
}

// push enqueues a goroutine of t. It keeps the place that it last had if the slice is not over.
func (q *queue) push(t *Task, last place) *waiter {
	spent := q.settle(t)
	last.left -= max(spent, t.weighted(spent))
	if last.task != t || last.level != t.level || last.left <= 0 {
		q.arrivals++
		last = place{task: t, level: t.level, pass: t.pass, order: q.arrivals, left: levels[t.level].slice}
	}
	w := &waiter{place: last, resumed: make(chan time.Duration, 1)}
	heap.Push(&q.levels[w.level].waiters, w)
	q.size++
	return w
}

// pop removes the next goroutine to run, or returns nil. It takes the lowest level that is owed
// time, or else the highest.
func (q *queue) pop() *waiter {
	var best *level
	for i := range q.levels {
		if l := &q.levels[i]; len(l.waiters) > 0 && (best == nil || l.owed > 0) {
			best = l
		}
	}
	if best == nil {
		return nil
	}
	w := best.waiters[0]
	best.clock = max(best.clock, w.pass)
	q.remove(w)
	return w
}

// remove takes a waiter out, unless it has left.
func (q *queue) remove(w *waiter) {
	if w.index >= 0 {
		heap.Remove(&q.levels[w.level].waiters, w.index)
		q.size--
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
