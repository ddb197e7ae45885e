package archive

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/files/s3test"
	"skein/internal/testing/testtier"
)

var (
	firstSeed       = flag.Uint64("archive.seed", 1, "the first seed")
	seedCount       = flag.Uint64("archive.seeds", 0, "the number of seeds; 0 chooses it by -short")
	stepsPerSeed    = flag.Int("archive.steps", 0, "the changes of definitions for each seed; 0 chooses them by -short")
	restoresPerSeed = flag.Int("archive.restores", 0, "the random moments to restore for each seed; 0 chooses them by -short")
	weed            = flag.String("weed", "", "the weed program of SeaweedFS; make test-seaweedfs sets it")
)

func TestRandomMomentsOnOneNode(t *testing.T) {
	t.Parallel()
	seeds, steps, restores := uint64(4), 110, 8
	if testtier.Reduced(t) {
		seeds, steps, restores = 1, 30, 4
	}
	playSeeds(t, seeds, steps, restores, func(t *testing.T, seed uint64) *database {
		if seed%3 == 0 {
			return startNode(t)
		}
		return startNode(t, "--postgres", "127.0.0.1:0")
	})
}

func TestRandomMomentsOnThreeWorkers(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	playSeeds(t, 1, 70, 8, func(t *testing.T, _ uint64) *database { return startCluster(t) })
}

// playSeeds tries folders and buckets, with and without encryption, in any four consecutive seeds.
func playSeeds(t *testing.T, seeds uint64, steps, restores int, start func(*testing.T, uint64) *database) {
	for seed := *firstSeed; seed < *firstSeed+cmp.Or(*seedCount, seeds); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			s := &scenario{history: newHistory(start(t, seed), seed), location: newFolder(t)}
			faults := []fault{deadFollower, secondFollower, pausedFollower, newBases, killedGateway}
			if s.source.cluster != nil {
				faults = append(faults, deadWorker)
			}
			if seed%2 == 1 {
				server := s3test.Start(t)
				server.PageSize = 100
				s.useBucket(server.URL)
				faults = append(faults, storeOutage, lostReplies)
			}
			if seed%4 < 2 {
				s.location.encrypted()
			}
			s.play(cmp.Or(*stepsPerSeed, steps), faults)
			s.finish()
			s.restoreMoments(cmp.Or(*restoresPerSeed, restores), s.began)
		})
	}
}

// SeaweedFS has its own conditional writes, listings and times of objects.
func TestRandomMomentsInSeaweedFS(t *testing.T) {
	if *weed == "" {
		t.Skip("run make test-seaweedfs")
	}
	const kept = 15 * time.Second
	store, _ := s3test.StartSeaweedFS(t, *weed)
	s := &scenario{history: newHistory(startNode(t), *firstSeed), flags: []string{"--keep-for", kept.String(), "--base-every", "5s"}}
	s.useBucket(store.Endpoint)
	s.location.encrypted()
	s.play(cmp.Or(*stepsPerSeed, 50), []fault{deadFollower, secondFollower, pausedFollower, storeOutage, lostReplies})
	secondFollower.during(s, func() {
		s.follower.await("the expiry of the first moment", func(context.Context) error {
			s.step(nil)
			output, _ := s.location.run("restore", append([]string{"--verify", "--to", s.began.String()}, s.location.readFlags...)...)
			return harness.ContainsAll(output, "does not cover")
		})
	})
	s.finish()
	oldest := s.last().at - moment(kept.Microseconds())
	harness.NoError(t, s.check(s.location.restore(oldest), oldest))
	s.restoreMoments(cmp.Or(*restoresPerSeed, 5), oldest)
}

// scenario archives a history under faults.
type scenario struct {
	*history
	location *location
	store    *outage  // nil for a folder
	flags    []string // of the followers
	began    moment   // the archive must cover all moments from here on
	follower *follower
	started  []*follower
}

func (s *scenario) useBucket(endpoint string) {
	s.store = startOutageProxy(s.t, endpoint)
	s.location = newBucket(s.t, s.store.endpoint)
}

func (s *scenario) follow(flags ...string) *follower {
	interval := anyOf(s.random, []string{"50ms", "200ms", "700ms"})
	f := s.location.follow(s.source, slices.Concat([]string{"--interval", interval}, s.flags, flags)...)
	s.started = append(s.started, f)
	return f
}

// play injects each fault once, in a random order. Half of the steps run between the faults.
func (s *scenario) play(steps int, faults []fault) {
	work := func() {
		for range max(1, steps/(2*len(faults)+1)) {
			s.step(nil)
		}
	}
	work()
	s.follower = s.follow()
	s.began = s.source.now()
	for turn, i := range s.random.Perm(len(faults)) {
		s.log = append(s.log, "start of "+faults[i].name)
		faults[i].during(s, func() {
			work()
			s.wake(turn % 2)
		})
		s.log = append(s.log, "end of "+faults[i].name)
		work()
		s.follower.expectRunning()
	}
}

// finish stops the follower, and checks the whole archive and its latest moment.
func (s *scenario) finish() {
	s.follower.awaitCovered(s.source.now())
	s.step(nil) // A follower that is stopped archives the rest.
	s.follower.Stop()
	s.observe("the follower's stop")
	for i, f := range s.started {
		if log := f.Stderr.String(); strings.Contains(log, "gap from") || i > 0 && strings.Contains(log, "new chain") {
			s.t.Errorf("follower %d has left a gap", i)
		}
	}
	s.location.backup("--verify")
	target := startTarget(s.t)
	defer target.node.Kill()
	_, err := s.location.restoreInto(target, "latest")
	harness.NoError(s.t, err)
	harness.NoError(s.t, s.check(target, s.last().at))

	changes := len(slices.CompactFunc(slices.Clone(s.seen), func(a, b observation) bool { return maps.Equal(a.definitions, b.definitions) }))
	if transfers := len(s.commits("fixed.ledger")); min(changes, transfers) < len(s.seen)/5 {
		s.t.Errorf("%d steps have committed only %d definitions and %d transfers", len(s.seen), changes, transfers)
	}
}

func (s *scenario) restoreMoments(n int, after moment) {
	for _, at := range s.chooseMoments(n, after) {
		target := s.location.restore(at)
		harness.NoError(s.t, s.check(target, at))
		target.node.Kill()
	}
}
