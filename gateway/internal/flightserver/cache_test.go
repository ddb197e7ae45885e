package flightserver

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCacheEvicts(t *testing.T) {
	now := time.Unix(1000, 0)
	c := newCache[int](4, 2, time.Minute)
	c.now = func() time.Time { return now }
	holds := func(after, want string) {
		t.Helper()
		if got := strings.Join(slices.Sorted(maps.Keys(c.entries)), ""); got != want {
			t.Fatalf("after %s the cache holds %q, want %q", after, got, want)
		}
	}
	c.put("a", "", 0, 1)
	c.put("b", "ann", 0, 1)
	c.put("c", "ann", 0, 1)
	c.get("b")
	c.put("d", "ann", 0, 1)
	holds("an owner's third entry", "abd")
	c.put("e", "bob", 0, 1)
	c.put("f", "", 0, 1)
	holds("the fifth entry", "bdef")
	if ids := c.takeOwned("ann"); !slices.Equal(ids, []string{"b", "d"}) {
		t.Errorf("the owner had %q", ids)
	}
	c.put("f", "", 0, cacheBytes+1)
	holds("a large entry", "f")
	c.put("f", "", 0, 1)
	now = now.Add(2 * time.Minute)
	if _, ok := c.get("f"); ok {
		t.Error("an expired entry was returned")
	}
	c.put("g", "", 7, 1)
	holds("two minutes", "g")
	if v, ok := c.take("g"); v != 7 || !ok || c.bytes != 0 || len(c.owned) != 0 {
		t.Errorf("took %d, %t, which leaves %d bytes and %d owners", v, ok, c.bytes, len(c.owned))
	}
}
