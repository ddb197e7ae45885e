package cluster

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/stmtstate"
	"skein/internal/base/clocksync"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// fakeGroup is a meta group of one worker. The gateway's copy follows it only by a refresh.
type fakeGroup struct {
	snapshots
	clock   *Clock
	version atomic.Uint64
	down    atomic.Bool
	asked   atomic.Int64
	offsets atomic.Pointer[[]time.Duration] // of the first clocks of three workers, instead of the one right clock
}

func (g *fakeGroup) Current() *Snapshot  { return g.current() }
func (g *fakeGroup) Refusal() error      { return nil }
func (g *fakeGroup) incompatible() error { return nil }
func (g *fakeGroup) addresses() []string { return []string{"worker"} }

func (g *fakeGroup) readClocks(context.Context, time.Duration) {
	now := time.Now()
	if offsets := g.offsets.Load(); offsets != nil {
		for i, offset := range *offsets {
			g.clock.record(threeWorkers(), catalog.NodeID(i+1), clocksync.ReadingOfWall(now.Add(offset)), now, now)
		}
		return
	}
	g.clock.record(&metastore.MetaSnapshot{Nodes: []metastore.NodeInfo{{ID: 1}}}, 1, clocksync.ReadingOfWall(now), now, now)
}

func (g *fakeGroup) MetaAt(_ context.Context, _ []string, _ metastore.Request, reply any) error {
	g.asked.Add(1)
	reply.(*metastore.TableReply).Version = g.version.Load()
	return nil
}

func (g *fakeGroup) refreshAt(context.Context, []string, bool) error {
	if g.down.Load() {
		return flightproto.WithReason(flightproto.Unavailable, sqlstate.New(sqlstate.ConnectionFailure, "down"))
	}
	g.latest.Store(newSnapshot(&metastore.MetaSnapshot{Version: g.version.Load()}, nil))
	return nil
}

// withLease runs a test in simulated time.
func withLease(t *testing.T, test func(*testing.T, *Lease, *fakeGroup)) {
	synctest.Test(t, func(t *testing.T) {
		var tasks sync.WaitGroup
		defer tasks.Wait()
		life, stop := context.WithCancel(t.Context())
		defer stop()
		group, log := &fakeGroup{clock: newClock(Config{})}, slog.New(slog.DiscardHandler)
		group.latest.Store(newSnapshot(&metastore.MetaSnapshot{}, nil))
		lease := newLease(life, &tasks, group, group.clock, log)
		group.readClocks(life, 0)
		lease.start()
		test(t, lease, group)
	})
}

func TestLeaseSavesRequestsUntilItEnds(t *testing.T) {
	withLease(t, func(t *testing.T, lease *Lease, group *fakeGroup) {
		for version := range uint64(3) {
			group.version.Store(version + 1)
			time.Sleep(time.Minute) // on the fake clock, until the renewals have stopped
			before := group.asked.Load()
			for range 100 {
				if err := lease.Confirm(t.Context(), stmtstate.None); err != nil || group.Current().Version() != version+1 {
					t.Fatalf("version %d: %v", group.Current().Version(), err)
				}
			}
			if n := group.asked.Load() - before; n != 1 {
				t.Errorf("100 statements needed %d requests", n)
			}
			time.Sleep(time.Minute) // on the fake clock, until the lease has ended
		}
	})
}

func TestLostQuorumLetsReadsPassAndRefusesWrites(t *testing.T) {
	withLease(t, func(t *testing.T, lease *Lease, group *fakeGroup) {
		group.down.Store(true)
		if err := lease.Confirm(t.Context(), stmtstate.None); err != nil || !lease.Unconfirmed() || lease.Waived() != 1 {
			t.Errorf("a read: %v, waived %d times", err, lease.Waived())
		}
		if err := lease.Confirm(t.Context(), stmtstate.State{Writes: true}); sqlstate.CodeOf(err) != sqlstate.ConnectionFailure {
			t.Errorf("a write: %v", err)
		}
		if err := lease.CloseCatalog(t.Context(), stmtstate.None, lease.clock.Now()); sqlstate.CodeOf(err) != sqlstate.CannotConnectNow {
			t.Errorf("closing the catalog: %v", err)
		}
		group.down.Store(false)
		if err := lease.Confirm(t.Context(), stmtstate.State{Writes: true}); err != nil || lease.Unconfirmed() {
			t.Errorf("a write after the quorum is back: %v", err)
		}
	})
}

