package locktable

import (
	"context"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"
)

func rows(owner string, ids ...uint64) *Request {
	return &Request{Owner: owner, Tablet: 1, Rows: *roaring64.BitmapOf(ids...)}
}

// queue starts a request and returns when it waits.
func queue(ctx context.Context, table *Table, r *Request) <-chan bool {
	granted := make(chan bool, 1)
	go func() { granted <- table.Acquire(ctx, r) }()
	for !slices.ContainsFunc(table.Waits(), func(w Wait) bool { return w.Waiter == r.Owner }) {
		runtime.Gosched()
	}
	return granted
}

func TestWaitersAreServedInOrder(t *testing.T) {
	table := New(time.Now)
	if !table.Try(rows("a", 1, 2)) || !table.Try(rows("a", 2)) || table.Try(rows("b", 2, 3)) || !table.Try(rows("x", 3)) {
		t.Fatal("a request is not granted whole or not at all")
	}
	leaving, leave := context.WithCancel(t.Context())
	b, c, d := queue(leaving, table, rows("b", 1)), queue(t.Context(), table, rows("c", 1)), queue(t.Context(), table, rows("d", 1))
	if leave(); <-b {
		t.Error("a cancelled request was granted")
	}
	table.Release(1, "a")
	if want := []Wait{{"d", "c"}}; !<-c || !slices.Equal(table.Waits(), want) {
		t.Errorf("the waits are %v, want %v", table.Waits(), want)
	}
	if table.ReleaseAll("c"); !<-d {
		t.Error("the last waiter was not granted")
	}
}

func TestKeysAndExpiry(t *testing.T) {
	now := time.Unix(0, 0)
	table := New(func() time.Time { return now })
	key := func(owner, key string, transient bool) bool {
		return table.Try(&Request{Owner: owner, Tablet: 1, Keys: [][]byte{[]byte(key)}, Transient: transient})
	}
	if !key("passer", "k", true) || !key("live", "k", false) || key("passer", "k", true) || !key("dead", "l", false) {
		t.Fatal("keys are not locked as asked")
	}
	now = now.Add(time.Minute)
	table.Renew("live")
	table.Expire(time.Second)
	if key("other", "k", false) || !key("other", "l", true) {
		t.Error("only the locks of the silent owner must expire")
	}
	now = now.Add(time.Minute)
	if table.Expire(time.Second); len(table.tablets)+len(table.heard) != 0 {
		t.Errorf("%d tablets and %d owners are left", len(table.tablets), len(table.heard))
	}
}

func TestSharedKeys(t *testing.T) {
	table, key := New(time.Now), [][]byte{[]byte("k")}
	shared := func(owner string) *Request { return &Request{Owner: owner, Tablet: 1, SharedKeys: key} }
	if !table.Try(shared("a")) || !table.Try(shared("b")) {
		t.Fatal("two owners cannot share a key")
	}
	upgrade := queue(t.Context(), table, &Request{Owner: "a", Tablet: 1, Keys: key})
	if want := []Wait{{"a", "b"}}; !slices.Equal(table.Waits(), want) {
		t.Errorf("the waits are %v, want %v", table.Waits(), want)
	}
	if table.ReleaseAll("b"); !<-upgrade || table.Try(shared("c")) {
		t.Error("the only owner that is left has no exclusive lock")
	}
}
