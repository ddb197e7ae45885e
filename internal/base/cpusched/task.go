package cpusched

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"
)

const (
	// grace is the CPU time that a query may use before its first wait.
	grace = 2 * time.Millisecond
	// maxCharge bounds the charge for the time between two yield points, which may have been spent
	// blocked. Go preempts a goroutine that computes for longer.
	maxCharge = 10 * time.Millisecond
)

// Task is the work of one query in one process, or a background job. All its goroutines share
// it. A nil *Task never waits.
type Task struct {
	scheduler  *Scheduler
	weight     time.Duration
	background bool
	started    int64
	used       atomic.Int64 // CPU time, as estimated at the yield points
	account                 // guarded by scheduler.mu
}

// NewTask returns a task that has used no CPU time. It needs no cleanup. A nil scheduler
// stands for that of the process. Without one, the task is nil.
func (s *Scheduler) NewTask(p Priority) *Task {
	if s = cmp.Or(s, process.Load()); s == nil {
		return nil
	}
	weight := min(max(cmp.Or(p.Weight, DefaultWeight), MinWeight), MaxWeight)
	now := int64(s.runtime.Now())
	s.started.Store(now)
	return &Task{scheduler: s, weight: time.Duration(weight), background: p.Background, started: now}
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
func (t *Task) charge() bool {
	now, p := int64(t.scheduler.runtime.Now()), t.scheduler.processor()
	elapsed := now - p.yielded.Swap(now)
	if p.task.Load() != t {
		p.task.Store(t)
		elapsed = 0
	}
	used := t.used.Add(min(max(elapsed, 0), int64(maxCharge)))
	return now >= p.due.Load() && (t.background || used >= int64(grace))
}

// weighted converts CPU time to the time that a task of the default weight would be charged.
func (t *Task) weighted(d time.Duration) time.Duration { return d * DefaultWeight / t.weight }
