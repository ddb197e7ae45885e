package follow

import (
	"testing"
	"time"
)

func TestFollowerThatStaysBehindTakesABase(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
		c.busy, c.read = true, slowRead(1, time.Minute)
		c.check(c.step(f))
		f.BaseEvery = time.Second
		first := f.chain.tail.Base.Moment
		c.run(maxBasePause-3*time.Minute, f)
		expect(t, []int64{f.chain.tail.Base.Moment, f.maintenance.base}, first, 0)
		c.run(5*time.Minute, f)
		if lag := time.Since(time.UnixMicro(f.chain.end())); f.chain.tail.Base.Moment == first || lag < 5*time.Minute {
			t.Fatalf("the follower is %s behind, and has the base %+v", lag, f.chain.tail.Base)
		}
	})
}

func TestBaseAfterAnOutageWaitsForThePresent(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
		time.Sleep(time.Hour)
		back := now()
		c.busy, f.NewBase = true, true
		c.run(2*time.Minute, f)
		if c.expectLogged("base backup has failed", 0); f.chain.tail.Base.Moment < back {
			t.Fatal("there is no base after the outage")
		}
	})
}

func TestOtherFollowersKeepTheHistoryOfABase(t *testing.T) {
	for name, busy := range map[string]bool{"idle": false, "busy": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
				c.busy = busy
				base := c.startBase(f, 6*time.Minute, nil)
				all := []*follower{c.follower(""), c.follower(""), f}
				for _, writer := range all { // Each takes over in turn.
					c.run(90*time.Second, writer)
				}
				c.run(90*time.Second, all...)
				expect(t, []int64{f.chain.tail.Base.Moment}, base)
				c.run(5*time.Minute, all...)
				c.expectHistory(base, false)
				for _, f := range all {
					expect(t, []int64{f.maintenance.base, f.sharedHold()}, 0, 0)
				}
			})
		})
	}
}

func TestBaseCompletesBesideAFollowerThatHasMissedItsStart(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
		other := c.follower("")
		base := c.startBase(f, 3*time.Minute, nil)
		if c.run(8*time.Minute, other, f); f.chain.tail.Base.Moment < base || f.NewBase {
			t.Fatal("no base has completed")
		}
	})
}

func TestHoldOfADeadFollowerEndsWithTheNextBase(t *testing.T) {
	for name, outcome := range map[string]error{"completes": nil, "fails": errBroken} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
				base := c.startBase(f, time.Minute, outcome)
				f.maintenance.cancel()
				f = c.follower("")
				c.run(3*time.Minute, f)
				c.expectHistory(base, false)
				expect(t, []bool{f.chain.tail.Base.Moment > base, f.chain.tail.Last.Hold == 0}, outcome == nil, true)
			})
		})
	}
}

func TestRestartsDoNotPassAHoldOnForEver(t *testing.T) {
	simulate(t, func(t *testing.T, c *fakeCluster, f *follower) {
		base := c.startBase(f, time.Hour, nil)
		for _, kept := range []bool{true, false} {
			f.maintenance.cancel()
			time.Sleep(maxSharedHold / 2)
			f = c.follower("")
			c.run(4*time.Minute, f)
			expect(t, []bool{f.sharedHold() == base, f.sharedHold() == f.maintenance.base}, kept, !kept)
		}
	})
}
