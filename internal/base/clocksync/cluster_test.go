package clocksync

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"skein/catalog"
	"skein/internal/base/hlc"
)

const (
	year = 365 * 24 * time.Hour
	tick = 500 * time.Millisecond
)

// machine is a worker in simulated time.
type machine struct {
	*Clock
	id     catalog.NodeID
	offset time.Duration // of its wall clock
	down   bool
}

func (m *machine) start(stored uint64) {
	m.Clock = Of(NewClock(func() time.Time { return time.Now().Add(m.offset) }, false))
	m.Restore(stored, hlc.TimeOf(stored))
}

type testCluster struct {
	t        *testing.T
	random   *rand.Rand
	members  []catalog.NodeID
	machines []*machine
}

// simulate runs a test on workers whose wall clocks have some offsets.
func simulate(t *testing.T, seed uint64, offsets []time.Duration, test func(*testCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &testCluster{t: t, random: rand.New(rand.NewPCG(seed, 1))}
		for i, offset := range offsets {
			m := &machine{id: catalog.NodeID(i + 1), offset: offset}
			m.start(0)
			c.members, c.machines = append(c.members, m.id), append(c.machines, m)
		}
		test(c)
	})
}

// ping lets a node read a worker's clock, with random delays.
func (c *testCluster) ping(from *Peers, to *machine) {
	if to.down {
		return
	}
	sent := time.Now()
	time.Sleep(time.Duration(c.random.Int64N(int64(300 * time.Microsecond))))
	r := to.Read()
	time.Sleep(time.Duration(c.random.Int64N(int64(300 * time.Microsecond))))
	from.SetMembers(c.members)
	from.Record(to.id, r, sent, time.Now())
}

func (c *testCluster) round(m *machine) {
	for _, other := range c.machines {
		if other != m {
			c.ping(m.Peers, other)
		}
	}
	m.Adjust(Cluster{Self: m.id, Members: c.members})
}

func (c *testCluster) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(tick) {
		for _, m := range c.machines {
			if !m.down {
				c.round(m)
			}
		}
	}
}

// expect checks the offsets of all running workers' times from the true time.
func (c *testCluster) expect(wall, physical time.Duration) {
	c.t.Helper()
	const slack = 5 * time.Millisecond
	for _, m := range c.machines {
		gotWall, gotPhysical := time.Until(m.Wall()), time.Until(m.Physical())
		if !m.down && (!m.IsSet() || (gotWall-wall).Abs() > slack || (gotPhysical-physical).Abs() > slack) {
			c.t.Errorf("node %d has the offsets %v and %v, want %v and %v", m.id, gotWall, gotPhysical, wall, physical)
		}
	}
}

func TestOneWrongClockMovesNothing(t *testing.T) {
	for _, size := range []time.Duration{20 * time.Millisecond, time.Second, 15 * time.Second, year} {
		for _, offset := range []time.Duration{size, -size} {
			simulate(t, 1, []time.Duration{offset, 0, 0}, func(c *testCluster) {
				c.run(2 * time.Second)
				for i, m := range c.machines { // Each is wrong in turn, without a pause in between.
					m.offset = offset
					for range 10 {
						c.run(tick)
						c.expect(0, 0)
					}
					for j, other := range c.machines {
						if _, wrong := other.Offset(); wrong != (i == j && size > Tolerance) {
							t.Errorf("node %d is off by %v, and node %d counts as wrong: %t", m.id, offset, other.id, wrong)
						}
					}
					m.offset = 0
				}
			})
		}
	}
}

func TestClockIsNotSetWithoutAMajority(t *testing.T) {
	simulate(t, 1, []time.Duration{year, 0, 0}, func(c *testCluster) {
		stored, lone := hlc.TimestampOf(time.Now().Add(-time.Hour)), c.machines[0]
		lone.start(stored)
		c.machines[1].down, c.machines[2].down = true, true
		c.run(time.Minute)
		if now := lone.hybrid.Now(); lone.IsSet() || now <= stored || now > stored+1000 || lone.Wall().After(time.Now()) {
			t.Errorf("alone, the worker has the timestamp %v and the time %v", hlc.TimeOf(now), lone.Wall())
		}
		c.machines[1].down = false
		c.run(5 * time.Second)
		c.expect(0, 0)
	})
}

