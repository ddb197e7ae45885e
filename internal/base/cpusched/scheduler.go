package cpusched

import (
	"context"
	"math"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A quantum grows with the number of processors, so that the dispatcher's work does not.
	// Some processor still polls the network several times in a millisecond.
	minQuantum          = time.Millisecond
	quantumPerProcessor = 125 * time.Microsecond
	maxQuantum          = maxCharge
	// Work that never yields keeps all processors busy if the dispatcher is delayed by lateDelay,
	// lateRounds times in a row.
	lateDelay  = 8 * time.Millisecond
	lateRounds = 3
	// recentWindow is how long after a query's start other short queries are expected.
	recentWindow = 250 * time.Millisecond
	// uncontended is the value of Scheduler.contended while the queue is empty.
	uncontended = math.MaxInt64
)

// Runtime is what a Scheduler needs from Go's runtime. The simulation has its own.
type Runtime interface {
	// Now reads a monotonic clock.
	Now() time.Duration
	// Load returns the current counts.
	Load() Load
	// AwaitIdle returns when a processor has nothing else to run, or after a bounded time. One
	// goroutine calls it at a time.
	AwaitIdle() error
	// YieldThread offers the caller's core to the other threads of the machine.
	YieldThread()
}

// Load counts the processors, and the goroutines that run on them or wait for them.
type Load struct{ Processors, Running, Runnable int }

func (l Load) quantum() time.Duration {
	return min(max(minQuantum, time.Duration(l.Processors)*quantumPerProcessor), maxQuantum)
}

// Scheduler orders the tasks of one process. It is safe for concurrent use.
type Scheduler struct {
	runtime    Runtime
	processors []processor
	arrived    chan struct{} // tells the dispatcher that the queue is no longer empty
	started    atomic.Int64  // when the newest task was made
	contended  atomic.Int64  // since when the queue has not been empty; changes under mu
	late       int           // the dispatcher's late rounds in a row

	mu     sync.Mutex
	queue  queue
	closed bool
}

// processor is the state of one of Go's processors. It takes the place of a goroutine's state,
// which Go does not offer. A goroutine that changes processors only blurs the accounts.
type processor struct {
	task    atomic.Pointer[Task] // that passed the last yield point, or nil if it has waited there
	yielded atomic.Int64         // when it did
	due     atomic.Int64         // the end of the quantum
	place   place                // of the goroutine that was last resumed; guarded by Scheduler.mu
	_       [64]byte             // padding against false sharing
}

// New returns a scheduler. The caller must call Run.
func New(r Runtime) *Scheduler {
	processors := max(runtime.NumCPU(), runtime.GOMAXPROCS(0))
	s := &Scheduler{runtime: r, processors: make([]processor, processors), arrived: make(chan struct{}, 1)}
	s.queue.users = map[string]*user{}
	s.contended.Store(uncontended)
	return s
}

func (s *Scheduler) processor() *processor { return &s.processors[processorID()%len(s.processors)] }

// contendedPart returns the part of a period that ends now in which goroutines have been waiting.
func (s *Scheduler) contendedPart(from, now int64) time.Duration {
	return time.Duration(now - min(max(from, s.contended.Load()), now))
}

// noteIfEmpty is called after goroutines have left the queue. The caller holds mu.
func (s *Scheduler) noteIfEmpty() {
	if s.queue.size == 0 {
		s.contended.Store(uncontended)
	}
}

// Run is the dispatcher. It returns when ctx ends or the runtime fails. No task waits afterwards.
func (s *Scheduler) Run(ctx context.Context) error {
	defer s.close()
	for {
		select {
		case <-s.arrived:
		case <-ctx.Done():
			return nil
		}
		for more := true; more && ctx.Err() == nil; {
			began := s.runtime.Now()
			if err := s.runtime.AwaitIdle(); err != nil {
				return err
			}
			more = s.dispatch(s.runtime.Now() - began)
		}
	}
}

// dispatch resumes goroutines, and reports whether others still wait. delay is how long the
// dispatcher has waited for a processor.
func (s *Scheduler) dispatch(delay time.Duration) bool {
	load := s.runtime.Load()
	// The dispatcher is about to leave its own processor.
	n, quantum := max(1, load.Processors-load.Running-load.Runnable+1), load.quantum()
	s.late++
	if delay < lateDelay || load.Runnable == 0 {
		s.late = 0
	}
	if s.late >= lateRounds { // Work that never yields must not starve the tasks.
		n, quantum = load.Processors, min(max(quantum, delay/2), maxQuantum)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for range min(n, s.queue.size) {
		s.queue.pop().resumed <- quantum
	}
	s.noteIfEmpty()
	return s.queue.size > 0
}

func (s *Scheduler) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for s.queue.size > 0 {
		s.queue.pop().resumed <- maxQuantum
	}
	s.noteIfEmpty()
}

// wait ends a goroutine's quantum, and returns when its next one begins or stop is closed.
func (s *Scheduler) wait(t *Task, stop <-chan struct{}) {
	if s.shouldYieldThread(t) {
		s.runtime.YieldThread()
	}
	load := s.runtime.Load()
	quantum := load.quantum()
	s.mu.Lock()
	// An idle processor polls the network, and takes whatever becomes runnable.
	if s.closed || s.queue.size == 0 && load.Running+load.Runnable < load.Processors {
		s.queue.settle(t)
		s.begin(place{task: t}, quantum)
		s.mu.Unlock()
		return
	}
	p := s.processor()
	p.task.Store(nil)
	w := s.queue.push(t, p.place)
	first := s.queue.size == 1
	if first {
		s.contended.Store(p.yielded.Load())
	}
	s.mu.Unlock()
	if first {
		select {
		case s.arrived <- struct{}{}:
		default:
		}
	}
	select {
	case quantum = <-w.resumed:
	case <-stop:
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue.remove(w)
	s.noteIfEmpty()
	s.chargePrevious()
	s.begin(w.place, quantum)
}

// shouldYieldThread reports whether a task gives way to other processes. Where nodes share cores, a short query may be
// waiting in one of them. The task of a user who is owed time is likely to be that query.
func (s *Scheduler) shouldYieldThread(t *Task) bool {
	started := s.started.Load()
	isLong := started > t.started && t.Used() >= levels[0].below
	isOwed := !t.isBackground() && s.contended.Load() != uncontended && s.queue.excess(t) < -t.margin(maxOverdraft)
	return isLong && !isOwed && s.runtime.Now()-time.Duration(started) < recentWindow
}

// chargePrevious charges a user whose goroutine has left the caller's processor without a wait, for the time since its
// last yield point.
func (s *Scheduler) chargePrevious() {
	p := s.processor()
	if previous := p.task.Load(); previous != nil {
		s.queue.chargeUser(previous, min(s.contendedPart(p.yielded.Load(), int64(s.runtime.Now())), maxCharge))
	}
}

// begin starts a quantum on the caller's processor. The caller holds mu.
func (s *Scheduler) begin(at place, quantum time.Duration) {
	now, p := s.runtime.Now(), s.processor()
	p.place = at
	p.task.Store(at.task)
	p.yielded.Store(int64(now))
	p.due.Store(int64(now + quantum))
}
