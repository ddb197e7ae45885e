package operator

import (
	"cmp"
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/fastpath"
	"skein/internal/exec/mem"
	"skein/planner"
)

// Profile measures the operators of one Build when Env has one. It puts a
// meterOp on top of every part of every operator; without a profile there is
// none and nothing is measured.
type Profile struct {
	timing    bool
	budget    *mem.Budget // of the whole fragment
	operators []*operatorProfile
	threads   sync.Map // thread id -> *threadTime of the meter that runs there

	origin  *Profile   // of a fork, whose meters nest in those of the origin; else nil
	merging sync.Mutex // guards operatorProfile.forked
}

// operatorProfile is what is measured of one operator of the program.
type operatorProfile struct {
	parts   []*meterOp
	scanned []*meterOp // of a scan with a filter: below the filter
	budget  *mem.Budget
	spilled atomic.Int64
	// The nanoseconds of its work outside Next. See RunMetered.
	self, cpu atomic.Int64
	forked    forkedCounts
}

// NewProfile returns a profile for one Build. Without timing it only counts, which is nearly free. With timing, each
// operator is locked to its OS thread during Next.
func NewProfile(timing bool) *Profile {
	return &Profile{timing: timing}
}

// BeginProfile prepares p for a program of n operators that runs in env.
func BeginProfile(p *Profile, env *Env, n int) {
	p.budget = mem.NewBudget("fragment", 0, env.Budget)
	p.operators = make([]*operatorProfile, n)
	for i := range p.operators {
		p.operators[i] = &operatorProfile{budget: mem.NewBudget("operator", 0, p.budget)}
	}
}

// MeteredEnv returns the environment for operator i. It counts that operator's memory
// and spilled bytes separately, and keeps the limits of whole.
func MeteredEnv(p *Profile, whole *Env, i int) *Env {
	own := *whole
	own.Budget, own.metered = p.operators[i].budget, p.operators[i]
	if whole.spill != nil {
		own.spill = whole.spill.Metered(&p.operators[i].spilled, own.Budget)
	}
	return &own
}

// Meter wraps one part of operator i to measure its rows and time.
func Meter(p *Profile, i int, op Operator) Operator {
	m := &meterOp{input: op, source: op, profile: cmp.Or(p.origin, p)}
	p.operators[i].parts = append(p.operators[i].parts, m)
	return m
}

// MeterScan wraps one part of scan i to measure it before its filter.
func MeterScan(p *Profile, i int, op Operator) Operator {
	m := &meterOp{input: op, source: op, profile: cmp.Or(p.origin, p)}
	p.operators[i].scanned = append(p.operators[i].scanned, m)
	return m
}

// MeteredUnion is like NewUnion, but excludes the wait for the parts from the consumer's
// own time. p may be nil.
func MeteredUnion(p *Profile, parts []Operator) Operator {
	if len(parts) == 1 {
		return parts[0]
	}
	return MeterWait(p, NewUnion(parts))
}

// MeterWait keeps the time in which op waits for its goroutines out of its consumer's own time. p may be nil.
func MeterWait(p *Profile, op Operator) Operator {
	if p == nil {
		return op
	}
	return &meterOp{input: op, source: op, profile: p}
}

// Unmetered runs f, which waits for other goroutines, and excludes that wait from the
// calling operator's own time. p may be nil.
func Unmetered(p *Profile, f func()) {
	if p == nil || !p.timing || !threadClock {
		f()
		return
	}
	runtime.LockOSThread() // as the operator's meter has, if it has one
	defer runtime.UnlockOSThread()
	began := time.Now()
	f()
	if below, metered := p.threads.Load(threadID()); metered {
		below.(*threadTime).time += time.Since(began)
	}
}

// RunMetered is RunParallel for the operator that was given env. A profile adds the time of the goroutines to that
// operator's own.
func RunMetered(ctx context.Context, env *Env, what string, n int, work func(ctx context.Context, i int) error) error {
	if env.metered == nil || env.Profile == nil || !env.Profile.timing {
		return RunParallel(ctx, what, n, work)
	}
	return RunParallel(ctx, what, n, func(ctx context.Context, i int) (err error) {
		m := meterOp{profile: env.Profile}
		m.timed(func() { err = work(ctx, i) })
		env.metered.self.Add(int64(m.self))
		env.metered.cpu.Add(int64(m.cpu))
		return err
	})
}