func TestTwoClocksDisagree(t *testing.T) {
	for _, offset := range []time.Duration{year, -year} {
		simulate(t, 1, []time.Duration{0, offset}, func(c *testCluster) {
			for _, m := range c.machines {
				m.start(hlc.TimestampOf(time.Now().Add(-time.Minute)))
			}
			c.run(5 * time.Second)
			c.expect(0, 0)
			if _, wrong := c.machines[1].Offset(); wrong {
				t.Error("a worker withdraws although no majority is against it")
			}
		})
	}
}

func TestVotersDecideWhileMostWorkersAreDown(t *testing.T) {
	simulate(t, 1, make([]time.Duration, 7), func(c *testCluster) {
		first, second := c.machines[0], c.machines[1]
		for name, voters := range map[string]int{"two of three voters": 3, "the only voter": 1} {
			first.start(0)
			first.offset, second.offset = 0, 0
			adjustFor := func(d time.Duration) {
				for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(tick) {
					c.ping(first.Peers, second)
					first.Adjust(Cluster{Self: first.id, Members: c.members, Voters: c.members[:voters]})
				}
			}
			patience := votersPatience
			if voters == 1 {
				patience = lonePatience
			}
			if adjustFor(patience - tick); first.IsSet() {
				t.Errorf("%s have not waited for the other workers", name)
			}
			if adjustFor(3 * tick); !first.IsSet() {
				t.Errorf("%s cannot set a clock", name)
			}
			first.offset, second.offset = year, year
			if adjustFor(time.Minute); time.Until(first.Wall()) > time.Second {
				t.Errorf("%s have moved the time", name)
			}
		}
	})
}

func TestStartBetweenTwoWrongClocks(t *testing.T) {
	simulate(t, 1, []time.Duration{year, -time.Minute, 0}, func(c *testCluster) {
		for _, m := range c.machines {
			m.start(hlc.TimestampOf(time.Now()))
		}
		c.machines[2].down = true
		c.run(10 * time.Second)
		if m := c.machines[0]; !m.IsSet() || m.Physical().After(time.Now()) || time.Since(m.Wall()) > 10*time.Second {
			t.Errorf("the time of day is off by %v", time.Until(m.Wall()))
		}
		c.machines[2].down = false
		c.run(10 * time.Second)
		c.expect(0, 0)
	})
}

func TestRestartWithALeadTakesTheRightClock(t *testing.T) {
	simulate(t, 1, []time.Duration{year, 0, 0}, func(c *testCluster) {
		for _, m := range c.machines {
			m.Restore(hlc.TimestampOf(time.Now().Add(time.Hour)), time.Now())
		}
		c.machines[2].down = true
		c.run(10 * time.Second)
		if m := c.machines[0]; !m.IsSet() || time.Until(m.Wall()).Abs() > time.Second {
			t.Errorf("the time of day is off by %v", time.Until(m.Wall()))
		}
		// The history from before the lead stays for its retention, and no longer.
		if lead := c.machines[0].RecentLead(time.Minute); lead < 59*time.Minute || c.machines[0].RecentLead(time.Second) != 0 {
			t.Errorf("the recent lead is %v", lead)
		}
	})
}

// A pause stops both clocks of a machine, while the third worker is down.
func TestPausedWorkerCatchesUp(t *testing.T) {
	simulate(t, 1, []time.Duration{0, 0, 0}, func(c *testCluster) {
		c.run(2 * time.Second)
		paused := c.machines[0]
		paused.down, c.machines[2].down = true, true
		c.run(time.Minute)
		paused.origin, paused.offset, paused.down = paused.origin.Add(time.Minute), -time.Minute, false
		c.run(5 * time.Second)
		c.expect(0, 0)
	})
}

