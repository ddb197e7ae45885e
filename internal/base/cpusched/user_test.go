package cpusched

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skein/internal/base/fairshare"
)

func of(name string, weight int) Priority {
	return Priority{User: fairshare.User{Name: name, Weight: weight}}
}

func TestUsersShareByWeight(t *testing.T) {
	for _, weights := range [][2]int{{100, 100}, {100, 300}, {fairshare.MinWeight, 50}, {500, fairshare.MaxWeight}} {
		m := newModel()
		// Neither the number of tasks nor their levels count.
		one := m.start(of("one", weights[0]), time.Hour, 1)
		for i := range 100 {
			m.start(of("many", weights[1]), time.Duration(i)*time.Millisecond, 2)
		}
		const n = 100_000
		wantShare(t, "the user with one task", m.run(n, nil)[one], n, float64(weights[0])/float64(weights[0]+weights[1]))
	}
}

func TestAUserSavesBoundedCredit(t *testing.T) {
	for weight, want := range map[int]int{10: 20, 100: 200, 1000: 200} {
		m := newModel()
		m.start(of("analyst", 0), time.Hour, 2)
		m.NewTask(of("board", weight))
		m.run(10_000, nil)
		panel, got := m.start(of("board", weight), grace, 1), 0
		for m.run(1, nil)[panel] == 1 {
			got++
		}
		if got < want*9/10 || got > want*3/2 {
			t.Errorf("after a pause, weight %d runs %d quanta in a row, want about %d", weight, got, want)
		}
	}
}

func TestLevelsApplyWithinAUser(t *testing.T) {
	m := newModel()
	m.start(of("other", 0), time.Hour, 1)
	long := m.start(of("own", 0), time.Hour, 2)
	m.run(1000, nil)
	short := m.start(of("own", 0), grace, 1)
	if quanta := m.run(24, nil); quanta[short] < 6 || quanta[long] > 4 {
		t.Errorf("the short query has %d quanta, and the long one of its user %d", quanta[short], quanta[long])
	}
}

func TestIdleUsersAreForgotten(t *testing.T) {
	m := newModel()
	busy := m.start(of("busy", 0), time.Hour, 1)
	for i := range 3 * maxIdleUsers {
		m.NewTask(of(fmt.Sprint(i), 0))
	}
	if len(m.queue.users) > maxIdleUsers || m.queue.users["busy"] != busy.user {
		t.Errorf("%d users are known, and the busy one is %p instead of %p", len(m.queue.users), m.queue.users["busy"], busy.user)
	}
}

// Each query of the flood ends within its grace, and so would never wait. The clock advances with each yield point.
func TestAFloodOfShortQueriesGetsOnlyItsShare(t *testing.T) {
	withFake(t, saturated, func(t *testing.T, s *Scheduler, r *fakeRuntime, _ <-chan error) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		long := compute(ctx, s.NewTask(of("analyst", 0)), 1<<30)
		var flood atomic.Int64
		go func() {
			for ctx.Err() == nil {
				task := s.NewTask(of("flood", 0))
				for range 4 {
					task.Yield(ctx.Done())
					flood.Add(1)
				}
			}
		}()
		synctest.Wait() // It returns only if the flood has to wait.
		long.Store(0)
		flood.Store(0)
		for range 5000 {
			r.idle <- nil
			synctest.Wait()
		}
		if l, f := long.Load(), flood.Load(); f > l*5/4 || f < l/2 {
			t.Errorf("the long query has passed %d yield points, and the flood %d", l, f)
		}
	})
}

func TestShortQueriesWithinTheShareDoNotWait(t *testing.T) {
	withFake(t, saturated, func(t *testing.T, s *Scheduler, _ *fakeRuntime, _ <-chan error) {
		compute(t.Context(), s.NewTask(of("analyst", 0)), 1000)
		for _, user := range []string{"analyst", "board"} {
			if passed := compute(t.Context(), s.NewTask(of(user, 0)), 6).Load(); passed != 6 {
				t.Errorf("a short query of %s has passed %d yield points", user, passed)
			}
		}
	})
}