func TestDisputedTimeWithholdsTheLease(t *testing.T) {
	withLease(t, func(t *testing.T, lease *Lease, group *fakeGroup) {
		group.offsets.Store(&[]time.Duration{0, time.Hour})
		time.Sleep(clocksync.Validity) // on the fake clock, until the first reading has expired
		if err := lease.Confirm(t.Context(), stmtstate.None); err != nil || lease.Waived() != 1 || !strings.Contains(lease.UnconfirmedNotice(), "clocks") {
			t.Errorf("a read: %v, waived %d times, with the notice %q", err, lease.Waived(), lease.UnconfirmedNotice())
		}
		err := lease.Confirm(t.Context(), stmtstate.State{Writes: true})
		if sqlstate.CodeOf(err) != sqlstate.ConnectionFailure || !strings.Contains(err.Error(), "clocks") {
			t.Errorf("a write: %v", err)
		}
		group.offsets.Store(&[]time.Duration{0, time.Hour, 0})
		if err := lease.Confirm(t.Context(), stmtstate.State{Writes: true}); err != nil || lease.clock.Lead() > time.Second {
			t.Errorf("a write after the third worker has answered: %v, with a lead of %v", err, lease.clock.Lead())
		}
	})
}

func TestTimestampFromADisputeGetsANotice(t *testing.T) {
	withLease(t, func(t *testing.T, lease *Lease, group *fakeGroup) {
		group.offsets.Store(&[]time.Duration{0, time.Hour})
		group.readClocks(t.Context(), 0)
		early := lease.clock.Now()
		group.offsets.Store(&[]time.Duration{0, time.Hour, time.Hour}) // The renewal hears the third worker.
		if err := lease.ConfirmAt(t.Context(), stmtstate.None, early); err != nil || lease.Unconfirmed() {
			t.Fatalf("the renewal has failed: %v", err)
		}
		if lease.Waived() == 0 || !strings.Contains(lease.UnconfirmedNotice(), "clocks") {
			t.Errorf("a read an hour early is waived %d times, with the notice %q", lease.Waived(), lease.UnconfirmedNotice())
		}
	})
}

func TestDisputeEndsAValidLease(t *testing.T) {
	withLease(t, func(t *testing.T, lease *Lease, group *fakeGroup) {
		writes := stmtstate.State{Writes: true}
		if err := lease.Confirm(t.Context(), writes); err != nil {
			t.Fatal(err)
		}
		group.offsets.Store(&[]time.Duration{0, time.Hour})
		group.readClocks(t.Context(), 0)
		if lease.remaining() <= 0 {
			t.Fatal("the lease has ended by itself")
		}
		if err := lease.Confirm(t.Context(), writes); sqlstate.CodeOf(err) != sqlstate.ConnectionFailure {
			t.Errorf("a write: %v", err)
		}
	})
}

func TestSnapshotFromADisputeStaysDoubtful(t *testing.T) {
	withLease(t, func(t *testing.T, lease *Lease, group *fakeGroup) {
		group.offsets.Store(&[]time.Duration{0, time.Hour})
		group.readClocks(t.Context(), 0)
		early := lease.clock.EndMicrosecond()
		if err := lease.clock.CheckSnapshot(early); sqlstate.CodeOf(err) != sqlstate.ConnectionFailure {
			t.Errorf("a backup during the dispute: %v", err)
		}
		group.offsets.Store(&[]time.Duration{0, time.Hour, time.Hour})
		group.readClocks(t.Context(), 0)

		for _, tc := range []struct {
			name     string
			snapshot uint64
			isEarly  bool
		}{{"from the dispute", early, true}, {"after the dispute", lease.clock.Now(), false}} {
			waived := lease.Waived()
			err := lease.ConfirmAt(t.Context(), stmtstate.None, tc.snapshot)
			if err != nil || lease.Waived() != waived { // A waiver would give other sessions a notice too.
				t.Errorf("a read %s: %v, waived %d times", tc.name, err, lease.Waived()-waived)
			}
			if got := lease.clock.MayBeEarly(tc.snapshot); got != tc.isEarly {
				t.Errorf("MayBeEarly of a snapshot %s is %t", tc.name, got)
			}
			err = lease.ConfirmAt(t.Context(), stmtstate.State{Writes: true}, tc.snapshot)
			if tc.isEarly && sqlstate.CodeOf(err) != sqlstate.SerializationFailure || !tc.isEarly && err != nil {
				t.Errorf("a write %s: %v", tc.name, err)
			}
		}
	})
}
