package advisorylock

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skein/internal/metastore/advisory"
	"skein/sqlstate"
)

// The clock of a suspended machine stands still, so only the meta group can tell it that its lease has ended.
func TestConfirmDoesNotTrustTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, table, lost := t.Context(), newMemoryStore(), make(chan error, 2)
		c := &Client{life: ctx, store: versioned{table}, trust: leaseTrust, background: new(sync.WaitGroup), log: slog.New(slog.DiscardHandler)}
		var synced uint64
		c.syncVersion = func(_ context.Context, version uint64) error { synced = version; return nil }
		holder, other := c.NewOwner(1, func(err error) { lost <- err }), c.NewOwner(2, func(error) { t.Error("a session without locks was ended") })
		try := func(o *Owner, want bool) {
			t.Helper()
			if taken, _, err := o.Acquire(ctx, Request{}); taken != want || err != nil {
				t.Fatalf("taken: %v, %v", taken, err)
			}
		}
		try(holder, true)
		time.Sleep(3 * leaseTrust)
		try(other, false)
		lease := holder.lease.id
		if err := holder.Confirm(ctx); err != nil || !holder.Active() || other.Active() || synced != 7 {
			t.Fatalf("%v, with the token %q and metadata version %d", err, holder.Token(), synced)
		}
		_, _ = table.update(ctx, advisory.Update{Lease: lease, End: true})
		if err := holder.Confirm(ctx); sqlstate.CodeOf(err) != sqlstate.AdminShutdown || err != <-lost {
			t.Fatalf("after the expiry: %v", err)
		}
		try(other, true)
		if !holder.Active() || holder.Token() != advisory.Token(lease, 0) || holder.Confirm(ctx) == nil {
			t.Error("the next lease has lifted the fence")
		}
		<-other.Close()
		time.Sleep(leaseTrust)
		synctest.Wait()
		if left := table.table.Leases(); left != nil {
			t.Errorf("unused leases: %v", left)
		}
	})
}

// versioned answers as a meta group that is ahead of the gateway's metadata.
type versioned struct{ store }

func (v versioned) update(ctx context.Context, r advisory.Update) (advisory.Outcome, error) {
	outcome, err := v.store.update(ctx, r)
	outcome.Version = 7
	return outcome, err
}

// cutOff is a meta group that answers nothing once cut is set.
type cutOff struct {
	store
	cut atomic.Bool
}

func (s *cutOff) update(ctx context.Context, r advisory.Update) (advisory.Outcome, error) {
	if s.cut.Load() {
		<-ctx.Done()
		return advisory.Outcome{}, ctx.Err()
	}
	return s.store.update(ctx, r)
}

func (s *cutOff) list(ctx context.Context, r advisory.List) ([]*advisory.Claim, error) {
	if s.cut.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.store.list(ctx, r)
}

func TestLosingTheMetaGroupEndsHoldersAndFailsWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, table, lost := t.Context(), &cutOff{store: newMemoryStore()}, make(chan error, 1)
		c := &Client{life: ctx, store: table, trust: leaseTrust, background: new(sync.WaitGroup), log: slog.New(slog.DiscardHandler)}
		c.syncVersion = func(context.Context, uint64) error { return nil }
		holder, waiter := c.NewOwner(1, func(err error) { lost <- err }), c.NewOwner(2, func(error) { t.Error("a session without locks was ended") })
		if taken, _, err := holder.Acquire(ctx, Request{}); !taken || err != nil {
			t.Fatalf("taken: %v, %v", taken, err)
		}
		park := func() func() error { return func() error { return nil } }
		var waiting sync.WaitGroup
		waiting.Go(func() {
			if taken, _, err := waiter.Acquire(ctx, Request{Wait: true, Park: park}); taken || sqlstate.CodeOf(err) != sqlstate.ConnectionFailure {
				t.Errorf("the waiter has taken the lock: %v, %v", taken, err)
			}
		})
		synctest.Wait()
		table.cut.Store(true)
		cut := time.Now()
		err := <-lost
		if sqlstate.CodeOf(err) != sqlstate.AdminShutdown || time.Since(cut) > leaseTrust {
			t.Errorf("the holder is ended after %v with %v", time.Since(cut), err)
		}
		waiting.Wait()
		if taken, _, again := holder.Acquire(ctx, Request{}); taken || again != err {
			t.Errorf("the holder takes its lock again: %v, %v", taken, again)
		}
		if claims, err := c.List(ctx, advisory.List{}); sqlstate.CodeOf(err) != sqlstate.ConnectionFailure {
			t.Errorf("listed %v, %v", claims, err)
		}
	})
}
