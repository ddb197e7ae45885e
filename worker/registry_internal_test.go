package worker

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"skein/flightproto"
	"skein/internal/base/fairshare"
	"skein/planner"
	"skein/sqlstate"
)

func registered(r *registry, id string, fragments int, lease time.Time) error {
	return registeredFor(r, "", id, fragments, lease)
}

func registeredFor(r *registry, user, id string, fragments int, lease time.Time) error {
	ctx, cancel := context.WithCancelCause(context.Background())
	q := &query{id: id, user: fairshare.User{Name: user}, ctx: ctx, cancel: cancel, pins: newPins(), fragments: map[planner.FragmentID]*fragment{}}
	var list []*fragment
	for i := range fragments {
		f := &fragment{plan: &planner.Fragment{ID: planner.FragmentID(i)}}
		f.outputs = []*output{{fragment: f, exchange: &planner.Exchange{ID: planner.ExchangeID(i), Kind: planner.MergeExchange}}}
		list = append(list, f)
	}
	_, err := r.add(q, list, lease)
	return err
}

func TestRegistryCountsFragments(t *testing.T) {
	t.Parallel()
	now := time.Unix(0, 0)
	r := newRegistry(5, func() time.Time { return now })
	for id, want := range map[string]bool{"a": true} {
		if err := registered(r, id, 3, now.Add(time.Minute)); (err == nil) != want {
			t.Errorf("%s: %v", id, err)
		}
	}
	if err := registered(r, "b", 3, now.Add(time.Minute)); flightproto.ReasonOf(err) != flightproto.Reservation {
		t.Errorf("beyond the limit: %v", err)
	}
	if err := registered(r, "c", 2, now.Add(time.Hour)); err != nil {
		t.Error(err)
	}
	out, start, err := r.claim("a", 1, 1, 0)
	if err != nil || !start {
		t.Fatalf("claim: %v", err)
	}
	if _, _, err := r.claim("a", 1, 1, 0); err == nil {
		t.Error("one output was claimed twice")
	}
	now = now.Add(2 * time.Minute)
	if swept := r.sweep(); len(swept) != 0 {
		t.Errorf("swept %v although a fragment is being read", swept)
	}
	r.cancelQuery("a", flightproto.WithReason(flightproto.Cancelled, context.Canceled))
	if q, f := r.size(); q != 2 || f != 3 { // a's running fragment stays until it ends
		t.Errorf("%d queries with %d fragments are left", q, f)
	}
	if _, _, err := r.claim("a", 0, 0, 0); flightproto.ReasonOf(err) != flightproto.Cancelled {
		t.Errorf("claim of a swept query: %v", err)
	}
	r.end(out.fragment)
	r.end(out.fragment) // once is enough, twice is harmless
	if q, f := r.size(); q != 1 || f != 2 {
		t.Errorf("%d queries with %d fragments are left", q, f)
	}
}

func TestTombstonesAreBounded(t *testing.T) {
	t.Parallel()
	now := time.Unix(0, 0)
	r := newRegistry(5, func() time.Time { return now })
	for i := range maxTombstones + 100 {
		r.cancelQuery(fmt.Sprint(i), context.Canceled)
	}
	if len(r.cancelled) != maxTombstones || len(r.order) != maxTombstones {
		t.Errorf("%d and %d are remembered", len(r.cancelled), len(r.order))
	}
	if err := registered(r, fmt.Sprint(maxTombstones+99), 1, now.Add(time.Hour)); err == nil {
		t.Error("a cancelled query was started")
	}
	now = now.Add(tombstoneLife + time.Second)
	r.cancelQuery("last", context.Canceled)
	if len(r.cancelled) != 1 {
		t.Errorf("%d old ones are remembered", len(r.cancelled))
	}
}

func TestSweepSparesAQueryThatIsBeingRead(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	r := newRegistry(10, func() time.Time { return now })
	if err := registered(r, "idle", 1, now.Add(time.Second)); err != nil {
		t.Fatal(err)
	}
	if err := registered(r, "read", 2, now.Add(time.Second)); err != nil {
		t.Fatal(err)
	}
	for _, f := range r.queries["read"].fragments {
		f.running = true
		break
	}
	now = now.Add(time.Minute)
	if swept := r.sweep(); len(swept) != 1 || swept[0] != "idle" {
		t.Fatalf("swept %v, want only the query that nobody reads", swept)
	}
}

func TestRenewedQueriesOutliveTheirLease(t *testing.T) {
	t.Parallel()
	now := time.Unix(1000, 0)
	r := newRegistry(10, func() time.Time { return now })
	for _, id := range []string{"kept", "left"} {
		if err := registered(r, id, 1, now.Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.renew("kept", 0, now.Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if err := r.renew("kept", 0, now.Add(time.Second)); err != nil { // which takes nothing away
		t.Fatal(err)
	}
	now = now.Add(2 * time.Minute)
	if swept := r.sweep(); len(swept) != 1 || swept[0] != "left" {
		t.Errorf("swept %v", swept)
	}
	if err := r.renew("left", 0, now.Add(time.Hour)); err == nil || !strings.Contains(err.Error(), "ran out of its lease") {
		t.Errorf("renewing what was swept: %v", err)
	}
	if err := r.renew("kept", 7, now.Add(time.Hour)); sqlstate.CodeOf(err) != sqlstate.UndefinedObject {
		t.Errorf("renewing a fragment that is not there: %v", err)
	}
	if _, _, err := r.claim("kept", 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	if err := r.renew("kept", 0, now.Add(time.Hour)); sqlstate.CodeOf(err) != sqlstate.ObjectInUse {
		t.Errorf("renewing what is being read: %v", err)
	}
}

func TestRegistryHasAReserveForSmallFragments(t *testing.T) {
	t.Parallel()
	r := newRegistry(16, time.Now)
	small, large := &fragment{plan: &planner.Fragment{}}, &fragment{plan: &planner.Fragment{EstimatedBytes: smallOutput + 1}}
	if alone, both := r.limitFor([]*fragment{small}), r.limitFor([]*fragment{small, large}); alone != 18 || both != 16 {
		t.Errorf("the limit is %d for a small fragment, and %d with a large one", alone, both)
	}
}

func TestRegistryKeepsAShareForEachUser(t *testing.T) {
	t.Parallel()
	r := newRegistry(64, time.Now)
	fill := func(user string) (queries int) {
		for registeredFor(r, user, fmt.Sprint(user, queries), 4, time.Time{}) == nil {
			queries++
		}
		return queries
	}
	if first, second := fill("analyst"), fill("board"); first != 18 || second != 6 {
		t.Errorf("the first user registers %d queries, and the second %d", first, second)
	}
}
