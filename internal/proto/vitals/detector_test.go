package vitals

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skein/catalog"
)

// scenario has the faults of a cluster, as functions of the time since they began.
type scenario struct {
	nodes   catalog.NodeID
	blocked func(Link, time.Duration) bool
	pending func(catalog.NodeID, time.Duration) time.Duration
	want    []catalog.NodeID // withdraw within 5 s, and stay so
	// races allows other nodes to withdraw until the reports of all broken links have arrived.
	races        bool
	savedPerTick int64
}

// run ticks the detectors in a random order, each with its own phase of pings and of writes.
func (s scenario) run(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	detectors, reports, phases := map[catalog.NodeID]*Detector{}, map[catalog.NodeID]Report{}, map[catalog.NodeID]time.Duration{}
	for node := catalog.NodeID(1); node <= s.nodes; node++ {
		detectors[node], phases[node] = NewDetector(node), time.Duration(rng.IntN(5))*Tick
	}
	order := slices.Sorted(maps.Keys(detectors))
	for now := -5 * time.Second; now < 30*time.Second; now += Tick {
		passes := func(l Link) bool {
			return (now+phases[l.From])%PingEvery == 0 && (now < 0 || s.blocked == nil || !s.blocked(l, now))
		}
		rng.Shuffle(len(order), func(i, k int) { order[i], order[k] = order[k], order[i] })
		for _, node := range order {
			heard, pending := map[catalog.NodeID]bool{}, time.Duration(0)
			for _, other := range order {
				if other == node {
					continue
				}
				if heard[other] = passes(Link{other, node, Raft}); passes(Link{node, other, Flight}) {
					detectors[node].Answered(other, reports[other])
				}
			}
			if s.pending != nil && now > phases[node] {
				pending = s.pending(node, now-phases[node])
			}
			r, wanted := detectors[node].Tick(Disk{pending, s.savedPerTick * int64(max(now, 0)/Tick)}, heard), slices.Contains(s.want, node)
			reports[node] = r
			if settled := now >= 5*time.Second || !wanted && !s.races; settled && r.Withdrawn != wanted {
				t.Fatalf("seed %d, after %v: %+v", seed, now, r)
			}
		}
	}
}

func only(links ...Link) func(Link, time.Duration) bool {
	return func(l Link, _ time.Duration) bool { return slices.Contains(links, l) }
}

// writesTake gives each node, from 1, writes of some length that follow each other.
func writesTake(lengths ...time.Duration) func(catalog.NodeID, time.Duration) time.Duration {
	return func(node catalog.NodeID, now time.Duration) time.Duration { return now % lengths[node-1] }
}

func TestWhoWithdraws(t *testing.T) {
	const fast, stalled = time.Millisecond, time.Hour
	type ids = []catalog.NodeID
	cut := func(l Link, _ time.Duration) bool { return l.touches(1) && l.touches(2) }
	for name, s := range map[string]scenario{
		"no fault":                 {nodes: 3},
		"a stalled disk":           {nodes: 3, pending: writesTake(stalled, fast, fast), want: ids{1}},
		"a slow disk":              {nodes: 3, pending: writesTake(fast, time.Second, fast), want: ids{2}},
		"a stall among slow disks": {nodes: 3, pending: writesTake(stalled, 600*fast, 600*fast), want: ids{1}},
		"two stalls of five":       {nodes: 5, pending: writesTake(stalled, fast, fast, stalled, fast), want: ids{1, 4}},
		"a busy disk":              {nodes: 3, pending: writesTake(fast, time.Second, fast), savedPerTick: 1 << 20},
		"a stall beside two deaths": {nodes: 5, pending: writesTake(stalled, fast, fast, fast, fast), want: ids{1},
			blocked: func(l Link, _ time.Duration) bool { return l.touches(4) || l.touches(5) }},
		"a cut between two zones": {nodes: 6, want: ids{3, 4}, races: true,
			blocked: func(l Link, _ time.Duration) bool {
				return (l.touches(1) || l.touches(2)) && (l.touches(3) || l.touches(4))
			}},
		"two stalls of three": {nodes: 3, pending: writesTake(stalled, stalled, fast)},
		"one stall of two":    {nodes: 2, pending: writesTake(stalled, fast)},
		"all disks are slow":  {nodes: 3, pending: writesTake(time.Second, 2*time.Second, 3*time.Second)},
		"all disks stall":     {nodes: 3, pending: writesTake(stalled, stalled, stalled)},
		"a stall of two seconds": {nodes: 3, pending: func(node catalog.NodeID, now time.Duration) time.Duration {
			if node == 1 && now <= 2*time.Second {
				return now
			}
			return 0
		}},
		"a stall that blocks a reader": {nodes: 3, pending: writesTake(stalled, fast, fast), want: ids{1},
			blocked: func(l Link, now time.Duration) bool { return l == Link{3, 1, Raft} && now > time.Second }},
		"a cut":                  {nodes: 3, blocked: cut, want: ids{2}},
		"a cut among five":       {nodes: 5, blocked: cut, want: ids{2}},
		"a cut between two":      {nodes: 2, blocked: cut},
		"Raft to the lower id":   {nodes: 3, blocked: only(Link{3, 1, Raft}), want: ids{3}},
		"Raft to the higher id":  {nodes: 3, blocked: only(Link{1, 3, Raft}), want: ids{3}},
		"Flight to the lower":    {nodes: 3, blocked: only(Link{3, 1, Flight}), want: ids{3}},
		"Flight to the higher":   {nodes: 3, blocked: only(Link{1, 3, Flight}), want: ids{3}},
		"a closed Raft port":     {nodes: 3, blocked: only(Link{2, 1, Raft}, Link{3, 1, Raft}), want: ids{1}},
		"a closed Flight port":   {nodes: 3, blocked: only(Link{2, 1, Flight}, Link{3, 1, Flight}), want: ids{1}},
		"two cuts of one worker": {nodes: 5, blocked: only(Link{2, 1, Raft}, Link{3, 1, Flight}), want: ids{1}, races: true},
		"a death":                {nodes: 3, blocked: func(l Link, _ time.Duration) bool { return l.touches(1) }},
		"an uneven return": {nodes: 3, blocked: func(l Link, now time.Duration) bool {
			return l.touches(1) && (now < 10*time.Second || l.touches(3) && now < 14*time.Second)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(30) {
				s.run(t, seed)
			}
		})
	}
}

func TestReplyOfAnEarlierRelease(t *testing.T) {
	if r, err := Decode([]byte(`{"version":7}`), 0); err != nil || r.Vitals.Node != 0 || r.Vitals.Withdrawn {
		t.Errorf("%+v, %v", r, err)
	}
}
