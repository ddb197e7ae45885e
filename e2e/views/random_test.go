package views

import (
	"cmp"
	"flag"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

var (
	firstSeed = flag.Uint64("views.seed", 0, "the first seed; 0 gives each test its own")
	seeds     = flag.Uint64("views.seeds", 0, "the number of seeds; 0 chooses it by -short")
	attempts  = flag.Int("views.shrink", 30, "the most scenarios to try for a smaller failure")
)

func TestRandomViewsOnOneNode(t *testing.T) { randomViews(t, startNode, 1, 3) }

func TestRandomViewsOnThreeWorkers(t *testing.T) { randomViews(t, startCluster, 1001, 2) }

func TestRandomViewsAtSmallestThresholds(t *testing.T) {
	t.Parallel()
	harness.ShrinkThresholds(t)
	t.Run("node", func(t *testing.T) { randomViews(t, startNode, 2001, 2) })
	t.Run("cluster", func(t *testing.T) {
		testtier.LongSequential(t)
		randomViews(t, startCluster, 3001, 1)
	})
}

func randomViews(t *testing.T, start func(*testing.T) *database, first, count uint64) {
	t.Parallel()
	views, rounds, kills := 8, 9, true
	if testtier.Reduced(t) {
		views, rounds, kills, count = 6, 6, false, 1
	}
	db, first := start(t), cmp.Or(*firstSeed, first)
	var counts tally
	for seed := first; seed < first+cmp.Or(*seeds, count); seed++ {
		s := generate(seed, views, rounds, kills)
		if err := play(t, db, s, &counts); err != nil {
			t.Errorf("seed %d: %v", seed, err)
			s, err = shrink(s, err, *attempts, func(s scenario) error { return play(t, db, s, new(tally)) })
			t.Logf("shrunk: %v\n%s", err, s.script())
		}
	}
	t.Logf("%+v", counts)
	if !t.Failed() && (counts.effective < counts.refreshes/10 || counts.effective == 0 || counts.splits == 0) {
		t.Error("the scenarios have exercised too little")
	}
}
