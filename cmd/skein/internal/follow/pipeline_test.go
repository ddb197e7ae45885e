package follow

import (
	"context"
	"errors"
	"testing"
	"time"
)

var errBroken = errors.New("a tablet has no leader")

func TestLongFetchKeepsItsHistory(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
		c.busy, c.read = true, slowRead(20, stallTimeout-time.Second)
		from := now()
		c.check(c.step(f))
		c.expectHistory(from, true)
		expect(t, []int64{f.chain.tail.Last.Files[0].Rows}, 20)
	})
}

func TestStalledReadIsRepeatedWithItsHistory(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
		c.busy, c.read = true, slowRead(1, time.Hour)
		from := time.Now()
		if err := c.step(f); !errors.Is(err, errStalled) || time.Since(from) != testInterval+stallTimeout {
			t.Fatalf("after %s: %v", time.Since(from), err)
		}
		c.read = slowRead(1, 0)
		c.check(c.step(f))
		c.expectHistory(from.UnixMicro(), true)
		expect(t, []int64{f.chain.tail.Last.Files[0].Rows}, 1)
	})
}

func TestCallThatCannotBeCancelledLetsGoOfHistory(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
		c.busy, c.read = true, func(ctx context.Context, batch int) (bool, error) {
			if batch > 0 {
				return false, ctx.Err()
			}
			time.Sleep(maxFailingHold + holdLifetime)
			return true, nil
		}
		from := now()
		if err := c.step(f); !errors.Is(err, errStalled) {
			t.Fatal(err)
		}
		c.expectHistory(from, false)
	})
}

// failReads runs a follower for some time, in which each read fails after 90 s.
func (c *fakeCluster) failReads(f *follower, d time.Duration) {
	c.t.Helper()
	c.busy, c.read = true, func(ctx context.Context, _ int) (bool, error) {
		return false, errors.Join(errBroken, sleep(ctx, 90*time.Second))
	}
	for began := time.Now(); time.Since(began) < d; {
		if err := c.step(f); !errors.Is(err, errBroken) {
			c.t.Fatal(err)
		}
	}
}

func TestFailingReadsHoldHistoryForAnHour(t *testing.T) {
	simulate(t, func(_ *testing.T, c *fakeCluster, f *follower) {
		for range 2 { // Each outage has its own hour.
			from := now()
			c.failReads(f, maxFailingHold)
			c.expectHistory(from, true)
			c.failReads(f, 3*time.Minute)
			c.expectHistory(from, false)
			c.read = slowRead(1, 0)
			c.run(2*time.Minute, f)
		}
	})
}

func TestFailingReadsSpareARunningBase(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
		base := c.startBase(f, 2*maxFailingHold, nil)
		c.failReads(f, 2*maxFailingHold+3*time.Minute)
		expect(t, []int64{f.chain.tail.Base.Moment}, base)
		c.expectHistory(base, false)
	})
}

func TestDropEndsAReadThatKeepsFailing(t *testing.T) {
	simulate(t, func(_ *testing.T, c *fakeCluster, f *follower) {
		c.failReads(f, outagePatience/2)
		c.dropped = now()
		c.failReads(f, remedyPatience)
		c.run(time.Minute, f)
		c.expectLogged("gap from", 1)
	})
}

func TestMomentBeforeADropOutlastsAnOutage(t *testing.T) {
	simulate(t, func(_ *testing.T, c *fakeCluster, f *follower) {
		c.dropped = now() + 1000
		c.failReads(f, outagePatience-time.Minute)
		c.read = slowRead(1, 0)
		c.run(time.Minute, f)
		c.expectLogged("gap from", 0)
	})
}
