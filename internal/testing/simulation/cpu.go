package simulation

import (
	"context"
	"time"

	"skein/internal/base/cpusched"
	"skein/internal/base/usage"
)

// busyProcessor models one processor for a worker's CPU scheduler. Computing takes no time on
// the fake clock, so this clock advances with each yield point instead.
type busyProcessor struct{ now time.Duration }

func (b *busyProcessor) Now() time.Duration {
	b.now += 300 * time.Microsecond
	return b.now
}

func (*busyProcessor) Load() cpusched.Load { return cpusched.Load{Processors: 1, Running: 1} }

func (*busyProcessor) YieldThread() {}

// AwaitIdle returns when all other goroutines are blocked, because only then the fake clock advances.
func (*busyProcessor) AwaitIdle() error {
	time.Sleep(time.Microsecond)
	return nil
}

// The CPU time of a real thread would change the size of the workers' reports from run to run.
func init() { usage.IgnoreCPU() }

// startScheduler runs a CPU scheduler until the worker crashes.
func (s *simulation) startScheduler(w *workerNode) *cpusched.Scheduler {
	ctx, cancel := context.WithCancel(context.Background())
	cpu := cpusched.New(&busyProcessor{})
	w.stopScheduler = cancel
	s.tasks.Go(func() { check(cpu.Run(ctx)) })
	return cpu
}
