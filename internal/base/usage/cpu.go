package usage

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	_ "unsafe" // for go:linkname

	"skein/internal/base/cpusched"
)

// Go does not tell how much CPU time a goroutine has used, and the time on the clock includes every wait. So a statement
// calls Tick between batches, and each of Go's processors remembers whose tick it saw last. If two ticks in a row belong to
// one Meter, that Meter is charged what the processor's thread has computed between them.
//
// Reading a thread's CPU clock takes system calls. Ticks that follow each other closely are therefore charged by the
// ordinary clock, and the next reading corrects those charges.
//
// The result is an estimate. It lacks the work between the last tick and a wait, and between that wait and the next tick.
// It includes work without ticks, such as Raft's, that the thread has done between two ticks of the Meter.

const (
	// The thread's clock is read after a gap of shortGap between two ticks, and at least every readEvery.
	shortGap, readEvery = 50 * time.Microsecond, 500 * time.Microsecond
	// maxCharge bounds the charge for one gap. In a longer one, the thread has most likely done other work.
	maxCharge = 50 * time.Millisecond
)

// reading is the CPU time that a thread has used.
type reading struct {
	thread int
	cpu    time.Duration
}

// processor is the state of one of Go's processors.
type processor struct {
	meter atomic.Pointer[Meter] // of the last tick, or nil

	mu             sync.Mutex    // is only ever tried, because its holder may have been preempted
	ticked, readAt time.Duration // since began
	read           reading
	_              [64]byte // padding against false sharing
}

var (
	began      = time.Now()
	processors = make([]processor, max(runtime.NumCPU(), runtime.GOMAXPROCS(0)))
	ignoresCPU atomic.Bool
)

// IgnoreCPU makes all Meters of the process count no CPU time. A simulation calls it, because its messages must not vary.
func IgnoreCPU() { ignoresCPU.Store(true) }

func currentProcessor() *processor {
	id := procPin()
	procUnpin()
	return &processors[id%len(processors)]
}

// Tick says that the calling goroutine has been working for m, or starts to. With a nil Meter, it works for no statement.
func (m *Meter) Tick() {
	p := currentProcessor()
	switch {
	case m == nil:
		p.release()
	case !ignoresCPU.Load() && p.mu.TryLock():
		p.tick(m, time.Since(began), readThread)
		p.mu.Unlock()
	}
}

// Stop is Tick for a goroutine that has finished its work for m, or is about to wait.
func (m *Meter) Stop() {
	if p := currentProcessor(); m != nil && p.meter.Load() == m {
		m.Tick()
		p.release()
	}
}

// Background says that the calling goroutine goes on with work that no statement pays for.
func Background() { currentProcessor().release() }

// Yield is a tick of the context's Meter, and a yield point of the CPU scheduler.
func Yield(ctx context.Context) {
	m := From(ctx)
	m.Tick()
	cpusched.Yield(ctx)
	if currentProcessor().meter.Load() != m { // Others have run meanwhile.
		m.Tick()
	}
}

func (p *processor) release() {
	if p.meter.Load() != nil {
		p.meter.Store(nil)
	}
}

// tick charges m for the time since the last tick, if that was its own. The caller holds mu.
func (p *processor) tick(m *Meter, now time.Duration, read func() reading) {
	own, gap := p.meter.Load() == m, now-p.ticked
	if own && gap < shortGap && now-p.readAt < readEvery {
		m.cpu.Add(int64(gap))
		p.ticked = now
		return
	}
	current := read()
	if own && current.thread == p.read.thread {
		used, charged := min(max(current.cpu-p.read.cpu, 0), now-p.readAt, maxCharge), p.ticked-p.readAt
		m.cpu.Add(int64(used - charged))
	}
	p.meter.Store(m)
	p.ticked, p.readAt, p.read = now, now, current
}

// The runtime keeps these two for outside packages: see go.dev/issue/67401.

//go:linkname procPin runtime.procPin
func procPin() int

//go:linkname procUnpin runtime.procUnpin
func procUnpin()
