package cpusched

import (
	"math"
	"testing"
	"time"

	"skein/internal/base/fairshare"
)

// model runs the queue with one processor and quanta of a millisecond.
type model struct{ *Scheduler }

func newModel() *model { return &model{New(new(fakeRuntime))} }

// start enqueues a task with some goroutines that has already used some CPU time.
func (m *model) start(p Priority, used time.Duration, goroutines int) *Task {
	t := m.NewTask(p)
	t.used.Store(int64(used))
	t.settled = used
	for range goroutines {
		m.queue.push(t, place{})
	}
	return t
}

// run runs n quanta and counts them by task. If again is not nil, it may replace the task that
// has just run.
func (m *model) run(n int, again func(*Task) *Task) map[*Task]int {
	quanta := map[*Task]int{}
	for range n {
		w := m.queue.pop()
		t := w.task
		quanta[t]++
		t.used.Add(int64(time.Millisecond))
		m.queue.chargeUser(t, time.Millisecond)
		if again != nil {
			m.queue.settle(t)
			t = again(t)
		}
		m.queue.push(t, w.place)
	}
	return quanta
}

func wantShare(t *testing.T, what string, got, of int, want float64) {
	t.Helper()
	if share := float64(got) / float64(of); math.Abs(share-want) > want/10 {
		t.Errorf("%s has %.4f of the time, want %.4f", what, share, want)
	}
}

func TestShortQueryRunsBeforeLongOnes(t *testing.T) {
	m := newModel()
	m.start(Priority{}, time.Hour, 2)
	m.start(Priority{}, time.Hour, 2)
	m.start(Priority{Background: true}, 0, 1)
	m.run(1005, nil)
	short := m.start(Priority{}, grace, 1)
	if got := m.run(6, nil)[short]; got < 5 {
		t.Errorf("the short query has %d of the next 6 quanta", got)
	}
}

func TestTasksShareALevelEqually(t *testing.T) {
	m := newModel()
	one := m.start(Priority{}, time.Hour, 1)
	m.start(Priority{}, time.Hour, 4) // The number of goroutines does not count.
	wantShare(t, "the task with one goroutine", m.run(10_000, nil)[one], 10_000, 0.5)
}

func TestWeightsAreClamped(t *testing.T) {
	for given, want := range map[int]time.Duration{0: fairshare.DefaultWeight, -5: fairshare.MinWeight, math.MaxInt: fairshare.MaxWeight} {
		if got := newModel().NewTask(of("", given)).weight; got != want {
			t.Errorf("weight %d becomes %d, want %d", given, got, want)
		}
	}
}

func TestLateTaskGetsNoArrears(t *testing.T) {
	m := newModel()
	m.start(Priority{}, time.Hour, 2)
	m.run(10_000, nil)
	late := m.start(Priority{}, time.Hour, 2)
	wantShare(t, "the late task", m.run(1000, nil)[late], 1000, 0.5)
}

func TestNoLevelStarves(t *testing.T) {
	m := newModel()
	long, background := m.start(Priority{}, time.Hour, 1), m.start(Priority{Background: true}, 0, 1)
	for range 50 {
		m.start(Priority{}, grace, 1)
	}
	const n = 10_000
	quanta := m.run(n, func(t *Task) *Task {
		if t != long && t != background { // Each short query ends, and another arrives.
			t = m.NewTask(Priority{})
		}
		return t
	})
	wantShare(t, "background work", quanta[background], n, 1.0/9)
	wantShare(t, "the long query", quanta[long], n-quanta[background], 1.0/5)
}

func TestGoroutinesOfOneTaskTakeTurns(t *testing.T) {
	m := newModel()
	task := m.start(Priority{}, time.Hour, 2)
	first := m.queue.pop()
	for quanta, w := 1, first; w.order == first.order; quanta++ {
		if time.Duration(quanta)*time.Millisecond > levels[longLevel].slice {
			t.Fatal("the other goroutine has not run after a slice")
		}
		task.used.Add(int64(time.Millisecond))
		again := m.queue.push(task, w.place)
		if w = m.queue.pop(); (w == again) != (again.order == first.order) {
			t.Fatalf("after %d quanta the wrong goroutine runs", quanta)
		}
	}
}

func TestBackgroundDoesNotLiftALowWeight(t *testing.T) {
	for _, weight := range []int{2, 20, 50} {
		m := newModel()
		for range 8 {
			m.start(Priority{}, time.Hour, 1)
		}
		low := m.start(Priority{User: fairshare.User{Weight: weight}, Background: true}, time.Hour, 1)
		wantShare(t, "the backup", m.run(20_000, nil)[low], 20_000, float64(weight)/float64(weight+8*fairshare.DefaultWeight))
	}
}