// NTP makes the gateway's monotonic clock 8 % fast or slow.
func TestBoundsWidenWhileAClockIsSlewed(t *testing.T) {
	for _, slew := range []time.Duration{8 * time.Millisecond, -8 * time.Millisecond} {
		simulate(t, 1, []time.Duration{0, 0, 0}, func(c *testCluster) {
			c.run(2 * time.Second)
			g := NewPeers()
			for step := range 100 {
				for i := 0; step%10 == 0 && i < len(c.machines); i++ {
					c.ping(g, c.machines[i])
				}
				time.Sleep(100 * time.Millisecond)
				g.origin = g.origin.Add(slew)
				if now := c.machines[0].Physical(); step >= 10 && (g.Passed().After(now) || g.Ahead().Before(now)) {
					t.Fatalf("step %d: the bounds are %v and %v from the workers' time", step, g.Passed().Sub(now), g.Ahead().Sub(now))
				}
			}
		})
	}
}

// No worker may take an envelope for expired that another has just signed.
func TestEarliestCoversAJump(t *testing.T) {
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		simulate(t, 1, []time.Duration{0, 0, 0}, func(c *testCluster) {
			c.run(2 * time.Second)
			c.machines[0].offset, c.machines[1].offset = step, step
			for range 20 {
				for _, m := range c.machines {
					c.round(m)
					for _, other := range c.machines {
						if late := other.Earliest().Sub(m.Wall()); late > time.Second {
							t.Errorf("node %d checks by a time %v after that of node %d", other.id, late, m.id)
						}
					}
				}
				time.Sleep(tick)
			}
			if left := time.Until(c.machines[2].Earliest()) - step; left.Abs() > time.Second {
				t.Errorf("after the jump, envelopes are checked by a time that is off by %v", left)
			}
		})
	}
}

func TestLeadShrinksAtHalfSpeed(t *testing.T) {
	simulate(t, 1, []time.Duration{0, 0, 0}, func(c *testCluster) {
		c.run(2 * time.Second)
		hlc.Advance(c.machines[0].hybrid, hlc.TimestampOf(time.Now().Add(30*time.Second)))
		began := time.Now()
		c.run(20 * time.Second)
		c.expect(0, 30*time.Second-time.Since(began)/2)
		c.run(41 * time.Second)
		c.expect(0, 0)
	})
}

func TestSingleWorkerFollowsItsClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		offset := time.Hour
		hybrid := NewClock(func() time.Time { return time.Now().Add(offset) }, true)
		adjust := func() { Of(hybrid).Adjust(Cluster{Self: 1, Members: []catalog.NodeID{1}}) }
		adjust()
		ahead := hybrid.Now()
		offset = 0
		for range 120 {
			time.Sleep(tick)
			adjust()
		}
		if passed := hlc.TimeOf(hybrid.Now()).Sub(hlc.TimeOf(ahead)); (passed-30*time.Second).Abs() > 2*precision || time.Until(hybrid.Wall()) != 0 {
			t.Errorf("in a minute, timestamps have advanced by %v, and the time of day is off by %v", passed, time.Until(hybrid.Wall()))
		}
	})
}

