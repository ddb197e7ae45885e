package routing

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"skein/catalog"
	"skein/planner"
)

type replicas = [][]catalog.NodeID

func TestCovers(t *testing.T) {
	for _, c := range []struct {
		tablets replicas
		joins   bool
		want    string
	}{
		{replicas{{2, 1, 3}}, false, "[[2] [1] [3]]"},
		{replicas{{1, 2, 3}, {3, 1, 2}, {3, 2, 1}}, false, "[[3] [1] [2]]"},
		{replicas{{1, 2, 3}, {3, 1}}, false, "[[1] [3]]"}, // Worker 2 lags.
		{replicas{{2, 1, 3}, {6, 4, 5}}, false, "[[2 6] [1 4] [3 5]]"},
		{replicas{{1, 2, 3}, {4, 5, 3}}, false, "[[3] [1 4] [2 5]]"},
		{replicas{{1, 2, 3}, {4, 5, 3}}, true, "[[3]]"},
		{replicas{{1}, {2}}, false, "[]"},
		{replicas{{1, 2}, {}}, false, "[]"},
		{nil, false, "[]"},
	} {
		if got := fmt.Sprint(ChoicesOf(c.tablets, c.joins).Covers); got != c.want {
			t.Errorf("%v: got %s, want %s", c.tablets, got, c.want)
		}
	}
}

func TestCoversAreCompleteAndBounded(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		workers, tablets := 1+random.IntN(80), make(replicas, 1+random.IntN(60))
		for i := range tablets {
			for _, n := range random.Perm(workers)[:min(workers, 2+random.IntN(9))] {
				tablets[i] = append(tablets[i], catalog.NodeID(n+1))
			}
		}
		covers := ChoicesOf(tablets, false).Covers
		for _, cover := range covers {
			tooMany := len(cover) > maxCoverSize || len(covers[0]) > 1 && len(covers) > maxCovers
			if tooMany || len((&search{sets: tablets}).missed(cover)) > 0 {
				t.Fatalf("%v has the covers %v", tablets, covers)
			}
		}
	}
}

// crowded has the workers that other gateways saturate.
type crowded []catalog.NodeID

func (c crowded) Load(node catalog.NodeID) (float64, int) {
	if slices.Contains(c, node) {
		return 1, 4
	}
	return 0, 0
}

// scan reads three tablets, which three workers all have.
func scan(work time.Duration) Query {
	return Query{
		Demand:  planner.Demand{Tablets: []catalog.TabletID{1, 2, 3}, Work: work, Shared: true, Shape: 1},
		Choices: ChoicesOf(replicas{{1, 2, 3}, {2, 1, 3}, {3, 1, 2}}, false),
	}
}

func lookup(nodes ...catalog.NodeID) Query {
	return Query{Demand: planner.Demand{Tablets: []catalog.TabletID{1}}, Choices: ReplicasOf(nodes)}
}

// shares runs 3,000 queries from some clients, and returns the percentage that each cover gets. Those on the paused cover never end.
func shares(t *testing.T, q Query, clients int, others crowded, paused int) []int {
	counts := make([]int, len(q.Covers))
	synctest.Test(t, func(*testing.T) {
		b, running := new(Balancer), make([]*Route, clients)
		for i := range 3000 {
			time.Sleep(time.Millisecond)
			running[i%clients].Release()
			r := b.Route(q, others)
			if r.Cover >= 0 {
				counts[r.Cover]++
			}
			if r.Cover != paused {
				running[i%clients] = r
			}
		}
	})
	for i := range counts {
		counts[i] /= 30
	}
	return counts
}

func TestLoadDecides(t *testing.T) {
	const none, medium = 99, 20 * time.Millisecond
	written := lookup(1, 2, 3)
	written.Written = true
	for name, c := range map[string]struct{ got, want []int }{
		"a lone client":             {shares(t, scan(time.Millisecond), 1, nil, none), []int{100, 0, 0}},
		"two clients":               {shares(t, scan(time.Microsecond), 2, nil, none), []int{33, 33, 33}},
		"five replicas":             {shares(t, lookup(1, 2, 3, 4, 5), 8, nil, none), []int{20, 20, 20, 20, 20}},
		"a written tablet":          {shares(t, written, 8, nil, none), []int{100, 0, 0}},
		"a paused worker":           {shares(t, lookup(1, 2, 3), 8, nil, 0), []int{0, 50, 50}},
		"a leader that others load": {shares(t, lookup(1, 2, 3), 1, crowded{1}, none), []int{20, 40, 40}},
		"a lone scan":               {shares(t, scan(medium), 1, nil, none), []int{0, 0, 0}},
		"concurrent scans":          {shares(t, scan(medium), 8, nil, none), []int{33, 33, 33}},
		"scans of other gateways":   {shares(t, scan(medium), 1, crowded{1, 2, 3}, none), []int{33, 33, 33}},
		"long scans":                {shares(t, scan(time.Minute), 8, nil, none), []int{0, 0, 0}},
	} {
		if !slices.EqualFunc(c.got, c.want, func(a, b int) bool { return max(a-b, b-a) <= 3 }) {
			t.Errorf("%s: the covers get %v %%, want %v", name, c.got, c.want)
		}
	}
}

func TestOnlyAUsersOwnWorkMakesAClusterBusy(t *testing.T) {
	b := new(Balancer)
	route := func(user string) *Route {
		q := scan(100 * time.Millisecond)
		q.User, q.HasRivals = user, true
		return b.Route(q, crowded{1, 2, 3})
	}
	routes := []*Route{route("analyst"), route("analyst"), route("analyst"), route("board")}
	var covered []bool
	for _, r := range routes {
		covered = append(covered, r.Cover >= 0)
		r.Release()
	}
	if !slices.Equal(covered, []bool{false, true, true, false}) || len(b.work) != 0 {
		t.Errorf("whether the queries take covers: %v, and the work that is left: %v", covered, b.work)
	}
}

func TestHotQueriesKeepTheirCover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, q, random := new(Balancer), scan(time.Microsecond), rand.New(rand.NewPCG(1, 2))
		last, moves := map[uint64]int{}, 0
		for range 10_000 {
			time.Sleep(200 * time.Microsecond)
			q.Key = random.Uint64N(90)
			r := b.Route(q, crowded{1, 2, 3})
			if r.Release(); r.Cover != last[q.Key] {
				last[q.Key], moves = r.Cover, moves+1
			}
		}
		if moves > 1000 {
			t.Errorf("%d of 10000 queries ran elsewhere than the last one with their constants", moves)
		}
	})
}

func TestDurationsCorrectEstimates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := new(Balancer)
		covered := func(estimate, takes time.Duration) bool {
			r := b.Route(scan(estimate), crowded{})
			time.Sleep(takes)
			r.End(true)
			return r.Cover >= 0
		}
		for i := 0; !covered(time.Second, time.Millisecond); i++ {
			if i == 10 {
				t.Fatal("a query that is always quick stays on all workers")
			}
		}
		if covered(time.Minute, time.Minute) || covered(time.Second, time.Millisecond) {
			t.Error("a query that has turned long stays on a cover")
		}
		if !covered(time.Millisecond, time.Second) || covered(time.Millisecond, time.Millisecond) || !covered(time.Millisecond, 0) {
			t.Error("a low estimate must be raised after a long execution, and until a quick one")
		}
	})
}
