package admission

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"skein/gateway/session"
	"skein/sqlstate"
)

func TestSlotsQueueInOrderWithinTheirBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, one := smallLedger(3).Users, session.Limit{Value: 1, Name: "max_concurrent_queries", Text: "1", Role: "team"}
		if err := errors.Join(s.Take(t.Context(), "ann", session.Limit{}), s.Take(t.Context(), "bob", one)); err != nil {
			t.Fatal(err)
		}
		results := make([]chan error, 3)
		cancelled, cancel := context.WithCancel(t.Context())
		for i, ctx := range []context.Context{cancelled, t.Context(), t.Context()} {
			results[i] = make(chan error, 1)
			go func() { results[i] <- s.Take(ctx, "ann", one) }()
			synctest.Wait()
		}
		refused := func(err error, bound string) {
			t.Helper()
			missing := func(part string) bool { return !strings.Contains(err.Error(), part) }
			if sqlstate.CodeOf(err) != sqlstate.TooManyRequests || slices.ContainsFunc([]string{bound, one.Name, "team", "ann"}, missing) {
				t.Errorf("beyond %s: %v", bound, err)
			}
		}
		refused(s.Take(t.Context(), "ann", one), LimitQueue)
		cancel()
		if err := <-results[0]; !errors.Is(err, context.Canceled) {
			t.Errorf("a cancelled wait: %v", err)
		}
		s.Release("ann")
		if err := <-results[1]; err != nil {
			t.Errorf("the first in the queue: %v", err)
		}
		refused(<-results[2], LimitWait)
		s.Release("ann")
		s.Release("bob")
		if len(s.users) != 0 {
			t.Errorf("%d users are left", len(s.users))
		}
	})
}

func TestPausedStatementQueuesUnderTheLatestLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := smallLedger(3).Users
		slot, err := s.Admit(t.Context(), "ann", session.Limit{})
		if err != nil {
			t.Fatal(err)
		}
		slot.Pause()
		if err := s.Take(t.Context(), "ann", session.Limit{Value: 1}); err != nil {
			t.Fatal(err)
		}
		if err := slot.Resume(t.Context()); sqlstate.CodeOf(err) != sqlstate.TooManyRequests {
			t.Errorf("beside another statement: %v", err)
		}
		s.Release("ann")
		if err := slot.Resume(t.Context()); err != nil {
			t.Error(err)
		}
		if slot.Release(); len(s.users) != 0 {
			t.Errorf("%d users are left", len(s.users))
		}
	})
}