// Memory is the most bytes that the operators held at once.
func (p *Profile) Memory() int64 { return p.budget.Peak() }

// Operators is what was measured, by operator of the program. The tree must be
// closed.
func (p *Profile) Operators() []planner.OperatorStats {
	out := make([]planner.OperatorStats, len(p.operators))
	for i, o := range p.operators {
		out[i] = o.stats()
	}
	return out
}

func (o *operatorProfile) stats() planner.OperatorStats {
	s := planner.OperatorStats{Parts: len(o.parts), Memory: o.budget.Peak(), Spilled: o.spilled.Load(), Paths: mem.Paths(o.budget)}
	s.Self, s.CPU = time.Duration(o.self.Load())+o.forked.self, time.Duration(o.cpu.Load())+o.forked.cpu
	s.Rows, s.Batches, s.Dropped = o.forked.rows, o.forked.batches, o.forked.dropped
	for _, m := range o.parts {
		s.Rows += m.rows
		s.Batches += m.batches
		s.Time = max(s.Time, m.time)
		s.Self += m.self
		s.CPU += m.cpu
		s.Dropped += m.dropped
		if r, ok := m.source.(interface{ ReceivedBytes() int64 }); ok {
			s.Received += r.ReceivedBytes()
		}
	}
	if s.Dropped > 0 {
		s.Paths |= fastpath.RuntimeFilter
	}
	scans := o.scanMeters()
	if len(scans) == 0 {
		return s
	}
	if r, ok := scans[0].source.(ScanReporter); ok { // the parts share it
		scan := r.ScanStats()
		scan.Rows += o.forked.scanned
		for _, m := range scans {
			scan.Rows += m.rows + m.dropped
		}
		s.Scan = &scan
	}
	for _, m := range o.scanned {
		s.Self += m.self
		s.CPU += m.cpu
	}
	return s
}

// scanMeters returns the meters that count the rows of a scan before its filter.
func (o *operatorProfile) scanMeters() []*meterOp {
	if len(o.scanned) > 0 {
		return o.scanned
	}
	return o.parts
}

// ScanReporter is a scan operator that reports how much of the tablet it read. The profile counts the rows itself.
type ScanReporter interface {
	ScanStats() planner.ScanStats
}

// meterOp measures an operator's output and time. Its counters are read after the operator is closed.
type meterOp struct {
	input   Operator
	source  Operator // the input as it was, without runtime filters
	profile *Profile

	rows, batches uint64
	time          time.Duration // inputs included
	self, cpu     time.Duration // without what other meters measured
	dropped       uint64        // rows that runtime filters below took out
}

func (m *meterOp) Schema() *arrow.Schema { return m.input.Schema() }
func (m *meterOp) Close() error          { return m.input.Close() }

func (m *meterOp) Next(ctx context.Context) (*columnar.Batch, error) {
	var b *columnar.Batch
	var err error
	if m.profile.timing {
		m.timed(func() { b, err = m.input.Next(ctx) })
	} else {
		b, err = m.input.Next(ctx)
	}
	if b != nil && err == nil {
		m.rows += uint64(b.Rows())
		m.batches++
	}
	return b, err
}

// threadTime sums the time of the meters nested in the one that runs on a thread. That meter's goroutine owns it.
type threadTime struct{ time, cpu time.Duration }

// timed runs work locked to its OS thread, so that the thread's CPU clock measures the goroutine. Nested meters run on
// the same thread, or measure their own goroutines.
func (m *meterOp) timed(work func()) {
	if !threadClock {
		began := time.Now()
		defer func() { m.time += time.Since(began) }()
		work()
		return
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var below threadTime
	id := threadID()
	above, nested := m.profile.threads.Swap(id, &below)
	began, cpu := time.Now(), threadCPU()
	defer func() { // a panic unwinds through here
		spent := threadTime{time: time.Since(began), cpu: threadCPU() - cpu}
		m.time += spent.time
		m.self += spent.time - below.time
		m.cpu += spent.cpu - below.cpu
		if !nested {
			m.profile.threads.Delete(id)
			return
		}
		m.profile.threads.Store(id, above)
		outer := above.(*threadTime)
		outer.time += spent.time
		outer.cpu += spent.cpu
	}()
	work()
}
