package simulation

import (
	"container/heap"
	"fmt"
	"io"
	"math/rand/v2"
	"time"
)

// scheduler runs events one at a time, each at an instant of its own. The fake clock advances
// only when all goroutines are blocked, so an event has had its full effect before the next.
type scheduler struct {
	*rand.Rand // the source of every choice that the simulation makes

	start  time.Time
	queue  eventQueue
	posted int // events so far
	wake   chan struct{}
	trace  io.Writer // nil for none
}

type event struct {
	at    time.Duration
	order int
	run   func()
}

func newScheduler(seed uint64, trace io.Writer) *scheduler {
	return &scheduler{Rand: rand.New(rand.NewPCG(seed, 0)), start: time.Now(), wake: make(chan struct{}, 1), trace: trace}
}

func (s *scheduler) now() time.Duration { return time.Since(s.start) }

// at schedules run, which must not wait for another event.
func (s *scheduler) at(at time.Duration, run func()) {
	s.posted++
	heap.Push(&s.queue, event{at, s.posted, run})
	if s.queue[0].order == s.posted {
		signal(s.wake)
	}
}

func (s *scheduler) after(delay time.Duration, run func()) { s.at(s.now()+delay, run) }

// run executes events until stop is closed.
func (s *scheduler) run(stop <-chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-stop:
			return
		case <-s.wake:
		case <-timer.C:
			if len(s.queue) > 0 && s.queue[0].at <= s.now() {
				heap.Pop(&s.queue).(event).run()
			}
		}
		if len(s.queue) > 0 {
			timer.Reset(max(s.queue[0].at-s.now(), time.Nanosecond))
		}
	}
}

func (s *scheduler) chance(p float64) bool { return s.Float64() < p }

func (s *scheduler) between(least, most time.Duration) time.Duration {
	return least + time.Duration(s.Int64N(int64(most-least)+1))
}

func pick[T any](s *scheduler, choices ...T) T { return choices[s.IntN(len(choices))] }

// tracef adds a line to the trace. Tracing must not change the run.
func (s *scheduler) tracef(format string, args ...any) {
	if s.trace != nil {
		fmt.Fprintf(s.trace, "%12.6f %s\n", s.now().Seconds(), fmt.Sprintf(format, args...))
	}
}

// taskGroup is a sync.WaitGroup that may grow while one goroutine waits for it.
type taskGroup struct {
	running int
	idle    chan struct{} // nil while nobody waits
}

func (c *taskGroup) Go(f func()) {
	c.running++
	go func() {
		f()
		c.running--
		if c.running == 0 {
			signal(c.idle)
		}
	}()
}

func (c *taskGroup) Wait() {
	for c.idle = make(chan struct{}, 1); c.running > 0; {
		<-c.idle
	}
}

// signal wakes the reader of a channel with capacity 1.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// eventQueue implements heap.Interface.
type eventQueue []event

func (q eventQueue) Len() int      { return len(q) }
func (q eventQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *eventQueue) Push(e any)   { *q = append(*q, e.(event)) }

func (q eventQueue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].order < q[j].order
}

func (q *eventQueue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
