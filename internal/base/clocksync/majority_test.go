package clocksync

import (
	"testing"
	"testing/synctest"
	"time"

	"skein/catalog"
)

// hearReleased returns the Peers of a node that has heard the first workers of some members, all of release 0.6.
func hearReleased(members int, offsets ...time.Duration) *Peers {
	g, now := NewPeers(), time.Now()
	g.SetMembers([]catalog.NodeID{1, 2, 3, 4, 5}[:members])
	for i, offset := range offsets {
		g.Record(catalog.NodeID(i+1), ReadingOfWall(now.Add(offset)), now, now)
	}
	return g
}

func TestReleasedWorkerThatIsFarAhead(t *testing.T) {
	const far = 30 * time.Second
	for name, c := range map[string]struct {
		members  int
		offsets  []time.Duration
		ahead    time.Duration
		disputed bool
	}{
		"the third is silent":                 {3, []time.Duration{0, far}, 0, true},
		"the wrong one answers first":         {3, []time.Duration{far, 0}, 0, true},
		"this machine agrees with neither":    {3, []time.Duration{year, year + far}, year, true},
		"the third is right":                  {3, []time.Duration{0, far, 0}, 0, false},
		"the third is ahead too":              {3, []time.Duration{0, far, far}, far, false},
		"all differ":                          {3, []time.Duration{0, far, 2 * far}, far, false},
		"the other is behind":                 {3, []time.Duration{-far, 0}, 0, false},
		"it is not far":                       {3, []time.Duration{0, 5 * time.Second}, 5 * time.Second, false},
		"both of two are in every majority":   {2, []time.Duration{far, 0}, 0, false},
		"two of four meet every majority":     {4, []time.Duration{0, far, 0}, 0, false},
		"two of five do not":                  {5, []time.Duration{0, far, 0}, 0, true},
		"three of five outvote the wrong one": {5, []time.Duration{0, far, 0, 0}, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := hearReleased(c.members, c.offsets...)
			if ahead := time.Until(g.Ahead()).Truncate(time.Millisecond); ahead != c.ahead {
				t.Errorf("%s: timestamps are %v ahead, want %v", name, ahead, c.ahead)
			}
			if g.Disputed() != c.disputed || g.ValidFor(time.Second) == c.disputed {
				t.Errorf("%s: disputed is %t, and valid is %t", name, g.Disputed(), g.ValidFor(time.Second))
			}
		})
	}
}

// Whatever the silent workers show, a node with undisputed bounds reads above all that another node has seen passed.
func TestUndisputedBoundsHoldForAnySilentClock(t *testing.T) {
	choices := []time.Duration{-30 * time.Second, 0, 6 * time.Second, 30 * time.Second}
	synctest.Test(t, func(t *testing.T) {
		var try func(members int, offsets []time.Duration)
		try = func(members int, offsets []time.Duration) {
			if len(offsets) < members {
				for _, offset := range choices {
					try(members, append(offsets, offset))
				}
				return
			}
			passed := hearReleased(members, offsets...).Passed()
			for heard := quorumOf(members); heard <= members; heard++ {
				if reader := hearReleased(members, offsets[:heard]...); !reader.Disputed() && reader.Ahead().Before(passed) {
					t.Errorf("with the first %d of %v, a read lies %v below a commit", heard, offsets, passed.Sub(reader.Ahead()))
				}
			}
		}
		for members := 1; members <= 5; members++ {
			try(members, nil)
		}
	})
}

func TestOnlyAMajoritySettlesADispute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := hearReleased(3, 0, time.Minute)
		time.Sleep(Validity) // on the fake clock, until the readings have expired
		for _, id := range []catalog.NodeID{1, 3} {
			now := time.Now()
			if g.Record(id, ReadingOfWall(now), now, now); g.Disputed() != (id == 1) {
				t.Errorf("after the answer of node %d, disputed is %t", id, g.Disputed())
			}
		}
	})
}

func TestUpgradedWorkerSettlesADispute(t *testing.T) {
	simulate(t, 1, []time.Duration{0, 0, 0}, func(c *testCluster) {
		c.run(5 * time.Second)
		g := hearReleased(3, time.Minute)
		c.ping(g, c.machines[1])
		if g.Disputed() || !g.ValidFor(time.Second) || time.Until(g.Ahead()) > 5*time.Millisecond {
			t.Errorf("disputed is %t, and timestamps are %v ahead", g.Disputed(), time.Until(g.Ahead()))
		}
	})
}

func TestUpgradedWorkerPassesOnADispute(t *testing.T) {
	simulate(t, 1, []time.Duration{0, 0, 0}, func(c *testCluster) {
		c.run(5 * time.Second)
		upgraded, g := c.machines[0], NewPeers()
		time.Sleep(Validity) // on the fake clock, until the readings have expired
		for _, id := range []catalog.NodeID{2, 3} {
			now := time.Now()
			upgraded.Record(id, ReadingOfWall(now.Add(time.Minute)), now, now)
			upgraded.Adjust(Cluster{Self: upgraded.id, Members: c.members})
			if c.ping(g, upgraded); g.Disputed() != (id == 2) {
				t.Errorf("after the worker has heard node %d, disputed is %t", id, g.Disputed())
			}
		}
		if time.Until(g.Ahead()) < time.Minute {
			t.Errorf("a majority is a minute ahead, and timestamps only %v", time.Until(g.Ahead()))
		}
	})
}

func TestSilentWorkerMayRunTheLastRelease(t *testing.T) {
	simulate(t, 1, []time.Duration{0, 0, 0}, func(c *testCluster) {
		c.run(5 * time.Second)
		g := NewPeers()
		for i, m := range c.machines {
			if c.ping(g, m); g.AllAgree() != (i == 2) {
				t.Errorf("after %d answers, all agree: %t", i+1, g.AllAgree())
			}
		}
	})
}
