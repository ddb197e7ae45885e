package barrier

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
)

// fixture is a Follower whose calls wait until the test answers them.
type fixture struct {
	*Follower
	t     *testing.T
	asked chan question
}

type question struct {
	Request
	reply chan []Answer
}

func (q question) answer(answers ...Answer) {
	q.reply <- answers
	synctest.Wait()
}

func withFollower(t *testing.T, test func(*testing.T, *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{t: t, asked: make(chan question, 16)}
		f.Follower = NewFollower(t.Context(), new(sync.WaitGroup), func(ctx context.Context, r Request) []Answer {
			q := question{r, make(chan []Answer)}
			f.asked <- q
			select {
			case answers := <-q.reply:
				return answers
			case <-ctx.Done():
				return nil
			}
		})
		test(t, f)
		if synctest.Wait(); len(f.asked) > 0 {
			t.Errorf("a further call: %+v", <-f.asked)
		}
	})
}

func ms(n int) uint64 { return hlc.Add(0, time.Duration(n)*time.Millisecond) }

func (f *fixture) read(ctx context.Context, id catalog.TabletID, at int) <-chan uint64 {
	index := make(chan uint64, 1)
	go func() { index <- f.Await(ctx, 1, id, ms(at)).Index }()
	synctest.Wait()
	return index
}

// expectCall returns the only new call.
func (f *fixture) expectCall(at int, ids ...catalog.TabletID) question {
	f.t.Helper()
	if synctest.Wait(); len(f.asked) != 1 {
		f.t.Fatalf("%d new calls", len(f.asked))
	}
	q := <-f.asked
	if q.Timestamp != ms(at) || !slices.Equal(slices.Sorted(slices.Values(q.Tablets)), ids) {
		f.t.Fatalf("asked %+v, want %v at %d", q.Request, ids, ms(at))
	}
	return q
}

func (f *fixture) expectKnown(id catalog.TabletID, at int, index uint64) {
	f.t.Helper()
	if b := f.Known(id, ms(at)); b.Index != index {
		f.t.Fatalf("tablet %d at %d ms has the barrier %+v, want index %d", id, at, b, index)
	}
}

func TestReadsShareCalls(t *testing.T) {
	withFollower(t, func(t *testing.T, f *fixture) {
		ctx, cancel := context.WithCancel(t.Context())
		cancelled, earlier := f.read(ctx, 1, 10), f.read(t.Context(), 1, 9)
		later, other, unanswered := f.read(t.Context(), 1, 12), f.read(t.Context(), 2, 8), f.read(t.Context(), 3, 11)
		cancel()
		f.expectCall(10, 1).answer(Answer{Index: 5})
		f.expectCall(12, 1, 2, 3).answer(Answer{Index: 6}, Answer{Index: 7}, Answer{})
		if got := []uint64{<-cancelled, <-earlier, <-later, <-other, <-unanswered}; !slices.Equal(got, []uint64{0, 5, 6, 7, 0}) {
			t.Errorf("the reads get the indexes %v", got)
		}
		f.expectKnown(1, 10, 5)
		f.expectKnown(2, 12, 7)
		f.expectKnown(2, 13, 0)
		f.expectKnown(3, 1, 0)
	})
}

func TestASlowCallIsOvertaken(t *testing.T) {
	withFollower(t, func(t *testing.T, f *fixture) {
		slow, quick := f.read(t.Context(), 1, 10), f.read(t.Context(), 2, 11)
		f.expectCall(10, 1)
		time.Sleep(maxQueueTime)
		f.expectCall(11, 2).answer(Answer{Index: 4})
		if a, b := <-quick, <-slow; a != 4 || b != 0 {
			t.Errorf("the reads get the indexes %d and %d", a, b)
		}
	})
}

func TestPromisesInUseAreRenewedTogether(t *testing.T) {
	withFollower(t, func(t *testing.T, f *fixture) {
		f.Prefetch(1, []catalog.TabletID{1, 2, 3}, ms(10))
		f.expectCall(10, 1, 2, 3).answer(Answer{5, ms(500)}, Answer{5, ms(600)}, Answer{5, ms(500)})
		f.expectKnown(2, 20, 5)
		f.expectKnown(1, 410, 5)
		f.expectKnown(1, 420, 5)
		f.expectKnown(1, 501, 0)
		f.expectCall(410, 1, 2).answer(Answer{6, ms(900)}, Answer{6, ms(900)})
		f.expectKnown(1, 430, 5)
		f.expectKnown(1, 501, 6)
	})
}

func TestARevocationOvertakesAPromise(t *testing.T) {
	for _, sweeps := range []int{0, 2} {
		withFollower(t, func(t *testing.T, f *fixture) {
			f.read(t.Context(), 1, 10)
			f.expectCall(10, 1).answer(Answer{5, ms(500)})
			f.expectKnown(1, 450, 5)
			renewal := f.expectCall(450, 1)
			for range sweeps {
				f.Sweep()
			}
			if served := f.Revoke(1); served != ms(450) || len(f.tablets) != 1-sweeps/2 {
				t.Errorf("after %d sweeps: served %d, and %d tablets", sweeps, served, len(f.tablets))
			}
			f.expectKnown(1, 451, 0)
			renewal.answer(Answer{6, ms(950)})
			f.expectKnown(1, 451, 0)
		})
	}
}

// TestPromiseExample runs the follower's side of the example on the type promises in package consensus.
func TestPromiseExample(t *testing.T) {
	withFollower(t, func(t *testing.T, f *fixture) {
		f.read(t.Context(), 1, 10)
		f.expectCall(10, 1).answer(Answer{5, ms(500)})
		f.expectKnown(1, 250, 5)
		if served := f.Revoke(1); served != ms(250) {
			t.Errorf("served %d, want %d", served, ms(250))
		}
		f.expectKnown(1, 251, 0)
		f.expectKnown(1, 10, 5)
	})
}
