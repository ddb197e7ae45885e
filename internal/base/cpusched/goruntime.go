package cpusched

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/metrics"
	"sync"
	"syscall"
	"time"
	_ "unsafe" // for go:linkname
)

// goRuntime is the Runtime of a real process.
type goRuntime struct {
	began          time.Time
	reader, writer *os.File
	poller         syscall.RawConn // of reader

	mu      sync.Mutex
	samples []metrics.Sample
}

// newGoRuntime returns a runtime that the caller must close.
func newGoRuntime() (*goRuntime, error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("opening the CPU scheduler's pipe: %w", err)
	}
	r := &goRuntime{began: time.Now(), reader: reader, writer: writer, samples: []metrics.Sample{
		{Name: "/sched/gomaxprocs:threads"}, {Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/goroutines/runnable:goroutines"},
	}}
	r.poller, err = reader.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, r.close())
	}
	return r, nil
}

func (r *goRuntime) close() error { return errors.Join(r.reader.Close(), r.writer.Close()) }

// Now implements Runtime.
func (r *goRuntime) Now() time.Duration { return time.Since(r.began) }

// Load implements Runtime.
func (r *goRuntime) Load() Load {
	r.mu.Lock()
	defer r.mu.Unlock()
	metrics.Read(r.samples)
	count := func(i int) int { return int(r.samples[i].Value.Uint64()) }
	return Load{Processors: count(0), Running: count(1), Runnable: count(2)}
}

// AwaitIdle implements Runtime. It writes to a pipe and waits until the network poller reports
// that. A processor polls only when its own run queue and the global one are empty. If none
// does, the runtime's monitor polls after 10 ms.
func (r *goRuntime) AwaitIdle() (err error) {
	var token [1]byte
	written := false
	waited := r.poller.Read(func(uintptr) (done bool) {
		if written {
			return true
		}
		written = true
		_, err = r.writer.Write(token[:])
		return err != nil
	})
	if err = cmp.Or(err, waited); err == nil {
		_, err = r.reader.Read(token[:])
	}
	if err != nil {
		return fmt.Errorf("using the CPU scheduler's pipe: %w", err)
	}
	runtime.Gosched() // The goroutines that the same poll has woken run first.
	return nil
}

// processorID returns the number of the processor that runs the caller.
func processorID() int {
	id := procPin()
	procUnpin()
	return id
}

// The runtime keeps these two for outside packages: see go.dev/issue/67401.

//go:linkname procPin runtime.procPin
func procPin() int

//go:linkname procUnpin runtime.procUnpin
func procUnpin()
