package ddl

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"skein/catalog"
)

// fakeLocks records its calls, and fails one of them once.
type fakeLocks struct {
	mu      sync.Mutex
	failing string
	calls   []string
}

func (f *fakeLocks) renew(_ context.Context, t *catalog.Table) bool { return f.call("renew " + t.Name) }
func (f *fakeLocks) unlock(_ context.Context, t *catalog.Table) bool {
	return f.call("unlock " + t.Name)
}

func (f *fakeLocks) call(what string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.calls = append(f.calls, what); what != f.failing {
		return true
	}
	f.failing = ""
	return false
}

func (f *fakeLocks) expect(t *testing.T, want ...string) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.calls, want) {
		t.Errorf("calls %q, want %q", f.calls, want)
	}
	f.calls = nil
}

// expectRound advances the fake clock to the next renewal.
func (f *fakeLocks) expectRound(t *testing.T, sorted ...string) {
	t.Helper()
	<-time.After(lockRenewal)
	synctest.Wait()
	slices.Sort(f.calls)
	f.expect(t, sorted...)
}

func (f *fakeLocks) lockTwo(t *testing.T) (releaseA, releaseB func(bool)) {
	s, lock := newLockLeases(f), &catalog.WriteLock{Holder: "txn"}
	return s.keep(t.Context(), &catalog.Table{Name: "a", Lock: lock}), s.keep(t.Context(), &catalog.Table{Name: "b", Lock: lock})
}

func TestAPartialRollbackKeepsOnlyTheOtherLocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeLocks{failing: "unlock a"}
		releaseA, releaseB := f.lockTwo(t)
		f.expectRound(t, "renew a")
		releaseA(false)
		f.expect(t, "renew b", "unlock a")
		f.expectRound(t, "renew b", "unlock a")
		f.expectRound(t, "renew b")
		releaseB(true)
		f.expectRound(t)
	})
}

func TestWhichLocksAreRenewedAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeLocks{failing: "renew a"}
		releaseA, releaseB := f.lockTwo(t)
		f.expectRound(t, "renew a", "renew b")
		f.expectRound(t, "renew b")
		releaseB(true)
		releaseA(true)
		f.expectRound(t)
	})
}