// Any clocks step by any amount, and workers and gateways ping at random. Whatever any node has taken for passed must lie
// below each later read of a gateway whose bounds are valid.
func TestReadsLieAboveWhatHasPassed(t *testing.T) {
	sizes := []time.Duration{2 * time.Millisecond, 50 * time.Millisecond, time.Second, time.Minute, year}
	reads := 0
	for seed := range uint64(150) {
		simulate(t, seed, make([]time.Duration, 1+seed%5), func(c *testCluster) {
			gateways := []*Peers{NewPeers(), NewPeers()}
			var passed time.Time
			physical := make([]time.Time, len(c.machines))
			for range 600 {
				m, g := c.machines[c.random.IntN(len(c.machines))], gateways[c.random.IntN(2)]
				size := sizes[c.random.IntN(len(sizes))]
				step := time.Duration(c.random.Int64N(int64(2*size))) - size
				switch roll := c.random.IntN(100); {
				case roll < 2:
					m.offset += step
				case roll < 3:
					for _, m := range c.machines {
						m.offset += step
					}
				case roll < 4:
					hlc.Advance(m.hybrid, hlc.TimestampOf(m.Physical().Add(step)))
				case roll < 50:
					c.round(m)
				case roll < 70:
					c.ping(g, m)
				default:
					time.Sleep(time.Duration(c.random.Int64N(int64(tick))))
				}
				if m.Physical().Before(physical[m.id-1].Add(-time.Microsecond)) {
					t.Fatalf("seed %d: the clock of node %d has gone back", seed, m.id)
				}
				physical[m.id-1] = m.Physical()
				for _, p := range []*Peers{g, m.Peers} {
					if p.ValidFor(0) && p.Passed().After(passed) {
						passed = p.Passed()
					}
				}
				if g.ValidFor(0) {
					reads++
					if g.Ahead().Before(passed) {
						t.Fatalf("seed %d: a read is %v below a time that has passed", seed, passed.Sub(g.Ahead()))
					}
				}
			}
		})
	}
	if reads < 10_000 {
		t.Errorf("only %d reads had valid bounds", reads)
	}
}

func TestGatewayThatReachesOneWorker(t *testing.T) {
	simulate(t, 1, []time.Duration{year, 0, 0}, func(c *testCluster) {
		c.run(5 * time.Second)
		g := NewPeers()
		c.ping(g, c.machines[0])
		if !g.ValidFor(time.Second) || time.Until(g.Ahead()) > 5*time.Millisecond || time.Since(g.Passed()) > 5*time.Millisecond {
			t.Errorf("the bounds are %v and %v from the true time", time.Until(g.Passed()), time.Until(g.Ahead()))
		}
		if offset := g.Offsets()[1]; (offset - year).Abs() > 5*time.Millisecond {
			t.Errorf("the worker's offset is %v", offset)
		}
		time.Sleep(Validity)
		if g.ValidFor(0) {
			t.Error("the bounds outlast the reading")
		}
	})
}

func TestReplyBeyondTheBoundsExpiresThem(t *testing.T) {
	simulate(t, 1, []time.Duration{0}, func(c *testCluster) {
		c.run(time.Second)
		g := NewPeers()
		c.ping(g, c.machines[0])
		if g.Check(1, time.Now()); !g.ValidFor(0) {
			t.Error("a reply within the bounds has ended them")
		}
		if g.Check(1, time.Now().Add(time.Minute)); g.ValidFor(0) { // The gateway's machine was suspended.
			t.Error("the bounds are still valid")
		}
	})
}

// Workers of release 0.6 follow their own clocks.
func TestMajorityOfReleasedWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, now := NewPeers(), time.Now()
		hear := func(id catalog.NodeID, offset time.Duration) { g.Record(id, ReadingOfWall(now.Add(offset)), now, now) }
		g.SetMembers([]catalog.NodeID{1, 2, 3, 4})
		const later = time.Hour + 5*time.Second
		for id, offset := range map[catalog.NodeID]time.Duration{1: time.Hour, 2: time.Hour, 3: later, 4: later} {
			hear(id, offset)
		}
		if time.Until(g.Passed()) != time.Hour || time.Until(g.Ahead()) < later {
			t.Errorf("four workers give the bounds %v and %v", time.Until(g.Passed()), time.Until(g.Ahead()))
		}
		g.SetMembers([]catalog.NodeID{1, 2, 3}) // A removed worker is no part of a majority.
		hear(1, time.Hour)
		if time.Until(g.Ahead()) > time.Hour+time.Millisecond {
			t.Errorf("a majority has not passed %v", time.Until(g.Ahead()))
		}
		hear(1, 3*time.Hour) // A clock that was set is followed.
		if time.Until(g.Passed()) != later {
			t.Errorf("a majority has passed %v", time.Until(g.Passed()))
		}
	})
}
