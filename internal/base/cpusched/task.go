package cpusched

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"skein/internal/base/fairshare"
)

const (
	// grace is the CPU time that a query may use before its first wait.
	grace = 2 * time.Millisecond
	// maxCharge bounds the charge for the time between two yield points, which may have been spent
	// blocked. Go preempts a goroutine that computes for longer.
	maxCharge = 10 * time.Millisecond
	// maxOwnCharge bounds what a user is charged for the time between two yield points of its own.
	maxOwnCharge = 100 * time.Millisecond
)

// Task is the work of one query in one process, or a background job. All its goroutines share
// it. A nil *Task never waits.
type Task struct {
	scheduler *Scheduler
	weight    time.Duration
	user      *user // nil for background work
	started   int64
	used      atomic.Int64 // CPU time, as estimated at the yield points
	account                // guarded by scheduler.mu
}

// NewTask returns a task that has used no CPU time. It needs no cleanup. A nil scheduler
// stands for that of the process. Without one, the task is nil.
func (s *Scheduler) NewTask(p Priority) *Task {
	if s = cmp.Or(s, process.Load()); s == nil {
		return nil
	}
	now := int64(s.runtime.Now())
	s.started.Store(now)
	t := &Task{scheduler: s, weight: time.Duration(p.User.EffectiveWeight()), started: now}
	if !p.Background {
		s.mu.Lock()
		defer s.mu.Unlock()
		t.user = s.queue.userNamed(p.User.Name)
	}
	return t
}

// Used returns the CPU time that the task has used so far, as estimated at its yield points. It is 0 for a nil task.
func (t *Task) Used() time.Duration {
	if t == nil {
		return 0
	}
	return time.Duration(t.used.Load())
}

type taskKey struct{}

// Attach returns a context under which Yield acts for t.
func (t *Task) Attach(ctx context.Context) context.Context {
	if t == nil {
		return ctx
	}
	return context.WithValue(ctx, taskKey{}, t)
}

// Yield is a yield point of the task of ctx, if there is one. It costs a reading of the clock
// unless the quantum is over. It returns early when ctx ends.
func Yield(ctx context.Context) {
	if t, ok := ctx.Value(taskKey{}).(*Task); ok && t.charge() {
		t.scheduler.wait(t, ctx.Done())
	}
}

// Yield is a yield point for work without a context. It returns early when stop is closed.
func (t *Task) Yield(stop <-chan struct{}) {
	if t != nil && t.charge() {
		t.scheduler.wait(t, stop)
	}
}

// charge adds the time since the processor's last yield point to the task, if that point was
// its own. It reports whether the goroutine must wait.
//
// While goroutines wait, no processor is idle. The task's user is then charged even if the last yield point was that of
// another task. It thus pays for the work between tasks, such as the planning of its short queries.
func (t *Task) charge() bool {
	s := t.scheduler
	now, p := int64(s.runtime.Now()), s.processor()
	last, previous := p.yielded.Swap(now), p.task.Load()
	elapsed := now - last
	if previous != t {
		p.task.Store(t)
		elapsed = 0
	}
	used := t.used.Add(min(max(elapsed, 0), int64(maxCharge)))
	contended := s.contendedPart(last, now)
	if contended > 0 {
		most := maxCharge
		if previous != nil && previous.user == t.user {
			most = maxOwnCharge
		}
		s.queue.chargeUser(t, min(contended, most))
	}
	if now < p.due.Load() {
		return false
	}
	return t.isBackground() || used >= int64(grace) || contended > 0 && s.queue.excess(t) > t.margin(maxOverdraft)
}

func (t *Task) isBackground() bool { return t.user == nil }

// weighted converts CPU time to the time that a task of the default weight would be charged.
func (t *Task) weighted(d time.Duration) time.Duration { return d * fairshare.DefaultWeight / t.weight }

// margin returns a distance between passes in which neither the task nor one of the default weight runs longer than d.
func (t *Task) margin(d time.Duration) time.Duration { return min(d, t.weighted(d)) }
