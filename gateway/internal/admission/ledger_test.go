package admission

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skein/sqlstate"
)

func smallLedger(queue int) *Ledger {
	return NewLedger(Limits{Fragments: 4, Bytes: 100, QueryFragments: 4, Queue: queue, Wait: time.Minute})
}

func mustReserve(t *testing.T, l *Ledger, n Cost) *Permit {
	t.Helper()
	p, err := l.Reserve(t.Context(), analyst, n, false)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestLedgerDeniesThenReleases(t *testing.T) {
	for name, n := range map[string]Cost{"fragments": {Fragments: 1}, "bytes": {Bytes: 1}} {
		l := smallLedger(0)
		held := mustReserve(t, l, Cost{Fragments: 4, Bytes: 100})
		_, err := l.Reserve(t.Context(), analyst, n, false)
		if sqlstate.CodeOf(err) != sqlstate.TooManyRequests || !strings.Contains(err.Error(), LimitQueue) {
			t.Errorf("%s: %v", name, err)
		}
		held.Release()
		mustReserve(t, l, n).Release()
		if s := l.Stats(); s.Held != (Cost{}) || s.Waiting != 0 || s.Denied[LimitQueue] != 1 {
			t.Errorf("%s: the ledger is left with %+v", name, s)
		}
	}
}

func TestLedgerBoundsOneQuery(t *testing.T) {
	l := NewLedger(Limits{Fragments: 8, Bytes: 100, QueryFragments: 3, QueryBytes: 1000, Queue: 8, Wait: time.Minute})
	for limit, n := range map[string]Cost{LimitFragments: {Fragments: 4}, LimitBytes: {Fragments: 1, Output: 1001}} {
		_, err := l.Reserve(t.Context(), analyst, n, false)
		if sqlstate.CodeOf(err) != sqlstate.TooManyRequests || !strings.Contains(err.Error(), limit) || l.Stats().Denied[limit] != 1 {
			t.Errorf("%s: %v", limit, err)
		} else if strings.Contains(err.Error(), "1001") {
			t.Errorf("the error has the estimate: %v", err)
		}
	}
	// Above what all may take, below what one may: it runs alone.
	large := mustReserve(t, l, Cost{Fragments: 1, Bytes: 900})
	if got := l.Stats().Held.Bytes; got != 100 {
		t.Errorf("a large query holds %d bytes", got)
	}
	large.Release()
}

// Queries are admitted in the order in which they came: a small one does not
// pass a large one that waits.
func TestLedgerIsFirstInFirstOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := smallLedger(8)
		held := mustReserve(t, l, Cost{Fragments: 3})
		var order []string
		var mu sync.Mutex
		var group sync.WaitGroup
		for _, q := range []struct {
			name string
			need Cost
		}{{"large", Cost{Fragments: 4}}, {"small", Cost{Fragments: 1}}, {"medium", Cost{Fragments: 3}}} {
			group.Go(func() {
				p := mustReserve(t, l, q.need)
				mu.Lock()
				order = append(order, q.name)
				mu.Unlock()
				time.Sleep(time.Second)
				p.Release()
			})
			synctest.Wait()
		}
		if n := l.Stats().Waiting; n != 3 {
			t.Fatalf("%d wait", n)
		}
		held.Release()
		group.Wait()
		if order[0] != "large" || len(order) != 3 {
			t.Errorf("admitted in the order %v", order)
		}
	})
}

func TestLedgerWaitsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := smallLedger(8)
		held := mustReserve(t, l, Cost{Fragments: 3})
		began := time.Now()
		cause := errors.New("because")
		ctx, cancel := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Second, func() { cancel(cause) })
		passed := make(chan struct{})
		go func() {
			// It waits behind the one that gives up, and fits then.
			time.Sleep(time.Millisecond)
			mustReserve(t, l, Cost{Fragments: 1}).Release()
			close(passed)
		}()
		if _, err := l.Reserve(ctx, analyst, Cost{Fragments: 4}, false); !errors.Is(err, cause) || time.Since(began) != time.Second {
			t.Errorf("cancelled after %s: %v", time.Since(began), err)
		}
		<-passed
		began = time.Now()
		_, err := l.Reserve(t.Context(), analyst, Cost{Fragments: 2}, false)
		if sqlstate.CodeOf(err) != sqlstate.TooManyRequests || !strings.Contains(err.Error(), LimitWait) || time.Since(began) != time.Minute {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
		held.Release()
		if s := l.Stats(); s.Held != (Cost{}) || s.Waiting != 0 || s.Denied[LimitWait] != 1 {
			t.Errorf("the ledger is left with %+v", s)
		}
	})
}

