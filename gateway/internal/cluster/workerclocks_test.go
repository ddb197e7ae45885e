package cluster

import (
	"math/rand/v2"
	"testing"
	"time"

	"skein/internal/metastore"
)

// Two gateways sample workers with skewed clocks, with arbitrary delays and an arbitrary unreachable minority. A time
// that one gateway considers passed must not be considered ahead by the other.
func TestMajoritiesOfClocksMeet(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		skews := make([]time.Duration, 1+random.IntN(5))
		for i := range skews {
			skews[i] = time.Duration(random.Int64N(int64(time.Second)))
		}
		var gateways [2]*offset
		for g := range gateways {
			clocks, now := newWorkerClocks(), time.Duration(0)
			heard := random.Perm(len(skews))[:len(skews)/2+1+random.IntN(len(skews)-len(skews)/2)]
			for range 3 {
				for _, i := range heard {
					out, back := time.Duration(random.Int64N(5e6)), time.Duration(random.Int64N(5e6))
					clocks.record(string(rune('a'+i)), now+out+skews[i], now, now+out+back, len(skews))
					now += out + back
				}
			}
			gateways[g] = clocks.majority.Load()
		}
		if writer, reader := gateways[0], gateways[1]; writer.least > reader.most {
			t.Fatalf("skews %v: a commit at %v is acknowledged, but a read takes %v", skews, writer.least, reader.most)
		}
	}
}

func TestClockThatWasSetIsFollowed(t *testing.T) {
	clocks := newWorkerClocks()
	clocks.record("a", time.Hour, 0, time.Millisecond, 1)
	clocks.record("a", 2*time.Hour, time.Second, time.Second+time.Millisecond, 1)
	if got, want := clocks.majority.Load(), 2*time.Hour-time.Second; got.least > want || got.most < want || got.most-got.least > 2*time.Millisecond {
		t.Errorf("the offset is %+v, want about %v", got, want)
	}
}

func TestMinorityOfClocksIsNoMajority(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour, time.Hour} {
		clocks, before := newWorkerClocks(), time.Now()
		clocks.record("a", time.Duration(before.Add(skew).UnixNano()), 0, 0, 3)
		if passed, ahead := clocks.bounds(); time.Until(passed) > time.Minute || before.Sub(ahead) > time.Minute {
			t.Errorf("one clock of three with a skew of %s gives the bounds %s and %s", skew, passed, ahead)
		}
	}
}

func TestSlowRepliesOnlyNarrowBounds(t *testing.T) {
	clocks := newWorkerClocks()
	if clocks.record("a", time.Hour, 0, time.Second, 1); clocks.majority.Load() != nil {
		t.Error("a slow reply alone bounds the clock")
	}
	clocks.record("a", time.Hour+time.Second, time.Second, time.Second, 1)
	const day = 24 * time.Hour
	clocks.record("a", time.Hour+day, day, day+time.Second, 1)
	if got := clocks.majority.Load().aged(day + time.Second); got.most-got.least > 2*time.Second {
		t.Errorf("the bounds have drifted to %+v", got)
	}
	if clocks.record("a", 0, 2*day, 2*day, 1); clocks.majority.Load() != nil {
		t.Error("a worker that no longer reports its clock keeps its bounds")
	}
}

func TestRemovedWorkerIsNoPartOfAMajority(t *testing.T) {
	clocks := newWorkerClocks()
	for addr, wall := range map[string]time.Duration{"a": time.Hour, "b": time.Hour, "c": 2 * time.Hour, "removed": 2 * time.Hour} {
		clocks.record(addr, wall, 0, 0, 4)
	}
	clocks.keepOnly([]metastore.NodeInfo{{FlightAddress: "a"}, {FlightAddress: "b"}, {FlightAddress: "c"}})
	clocks.record("a", time.Hour, 0, 0, 3)
	if got := clocks.majority.Load(); got.least != time.Hour {
		t.Errorf("a majority has passed %s, want an hour", got.least)
	}
}

func TestMajorityCountsAllKnownClocks(t *testing.T) {
	clocks := newWorkerClocks()
	for addr, wall := range map[string]time.Duration{"a": time.Hour, "b": time.Hour, "c": 2 * time.Hour, "d": 2 * time.Hour} {
		clocks.record(addr, wall, 0, 0, 3)
	}
	if got := clocks.majority.Load(); got.least > got.most {
		t.Errorf("one majority has passed %s, and another has not passed %s", got.least, got.most)
	}
}
