package cpusched

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeRuntime has a clock that advances with each reading. A processor is idle when the test says so.
type fakeRuntime struct {
	now    atomic.Int64
	load   Load
	idle   chan error
	yields atomic.Int64
}

func (r *fakeRuntime) Now() time.Duration { return time.Duration(r.now.Add(int64(minQuantum / 4))) }
func (r *fakeRuntime) Load() Load         { return r.load }
func (r *fakeRuntime) AwaitIdle() error   { return <-r.idle }
func (r *fakeRuntime) YieldThread()       { r.yields.Add(1) }

var saturated = Load{Processors: 1, Running: 1}

// withFake runs a test in a bubble. ended receives the result of Run.
func withFake(t *testing.T, load Load, test func(t *testing.T, s *Scheduler, r *fakeRuntime, ended <-chan error)) {
	synctest.Test(t, func(t *testing.T) {
		r := &fakeRuntime{load: load, idle: make(chan error)}
		s, ended := New(r), make(chan error, 1)
		s.processors = s.processors[:1]
		go func() { ended <- s.Run(t.Context()) }()
		defer close(r.idle)
		test(t, s, r, ended)
	})
}

// compute passes n yield points in a goroutine, and counts them.
func compute(ctx context.Context, t *Task, n int) *atomic.Int64 {
	var passed atomic.Int64
	ctx = t.Attach(ctx)
	go func() {
		for i := 0; i < n && ctx.Err() == nil; i++ {
			Yield(ctx)
			passed.Add(1)
		}
	}()
	synctest.Wait()
	return &passed
}

func TestWhoWaits(t *testing.T) {
	for name, c := range map[string]struct {
		load   Load
		task   func(*Scheduler) *Task
		points int
		waits  bool
	}{
		"a long query":             {saturated, func(s *Scheduler) *Task { return s.NewTask(Priority{}) }, 100, true},
		"a query within its grace": {saturated, func(s *Scheduler) *Task { return s.NewTask(Priority{}) }, 8, false},
		"background work":          {saturated, func(s *Scheduler) *Task { return s.NewTask(Priority{Background: true}) }, 8, true},
		"work without a task":      {saturated, func(*Scheduler) *Task { return NewTask(Priority{}) }, 100, false},
		"beside an idle processor": {Load{Processors: 2, Running: 1}, func(s *Scheduler) *Task { return s.NewTask(Priority{}) }, 100, false},
	} {
		t.Run(name, func(t *testing.T) {
			withFake(t, c.load, func(t *testing.T, s *Scheduler, r *fakeRuntime, _ <-chan error) {
				passed := compute(t.Context(), c.task(s), c.points)
				if waits := passed.Load() < int64(c.points); waits != c.waits {
					t.Fatalf("it has passed %d of %d yield points", passed.Load(), c.points)
				}
				for passed.Load() < int64(c.points) {
					r.idle <- nil
					synctest.Wait()
				}
			})
		})
	}
}

func TestCancelEndsAWait(t *testing.T) {
	withFake(t, saturated, func(t *testing.T, s *Scheduler, _ *fakeRuntime, _ <-chan error) {
		ctx, cancel := context.WithCancel(t.Context())
		passed := compute(ctx, s.NewTask(Priority{}), 100)
		before := passed.Load()
		cancel()
		synctest.Wait()
		if passed.Load() != before+1 || s.queue.size != 0 {
			t.Errorf("after the cancel it has passed %d yield points, and %d goroutines wait", passed.Load()-before, s.queue.size)
		}
	})
}

func TestNobodyWaitsAfterAFailure(t *testing.T) {
	withFake(t, saturated, func(t *testing.T, s *Scheduler, r *fakeRuntime, ended <-chan error) {
		passed, broken := compute(t.Context(), s.NewTask(Priority{}), 1000), errors.New("broken")
		r.idle <- broken
		synctest.Wait()
		if err := <-ended; err != broken || passed.Load() != 1000 {
			t.Errorf("Run has returned %v, and the task has passed %d yield points", err, passed.Load())
		}
	})
}

func TestQuantaGrowBesideWorkThatNeverYields(t *testing.T) {
	withFake(t, Load{Processors: 1, Running: 1, Runnable: 1}, func(t *testing.T, s *Scheduler, r *fakeRuntime, _ <-chan error) {
		passed := compute(t.Context(), s.NewTask(Priority{}), 1000)
		after := func(delay time.Duration) int64 {
			before := passed.Load()
			r.now.Add(int64(delay))
			r.idle <- nil
			synctest.Wait()
			return passed.Load() - before
		}
		got := []int64{after(0), after(time.Second), after(time.Second), after(time.Second), after(0)}
		if want := []int64{4, 4, 4, 40, 4}; !slices.Equal(got, want) {
			t.Errorf("the quanta have %d yield points, want %d", got, want)
		}
	})
}

func TestThreadsYieldOnlyBesideNewQueries(t *testing.T) {
	withFake(t, Load{Processors: 2, Running: 1}, func(t *testing.T, s *Scheduler, r *fakeRuntime, _ <-chan error) {
		long := s.NewTask(Priority{})
		yields := func() int64 {
			compute(t.Context(), long, 2000)
			return r.yields.Swap(0)
		}
		alone := yields()
		s.NewTask(Priority{})
		if beside, later := yields(), yields(); alone != 0 || beside == 0 || later != 0 {
			t.Errorf("the thread yields %d times alone, %d beside a new query and %d later", alone, beside, later)
		}
	})
}

// startReal runs a scheduler on Go's runtime with two processors.
func startReal(t testing.TB) *Scheduler {
	before := runtime.GOMAXPROCS(2)
	stop, err := Start(func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := stop(); err != nil {
			t.Error(err)
		}
		runtime.GOMAXPROCS(before)
	})
	return process.Load()
}

// More pipelines than processors yield while they hold a shared lock, block on each other, and
// end in the middle of a quantum. Goroutines that never yield run beside them.
func TestBlockingTasksEnd(t *testing.T) {
	s := startReal(t)
	var (
		shared     sync.Mutex
		work, hogs sync.WaitGroup
		over       atomic.Bool
	)
	for range 2 {
		hogs.Go(func() {
			for !over.Load() {
			}
		})
	}
	for i := range 8 {
		priority := of(string(rune('a'+i/2)), 10<<i)
		priority.Background = i%4 == 3
		task := s.NewTask(priority)
		ctx, batches := task.Attach(t.Context()), make(chan int)
		work.Go(func() {
			defer close(batches)
			for n := 0; task.used.Load() < int64(3*grace); n++ {
				Yield(ctx)
				batches <- n
			}
		})
		work.Go(func() {
			for range batches {
				shared.Lock()
				Yield(ctx)
				shared.Unlock()
			}
		})
	}
	work.Wait()
	over.Store(true)
	hogs.Wait()
	if s.queue.arrivals == 0 || s.queue.size != 0 {
		t.Errorf("%d goroutines have waited, and %d still do", s.queue.arrivals, s.queue.size)
	}
}

func BenchmarkYield(b *testing.B) {
	ctx := startReal(b).NewTask(Priority{}).Attach(b.Context())
	for b.Loop() {
		Yield(ctx)
	}
}

// BenchmarkWait measures the end of a quantum on a busy processor.
func BenchmarkWait(b *testing.B) {
	s := startReal(b)
	runtime.GOMAXPROCS(1)
	task := s.NewTask(Priority{})
	for b.Loop() {
		s.wait(task, nil)
	}
}
