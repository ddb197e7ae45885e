package querycache

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func put(t *testing.T, c *Cache, key byte, use Tier, bytes int64) {
	t.Helper()
	if _, err := c.Get(t.Context(), Digest{key}, use, func() (*States, error) { return &States{Bytes: bytes - entryOverhead}, nil }); err != nil {
		t.Fatal(err)
	}
}

func TestMergedEntriesCannotEvictThoseThatAreRead(t *testing.T) {
	c := New(10_000)
	for key := range byte(4) {
		put(t, c, key, Read, 1000)
	}
	for key := range byte(100) {
		put(t, c, 100+key, Merged, 1000)
	}
	if stats := c.Stats(); stats.Bytes != 10_000 || stats.Evictions != 94 || !c.Has(Digest{0}) || !c.Has(Digest{199}) {
		t.Errorf("%+v", stats)
	}
	put(t, c, 0, Read, 1000)
	for key := range byte(4) {
		put(t, c, 10+key, Read, 1000)
	}
	if !c.Has(Digest{0}) || c.Has(Digest{1}) || c.Stats().Bytes > c.Size() {
		t.Errorf("the oldest entry should go first: %+v", c.Stats())
	}
	put(t, c, 50, Read, 20_000)
	if c.Has(Digest{50}) || c.Stats().Bytes > c.Size() {
		t.Errorf("an entry beyond the size stays: %+v", c.Stats())
	}
}

func TestOneCallerComputes(t *testing.T) {
	for name, end := range map[string]func() (*States, error){
		"succeeds": func() (*States, error) { return &States{Rows: 1}, nil },
		"fails":    func() (*States, error) { return nil, errors.New("cancelled") },
		"panics":   func() (*States, error) { panic("broken") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, release := New(1<<20), make(chan struct{})
				var all sync.WaitGroup
				all.Go(func() {
					defer func() { _ = recover() }()
					_, _ = c.Get(t.Context(), Digest{}, Read, func() (*States, error) { <-release; return end() })
				})
				synctest.Wait()
				var computed atomic.Int32
				for range 10 {
					all.Go(func() {
						got, err := c.Get(t.Context(), Digest{}, Read, func() (*States, error) { computed.Add(1); return &States{Rows: 1}, nil })
						if err != nil || got.Rows != 1 {
							t.Error(got, err)
						}
					})
				}
				synctest.Wait()
				close(release)
				all.Wait()
				if tookOver := name != "succeeds"; computed.Load() > 1 || (computed.Load() == 1) != tookOver {
					t.Errorf("%d of the waiting callers have computed", computed.Load())
				}
			})
		})
	}
}

func TestAWaitIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, release := New(1<<20), make(chan struct{})
		defer close(release)
		go func() {
			_, _ = c.Get(t.Context(), Digest{}, Read, func() (*States, error) { <-release; return &States{}, nil })
		}()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		own := func() (*States, error) { return &States{Rows: 2}, nil }
		if _, err := c.Get(ctx, Digest{}, Read, own); err == nil {
			t.Error("a cancelled caller keeps waiting")
		}
		if got, err := c.Get(t.Context(), Digest{}, Read, own); err != nil || got.Rows != 2 {
			t.Error(got, err)
		}
	})
}

func TestSightings(t *testing.T) {
	c := New(1)
	first := c.Sight(Digest{1}, "a")
	if c.Sight(Digest{1}, "a").Wanted() {
		t.Error("two fragments of one query count as a repetition")
	}
	if !c.Sight(Digest{1}, "b").Wanted() || !first.Wanted() {
		t.Error("both queries should see the repetition")
	}
	c.Sight(Digest{2}, "a")
	for i := range rememberedSightings {
		c.Sight(Digest{3, byte(i), byte(i >> 8)}, "flood")
	}
	if !c.Sight(Digest{1}, "c").Wanted() || c.Sight(Digest{2}, "b").Wanted() {
		t.Error("a flood should evict only what has not repeated")
	}
	first.GiveUp()
	for range pausedRuns {
		if c.Sight(Digest{1}, "d").Wanted() {
			t.Fatal("the pause ends early")
		}
	}
	if !c.Sight(Digest{1}, "e").Wanted() {
		t.Error("the pause does not end")
	}
}
