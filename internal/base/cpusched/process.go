package cpusched

import (
	"context"
	"sync"
	"sync/atomic"
)

// process is the scheduler of this process, or nil. Like Go's runtime, it serves all parts.
var process atomic.Pointer[Scheduler]

// Start starts the process's scheduler, and returns the function that stops it. failed is called
// if the scheduler breaks. Until Start, the process's tasks never wait.
func Start(failed func(error)) (stop func() error, err error) {
	runtime, err := newGoRuntime()
	if err != nil {
		return nil, err
	}
	s := New(runtime)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := s.Run(ctx); err != nil {
			failed(err)
		}
	})
	process.Store(s)
	return func() error {
		process.CompareAndSwap(s, nil)
		cancel()
		running.Wait()
		return runtime.close()
	}, nil
}

// NewTask returns a task of the process's scheduler.
func NewTask(p Priority) *Task { return process.Load().NewTask(p) }
