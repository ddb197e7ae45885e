package cluster

import (
	"math/rand/v2"
	"testing"
	"time"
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
