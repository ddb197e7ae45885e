package cluster

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"skein/catalog"
	"skein/internal/base/clocksync"
	"skein/internal/base/compat"
	"skein/internal/base/hlc"
	"skein/internal/metastore"
)

// hear lets a clock hear of a worker whose clock has an offset, in a cluster whose only worker is node 1.
func hear(c *Clock, id catalog.NodeID, offset time.Duration) {
	meta := &metastore.MetaSnapshot{Nodes: []metastore.NodeInfo{{ID: 1, FlightAddress: "worker", State: metastore.NodeActive}}}
	now := time.Now()
	c.record(meta, id, clocksync.ReadingOfWall(now.Add(offset)), now, now)
}

func TestClockFollowsRegisteredWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, ahead := newClock(Config{}), time.Now().Add(100*time.Millisecond)
		if hear(c, 2, 100*time.Millisecond); c.Now() >= hlc.TimestampOf(ahead) {
			t.Error("the clock followed a worker that has not registered")
		}
		if hear(c, 1, 100*time.Millisecond); c.Now() < hlc.TimestampOf(ahead) {
			t.Error("a read would lie below the worker's clock")
		}
		began, commit := time.Now(), hlc.TimestampOf(ahead.Add(20*time.Millisecond))
		cancelled, cancel := context.WithCancel(t.Context())
		cancel() // A statement that is cancelled after its commit still succeeds, so it must wait too.
		if !c.AwaitVisible(cancelled, commit) || time.Since(began) < 20*time.Millisecond || c.Now() <= commit {
			t.Errorf("the commit was acknowledged after %s of simulated time", time.Since(began))
		}
	})
}

func TestClockIgnoresItsMachine(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for _, offset := range []time.Duration{-year, -30 * time.Second, 50 * time.Millisecond, year} {
		synctest.Test(t, func(t *testing.T) {
			c := newClock(Config{Wall: func() time.Time { return time.Now().Add(offset) }})
			if c.Now(); c.Expiry().Unix() != 0 {
				t.Errorf("%v: before any worker has answered, data expires by %v", offset, c.Expiry())
			}
			hear(c, 1, 0)
			for name, got := range map[string]time.Time{"timestamp": hlc.TimeOf(c.Now()), "now()": c.Present(), "expiry": c.Expiry()} {
				if time.Since(got).Abs() > 2*time.Millisecond {
					t.Errorf("%v: the %s is off by %v", offset, name, time.Until(got))
				}
			}
		})
	}
}

func TestClockDropsNoTimestamp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, floor := newClock(Config{}), hlc.TimestampOf(time.Now().Add(time.Hour))
		hear(c, 1, 0)
		if err := c.Follow(floor); err == nil || c.Now() > floor {
			t.Errorf("beside a worker of release 0.6, the gateway follows a clock an hour ahead, with error %v", err)
		}
		worker, now := clocksync.Of(clocksync.NewClock(time.Now, true)), time.Now()
		c.workers.Record(1, worker.Read(), now, now)
		if c.Observe(floor); c.Now() <= floor {
			t.Error("a transaction would commit below a participant's floor")
		}
		if time.Since(c.Present()).Abs() > time.Millisecond || time.Since(c.Expiry()).Abs() > time.Millisecond {
			t.Errorf("now() is %v, and data expires by %v", c.Present(), c.Expiry())
		}
		if c.AwaitVisible(t.Context(), floor) {
			t.Error("a commit is acknowledged although no worker has passed it")
		}
	})
}

// threeWorkers returns the metadata of a cluster whose upgrade is not finalized.
func threeWorkers() *metastore.MetaSnapshot {
	return &metastore.MetaSnapshot{Nodes: []metastore.NodeInfo{{ID: 1}, {ID: 2}, {ID: 3}}}
}

func TestClockDoesNotFollowAReleasedWorkerInSmallSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClock(Config{})
		hear(c, 1, 0)
		for ahead := time.Second; ahead < time.Minute; ahead += time.Second {
			err := c.Follow(hlc.TimestampOf(time.Now().Add(ahead)))
			if (err != nil) != (ahead > hlc.DefaultMaxAhead) {
				t.Errorf("following a clock that is %v ahead: %v", ahead, err)
			}
		}
		hear(c, 1, -time.Minute)
		if err := c.Follow(c.EndMicrosecond()); err != nil {
			t.Errorf("the clock refuses its own timestamp: %v", err)
		}
	})
}

func TestClockTrustsASilentWorkerOnlyAfterTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, meta, now := newClock(Config{}), threeWorkers(), time.Now()
		upgraded, far := clocksync.Of(clocksync.NewClock(time.Now, true)), hlc.TimestampOf(now.Add(time.Hour))
		c.record(meta, 1, upgraded.Read(), now, now)
		if c.Follow(far) == nil {
			t.Error("the first reply of a worker of release 0.6 moves the clock by an hour")
		}
		meta.Compatibility.Active = int(compat.ClockReports)
		c.record(meta, 1, upgraded.Read(), now, now)
		if err := c.Follow(far); err != nil {
			t.Errorf("after the upgrade: %v", err)
		}
	})
}
