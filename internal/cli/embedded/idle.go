package embedded

import (
	"context"
	"runtime/debug"
	"syscall"
	"time"
)

const (
	// A process is idle if it has had no call for quietFor, and has used at most quietCPU in that time.
	quietFor, quietCPU = 400 * time.Millisecond, 40 * time.Millisecond
	// After memory is released, the next statement pays with page faults. The pause between releases therefore doubles,
	// up to maxReleasePause.
	maxReleasePause = time.Minute
)

// Idler gives memory back to the system when the process has become idle. It is safe for concurrent use.
type Idler struct{ called chan struct{} }

// NewIdler returns an Idler, which does nothing before Run.
func NewIdler() *Idler { return &Idler{called: make(chan struct{}, 1)} }

// Called notes a client's call.
func (i *Idler) Called() {
	select {
	case i.called <- struct{}{}:
	default:
	}
}

// Run works until ctx ends.
func (i *Idler) Run(ctx context.Context) {
	for pause := quietFor; i.awaitIdle(ctx); pause = min(2*pause, maxReleasePause) {
		debug.FreeOSMemory()
		if !sleep(ctx, pause) {
			return
		}
		select {
		case <-i.called:
		case <-ctx.Done():
			return
		}
	}
}

func (i *Idler) awaitIdle(ctx context.Context) bool {
	for before := cpuTime(); sleep(ctx, quietFor); before = cpuTime() {
		select {
		case <-i.called:
		default:
			if cpuTime()-before <= quietCPU {
				return true
			}
		}
	}
	return false
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // It fails only for wrong arguments.
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// sleep waits for d, and reports false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