// Whatever happens, no bound is exceeded and nothing stays taken.
func TestLedgerModel(t *testing.T) {
	seed := rand.Uint64()
	l := NewLedger(Limits{Fragments: 5, Bytes: 50, QueryFragments: 5, Queue: 6, Wait: 20 * time.Millisecond})
	var fragments, bytes atomic.Int64
	var group sync.WaitGroup
	for worker := range 12 {
		random := rand.New(rand.NewPCG(seed, uint64(worker)))
		group.Go(func() {
			for range 300 {
				n := Cost{Fragments: 1 + random.IntN(5), Bytes: random.Uint64N(50)}
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(random.IntN(3000))*time.Microsecond)
				p, err := l.Reserve(ctx, analyst, n, false)
				if err == nil {
					if f, b := fragments.Add(int64(n.Fragments)), bytes.Add(int64(n.Bytes)); f > 5 || b > 50 {
						t.Errorf("%d fragments, %d bytes are out (seed %d)", f, b, seed)
					}
					fragments.Add(-int64(n.Fragments))
					bytes.Add(-int64(n.Bytes))
					p.Release()
				}
				cancel()
			}
		})
	}
	group.Wait()
	if s := l.Stats(); s.Held != (Cost{}) || s.Waiting != 0 {
		t.Errorf("the ledger is left with %+v (seed %d)", s, seed)
	}
}

func TestSmallAndLightPlansPassWithinTheReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLedger(Limits{
			Fragments: 16, QueryFragments: 16, Bytes: 1024, PlanBytes: 512, Queue: 1, Wait: time.Minute, Reserve: func(int) int { return 4 },
		})
		large, light, small := Cost{Fragments: 1, Bytes: 1 << 40}, Cost{Fragments: 2, Bytes: 4}, Cost{Fragments: 2, Bytes: 9, Small: true}
		admitted := make(chan *Permit)
		enqueue := func(n Cost) {
			go func() { admitted <- mustReserve(t, l, n) }()
			time.Sleep(time.Second)
		}
		first, second := mustReserve(t, l, large), mustReserve(t, l, large)
		enqueue(large)
		export := mustReserve(t, l, light)
		if _, err := l.Reserve(t.Context(), analyst, light, false); sqlstate.CodeOf(err) != sqlstate.TooManyRequests {
			t.Errorf("a light plan beyond half of the reserve: %v", err)
		}
		if l.fitsReserve(Cost{Fragments: 1, Output: 1 << 40, Small: true}) {
			t.Error("a long scan gets the second half of the reserve")
		}
		passed := mustReserve(t, l, small)
		enqueue(small) // The reserve is full, and so is the queue for other plans.
		if s := l.Stats(); s.Waiting != 2 || s.Waited != 2*time.Second || s.Limit != "max_bytes" || s.Held.Fragments != 6 {
			t.Errorf("the queue is %+v", s)
		}
		passed.Pause()
		next := <-admitted
		first.Release()
		third := <-admitted // A full reserve does not hold it up.
		if !next.cost.Small || third.cost.Small {
			t.Errorf("admitted %+v, and then %+v", next.cost, third.cost)
		}
		second.Release()
		if err := passed.Resume(t.Context()); err != nil {
			t.Error(err)
		}
		for _, p := range []*Permit{export, passed, next, third} {
			p.Release()
		}
		if l.held != (Cost{}) || l.reserve != (Cost{}) {
			t.Errorf("the ledger is left with %+v and %+v", l.held, l.reserve)
		}
	})
}
