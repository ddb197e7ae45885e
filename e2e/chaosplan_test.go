package e2e

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// blow is what befalls a cluster from one moment of a chaos test to another.
type blow struct {
	at, lasts time.Duration
	kind      blowKind
	on        string // a process: a worker "w0" or a gateway "g0"
	peer      string // another one, of blows to links
	amount    time.Duration
}

type blowKind string

// The kinds of blows.
const (
	blowKill    blowKind = "kill"    // the process is killed, and started again in the end
	blowPause   blowKind = "pause"   // it stands still
	blowTurn    blowKind = "turn"    // its clock is ahead by amount, which may be negative
	blowDeaf    blowKind = "deaf"    // it hears of nobody
	blowMute    blowKind = "mute"    // nobody hears of it
	blowIsolate blowKind = "isolate" // both
	blowCut     blowKind = "cut"     // peer hears nothing of it
	blowPart    blowKind = "part"    // nor it of peer
	blowSlow    blowKind = "slow"    // what they send each other takes amount longer
	blowBreak   blowKind = "break"   // their connections end
)

func (b blow) String() string {
	text := fmt.Sprintf("%6.2fs %5.2fs %-7s %s", b.at.Seconds(), b.lasts.Seconds(), b.kind, b.on)
	if b.peer != "" {
		text += " and " + b.peer
	}
	if b.amount != 0 {
		text += fmt.Sprintf(" by %v", b.amount)
	}
	return text
}

// planBlows plans blows to processes and to links, one of each sort at a time, which
// follow from the seed. The last one is over a while before the end.
func planBlows(seed uint64, lasts time.Duration, workers, gateways int) (toProcesses, toLinks []blow) {
	random := rand.New(rand.NewPCG(seed, 0))
	within := func(low, high time.Duration) time.Duration {
		return (low + time.Duration(random.Int64N(int64(high-low)))).Round(time.Millisecond)
	}
	node := func() string {
		n := random.IntN(2*workers + gateways)
		if n < gateways {
			return fmt.Sprintf("g%d", n)
		}
		return fmt.Sprintf("w%d", n%workers)
	}
	worker := func(but string) string {
		for {
			if name := fmt.Sprintf("w%d", random.IntN(workers)); name != but {
				return name
			}
		}
	}
	plan := func(next func() blow) (blows []blow) {
		for at := within(500*time.Millisecond, 2*time.Second); ; {
			b := next()
			b.at = at
			at += b.lasts + within(200*time.Millisecond, 2500*time.Millisecond)
			if b.at+b.lasts > lasts {
				return blows
			}
			blows = append(blows, b)
		}
	}
	toProcesses = plan(func() blow {
		b := blow{on: node(), lasts: within(100*time.Millisecond, 4*time.Second)}
		switch n := random.IntN(8); {
		case n < 3:
			b.kind = blowKill
		case n < 6 || strings.HasPrefix(b.on, "g"):
			b.kind = blowPause
		default:
			b.kind, b.amount = blowTurn, within(-5*time.Second, 5*time.Second)
		}
		return b
	})
	keepTurnsApart(toProcesses)
	toLinks = plan(func() blow {
		b := blow{on: node(), lasts: within(100*time.Millisecond, 5*time.Second)}
		b.kind = []blowKind{blowDeaf, blowMute, blowIsolate, blowCut, blowPart, blowSlow, blowBreak}[random.IntN(7)]
		switch b.kind {
		case blowSlow:
			b.amount = within(time.Millisecond, 200*time.Millisecond)
		case blowBreak:
			b.lasts = 0
		case blowDeaf, blowMute, blowIsolate:
			return b
		}
		b.peer = worker(b.on)
		return b
	})
	return toProcesses, toLinks
}

// clockMemory is a little more than the time for which a gateway relies on a worker's last clock reading.
const clockMemory = 35 * time.Second

// keepTurnsApart moves a turn to the worker of the previous turn, unless that one is long
// over. Fresh reads tolerate steps in a minority of the clocks that a gateway remembers.
func keepTurnsApart(blows []blow) {
	var previous *blow
	for i := range blows {
		if b := &blows[i]; b.kind == blowTurn {
			if previous != nil && b.at < previous.at+previous.lasts+clockMemory {
				b.on = previous.on
			}
			previous = b
		}
	}
}

// planFaults plans exactly n blows, and returns the moment at which the last one is over.
func planFaults(seed uint64, n, workers, gateways int) (toProcesses, toLinks []blow, lasts time.Duration) {
	const longest = 10 * time.Second // above the length of a blow and of the pause before it
	toProcesses, toLinks = planBlows(seed, time.Duration(n)*longest, workers, gateways)
	processes, links := 0, 0
	for range n {
		var b blow
		if toProcesses[processes].at <= toLinks[links].at {
			b = toProcesses[processes]
			processes++
		} else {
			b = toLinks[links]
			links++
		}
		lasts = max(lasts, b.at+b.lasts)
	}
	return toProcesses[:processes], toLinks[:links], lasts
}

func TestPlanFaults(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		for _, n := range []int{1, 2, 1000} {
			processes, links, lasts := planFaults(seed, n, 3, 2)
			all := slices.Concat(processes, links)
			if len(all) != n || slices.ContainsFunc(all, func(b blow) bool { return b.at+b.lasts > lasts }) {
				t.Errorf("seed %d, %d faults: %v in %v", seed, n, all, lasts)
			}
			if n == 1000 && (min(len(processes), len(links)) < 400 || lasts > 35*time.Minute) {
				t.Errorf("seed %d: %d and %d faults in %v", seed, len(processes), len(links), lasts)
			}
		}
	}
}

// The same seed gives the same blows.
func TestPlanBlows(t *testing.T) {
	t.Parallel()
	kinds := map[blowKind]bool{}
	for seed := range uint64(20) {
		processes, links := planBlows(seed, time.Minute, 3, 2)
		again, linksAgain := planBlows(seed, time.Minute, 3, 2)
		if fmt.Sprint(processes, links) != fmt.Sprint(again, linksAgain) {
			t.Fatalf("seed %d gives %v %v and %v %v", seed, processes, links, again, linksAgain)
		}
		for _, blows := range [][]blow{processes, links} {
			for i, b := range blows {
				kinds[b.kind] = true
				if b.at+b.lasts > time.Minute || b.on == b.peer || i > 0 && b.at < blows[i-1].at+blows[i-1].lasts {
					t.Errorf("seed %d: %v", seed, b)
				}
			}
		}
	}
	if len(kinds) != 10 {
		t.Errorf("the kinds are %v", kinds)
	}
}
