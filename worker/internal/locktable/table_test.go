package locktable

import (
	"context"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/RoaringBitmap/roaring/v2/roaring64"

	"skein/internal/proto/lockmode"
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
	table := New(time.Now, counter())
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
	table := New(func() time.Time { return now }, counter())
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
	if table.Expire(time.Second); len(table.tablets)+len(table.renewedAt) != 0 {
		t.Errorf("%d tablets and %d owners are left", len(table.tablets), len(table.renewedAt))
	}
}

func TestSharedKeys(t *testing.T) {
	table, key := New(time.Now, counter()), [][]byte{[]byte("k")}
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

// counter returns a clock that advances with each reading.
func counter() func() uint64 {
	now := uint64(0)
	return func() uint64 { now++; return now }
}

func shared(owner string, ids ...uint64) *Request {
	r := rows(owner, ids...)
	r.Mode = lockmode.Share
	return r
}

func TestSharedRows(t *testing.T) {
	table := New(time.Now, counter())
	if !table.Try(shared("a", 1)) || !table.Try(shared("b", 1)) || table.Try(rows("c", 1)) {
		t.Fatal("shared locks do not admit just each other")
	}
	upgrade := queue(t.Context(), table, rows("a", 1))
	if table.Release(1, "b"); !<-upgrade || table.Try(shared("b", 1)) {
		t.Error("the last sharer has not got the row for itself")
	}
}

func TestTryEach(t *testing.T) {
	table := New(time.Now, counter())
	table.Try(rows("a", 1, 4, 9))
	table.Try(shared("b", 2))
	candidates := roaring64.BitmapOf(1, 2, 3, 4, 5)
	if busy := table.TryEach(shared("c", 1, 2), candidates).ToArray(); !slices.Equal(busy, []uint64{1, 4}) {
		t.Errorf("a sharer finds %v busy", busy)
	}
	wanted := rows("d", 1, 2, 3)
	if wanted.Open = true; table.HeldOpen(1) {
		t.Error("a committing write counts as an open transaction")
	}
	if busy := table.TryEach(wanted, candidates).ToArray(); !slices.Equal(busy, []uint64{1, 2, 4}) {
		t.Errorf("a writer finds %v busy", busy)
	}
	if missing := table.Missing(rows("d", 1, 2, 3, 5)).ToArray(); !slices.Equal(missing, []uint64{1, 2, 5}) || !table.HeldOpen(1) {
		t.Errorf("the writer lacks %v", missing)
	}
}

func TestReleasedSince(t *testing.T) {
	clock := counter()
	table := New(time.Now, clock)
	before := clock()
	table.Try(rows("a", 1))
	table.Try(shared("a", 2))
	table.ReleaseAll("a")
	after := clock()
	check := func(what string, r *Request, since uint64, want bool) {
		t.Helper()
		if got := table.ReleasedSince(r, since); got != want {
			t.Errorf("%s: %t, want %t", what, got, want)
		}
	}
	check("an exclusive lock", shared("b", 1), before, true)
	check("a shared lock, for a writer", rows("b", 2), before, true)
	check("a shared lock, for a sharer", shared("b", 2), before, false)
	check("another row", rows("b", 3), before, false)
	check("a later snapshot", rows("b", 1), after, false)
	check("before the start", rows("b", 3), 0, true)
	for range keptReleases {
		table.Try(rows("a", 7))
		table.ReleaseAll("a")
	}
	check("a forgotten release", rows("b", 1), before, true)
	check("a remembered time", rows("b", 1), after, false)
	large := rows("a")
	for id := range uint64(maxReleaseBytes) {
		large.Rows.Add(100 + 2*id)
	}
	table.Try(large)
	table.ReleaseAll("a")
	check("a large release", rows("b", 100), clock()-2, true)
}

func TestACheckWaitsOnlyForAChange(t *testing.T) {
	table, locked, check := New(time.Now, counter()), rows("a", 1), rows("b", 1)
	locked.Mode, check.Mode, check.Transient = lockmode.Update, lockmode.Check, true
	if !table.Try(locked) || !table.Try(check) || !table.Try(rows("a", 1)) || table.Try(check) {
		t.Error("a check must pass a row that is only locked, and wait once that is changed")
	}
}

func TestRollbackFreesOnlyTheLocksOfItsSavepoints(t *testing.T) {
	table := New(time.Now, counter())
	lock := func(savepoint, row uint64, key string) {
		r := rows("a", row)
		r.Savepoint, r.Keys = savepoint, [][]byte{[]byte(key)}
		table.Try(r)
	}
	lock(0, 1, "one")
	lock(1, 1, "one")
	lock(1, 2, "two")
	table.Join(Writer{Owner: "a", Tablet: 1, Savepoint: 2})
	table.LockStaged(1, "a", 2)
	lock(3, 3, "three")
	granted := queue(t.Context(), table, rows("b", 2))
	if table.Rollback("a", 1, 2); !<-granted {
		t.Fatal("the waiter was not granted")
	}
	if missing := table.Missing(rows("a", 1, 2, 3)).ToArray(); !slices.Equal(missing, []uint64{2}) {
		t.Errorf("the owner has lost the rows %v", missing)
	}
	if busy := table.BusyKeys(&Request{Owner: "b", Tablet: 1, Keys: [][]byte{[]byte("one"), []byte("two"), []byte("three")}}); !slices.Equal(busy, []uint32{0, 2}) {
		t.Errorf("the keys at %v are still locked", busy)
	}
	if !table.Try(&Request{Owner: "b", Tablet: 1, Transient: true, Writers: true, StagedBy: "a"}) {
		t.Error("the owner is still a writer, or still holds its staged keys")
	}
}

func hashed(owner string, hash byte) *Request {
	return &Request{Owner: owner, Tablet: 1, Keys: [][]byte{{'p', 0, 0, 0, 0, 0, 0, 0, hash}}}
}

func keySet(owner, prefix string, mode lockmode.Mode, hashes ...uint64) *Request {
	return &Request{Owner: owner, Tablet: 1, KeySet: &KeySet{Prefix: []byte(prefix), Hashes: hashes, All: hashes == nil, Mode: mode}}
}

func TestKeySetsConflictLikeTheirKeys(t *testing.T) {
	const share, exclusive = lockmode.KeyShare, lockmode.KeyExclusive
	for name, c := range map[string]struct {
		a, b     *Request
		conflict bool
	}{
		"a key of the set":     {keySet("a", "p", share, 1, 5), hashed("b", 5), true},
		"another key":          {keySet("a", "p", share, 1, 5), hashed("b", 4), false},
		"another prefix":       {keySet("a", "q", exclusive), hashed("b", 5), false},
		"all keys":             {keySet("a", "p", share), hashed("b", 4), true},
		"overlapping sets":     {keySet("a", "p", share, 1, 5), keySet("b", "p", exclusive, 2, 5, 9), true},
		"disjoint sets":        {keySet("a", "p", exclusive, 1, 5), keySet("b", "p", exclusive, 2, 4, 9), false},
		"sets that are shared": {keySet("a", "p", share), keySet("b", "p", share, 2), false},
	} {
		for _, order := range [][2]*Request{{c.a, c.b}, {c.b, c.a}} {
			if table := New(time.Now, counter()); !table.Try(order[0]) || table.Try(order[1]) == c.conflict {
				t.Errorf("%s: with %s first, the conflict is not %t", name, order[0].Owner, c.conflict)
			}
		}
	}
}

func TestARequestForAllKeysDoesNotStarve(t *testing.T) {
	table := New(time.Now, counter())
	table.Try(hashed("early", 1))
	all := queue(t.Context(), table, keySet("load", "p", lockmode.KeyExclusive))
	if !table.Try(hashed("early", 2)) || table.Try(hashed("late", 3)) {
		t.Fatal("exactly the owners that it waits for must pass it")
	}
	if table.ReleaseAll("early"); !<-all {
		t.Error("it was not granted")
	}
}
