package coordinator

import (
	"context"
	"errors"
	"testing"
	"time"

	"skein/gateway/auth"
	"skein/gateway/internal/retry"
	"skein/gateway/session"
	"skein/sqlstate"
)

func TestQueriesCancelTimeoutAndLimit(t *testing.T) {
	q := NewRegistry(2)
	ctx, end, err := q.Start(context.Background(), "a", auth.Identity{User: "ann"}, "SELECT 1", &session.Settings{})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := q.Start(context.Background(), "a", auth.Identity{User: "ann"}, "SELECT 1", &session.Settings{}); sqlstate.CodeOf(err) != sqlstate.ObjectInUse {
		t.Fatalf("same id twice: %v", err)
	}
	timed, endTimed, err := q.Start(context.Background(), "b", auth.Identity{User: "bob"}, "SELECT 2", &session.Settings{Timeout: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := q.Start(context.Background(), "c", auth.Identity{User: "ann"}, "SELECT 3", &session.Settings{}); sqlstate.CodeOf(err) != sqlstate.TooManyRequests {
		t.Fatalf("beyond the limit: %v", err)
	}
	bob, super := auth.Identity{User: "bob"}, auth.Identity{User: "carl", Superuser: true}
	for _, r := range q.List() {
		if namesake := (auth.Identity{User: r.User, UserID: 7}); r.TextFor(namesake) == r.text {
			t.Errorf("a later user of the same name sees statement %s", r.ID)
		}
		if own := r.User == "bob"; (r.TextFor(bob) == r.text) != own || r.TextFor(super) != r.text {
			t.Errorf("of statement %s bob sees %q, a superuser %q", r.ID, r.TextFor(bob), r.TextFor(super))
		}
	}
	if found, err := q.CancelAs(bob, "a"); found || sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege || ctx.Err() != nil {
		t.Errorf("bob cancelled another user's statement: %t, %v, %v", found, err, ctx.Err())
	}
	if found, err := q.CancelAs(bob, "nobody"); found || err != nil {
		t.Errorf("cancelling nothing: %t, %v", found, err)
	}
	if !q.Cancel("a") || q.Cancel("nobody") {
		t.Fatal("cancel reports the wrong thing")
	}
	<-ctx.Done()
	if err := retry.Cause(ctx, ctx.Err()); !errors.Is(err, errCancelledByUser) {
		t.Fatalf("cause of a cancel: %v", err)
	}
	<-timed.Done()
	if err := retry.Cause(timed, timed.Err()); sqlstate.CodeOf(err) != sqlstate.QueryCanceled {
		t.Fatalf("cause of a timeout: %v", err)
	}
	end()
	endTimed()
	if n := len(q.List()); n != 0 {
		t.Fatalf("%d statements still registered", n)
	}
}
