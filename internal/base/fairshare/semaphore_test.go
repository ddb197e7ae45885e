package fairshare

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
)

var ann, bob = User{Name: "ann"}, User{Name: "bob"}

// fill takes requests of n until one is refused, and counts them.
func fill(s *Semaphore, u User, n int64) (granted int) {
	for s.TryAcquire(u, n) {
		granted++
	}
	return granted
}

func TestAUserReclaimsItsShare(t *testing.T) {
	for weight, want := range map[int]int{MinWeight: 1, 25: 20, DefaultWeight: 50, MaxWeight: 50} {
		s := NewSemaphore(100)
		if got := fill(s, ann, 1); got != 100 {
			t.Fatalf("a user alone gets %d", got)
		}
		if got := fill(s, User{"bob", weight}, 1); got != want {
			t.Errorf("with weight %d, the second user gets %d, want %d", weight, got, want)
		}
		s.Release(ann, 1)
		if s.TryAcquire(ann, 1) {
			t.Errorf("with weight %d, the borrower gets more while the limit is exceeded", weight)
		}
	}
}

func TestManyUsersDoNotRaiseTheLimit(t *testing.T) {
	s := NewSemaphore(100)
	for i := range 300 {
		s.TryAcquire(User{Name: fmt.Sprint(i)}, 10)
	}
	if s.Held() != 100 || len(s.users) != 10 {
		t.Errorf("%d users hold %d", len(s.users), s.Held())
	}
}

func TestTheUserWithLeastGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, granted := NewSemaphore(3), make(chan string, 3)
		cy := User{Name: "cy"}
		s.TryAcquire(ann, 2)
		s.TryAcquire(cy, 1)
		for _, u := range []User{ann, ann, bob} {
			go func() {
				if s.Acquire(t.Context(), u, 1) == nil {
					granted <- u.Name
				}
			}()
			synctest.Wait()
		}
		s.Release(cy, 1)
		first := <-granted
		s.Release(ann, 2)
		if got := []string{first, <-granted, <-granted}; !slices.Equal(got, []string{"bob", "ann", "ann"}) {
			t.Errorf("granted in the order %v", got)
		}
	})
}

func TestACanceledRequestUnblocksTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, cause, ended := NewSemaphore(3), errors.New("because"), make(chan error)
		s.TryAcquire(ann, 2)
		ctx, cancel := context.WithCancelCause(t.Context())
		go func() { ended <- s.Acquire(ctx, ann, 3) }()
		synctest.Wait()
		go func() { ended <- s.Acquire(t.Context(), ann, 1) }()
		synctest.Wait()
		if s.Held() != 2 {
			t.Error("a small request has passed a large one")
		}
		cancel(cause)
		if err := errors.Join(<-ended, <-ended); !errors.Is(err, cause) || s.Held() != 3 {
			t.Errorf("%d is held after %v", s.Held(), err)
		}
	})
}

func TestTheCeilingHolds(t *testing.T) {
	const limit, largest = 100, 20
	type grant struct {
		user User
		n    int64
	}
	s, random := NewSemaphore(limit), rand.New(rand.NewPCG(1, 2))
	var held []grant
	var most int64
	for range 20_000 {
		id := min(random.IntN(12), random.IntN(12))
		g := grant{User{fmt.Sprint(id), 1 << id}, 1 + random.Int64N(largest)}
		if s.TryAcquire(g.user, g.n) {
			held, most = append(held, g), max(most, s.Held())
		} else if random.IntN(8) == 0 {
			at := random.IntN(len(held))
			s.Release(held[at].user, held[at].n)
			held = slices.Delete(held, at, at+1)
		}
	}
	for _, g := range held {
		s.Release(g.user, g.n)
	}
	if most <= limit || most >= Ceiling(limit)+largest || s.Held() != 0 || len(s.users) != 0 {
		t.Errorf("at most %d was held, and %d users are left with %d", most, len(s.users), s.Held())
	}
}
