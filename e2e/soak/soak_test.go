//go:build linux

package soak

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/scratchpg"
	"skein/internal/testing/testtier"
)

var (
	minutes = flag.Int("minutes", 3, "how long the load and the faults last")
	seed    = flag.Uint64("seed", 1, "seed of the workloads and the faults")
)

const (
	// patience bounds every wait. It is generous, because the machine may be busy.
	patience = 3 * time.Minute
	// levelsAfter is the shortest run in whose middle the caches, the logs and the history are full.
	levelsAfter = 30 * time.Minute
)

func TestMain(m *testing.M) {
	if scratchpg.Bin == "" {
		fmt.Println("skipped: run make test-soak")
		return
	}
	os.Exit(harness.Main(m))
}

// soak is one run. Its methods belong to the test's goroutine.
type soak struct {
	t        *testing.T
	duration time.Duration
	random   *rand.Rand
	cluster  *cluster
	load     *load
	monitor  *monitor

	topic      *topic
	mirror     *mirror
	archive    *archive
	bank       *bank
	twins      *twins
	cold       *coldRows
	reuse      *reuse
	procedures *procedures
	rota       *rota
}

func TestSoak(t *testing.T) {
	testtier.Long(t)
	t.Logf("%d minutes with the seed %d", *minutes, *seed)
	c := startCluster(t)
	defer c.checkLogs()
	fillMemtables(c)
	s := &soak{t: t, duration: time.Duration(*minutes) * time.Minute, random: rand.New(rand.NewPCG(*seed, 0)), cluster: c}
	s.bank, s.twins, s.topic, s.mirror = createBank(c), createTwins(c), startTopic(c), startMirror(c)
	createViews(c)
	s.reuse, s.procedures, s.rota, s.cold = createReuse(c), createProcedures(c), createRota(c), createColdRows(c)
	s.archive = startArchive(c)

	s.load = newLoad(t)
	defer s.load.stop()
	s.bank.run(s.load)
	s.twins.run(s.load)
	s.topic.run(s.load)
	s.mirror.run(s.load, s.duration)
	s.archive.run(s.load)
	s.cold.run(s.load)
	s.reuse.run(s.load)
	s.procedures.run(s.load)
	s.rota.run(s.load)
	runViewChecks(c, s.load)
	runDashboards(c, s.load)
	runDDL(c, s.load)

	s.monitor = newMonitor(c, s.load, s.duration)
	s.injectFaults()
	s.load.stop()
	t.Log(s.load.summary())
	s.monitor.checkLevels(s.duration >= levelsAfter)
	s.checkCopies()
}

// checkCopies lets the copies catch up, and compares each with its source.
func (s *soak) checkCopies() {
	s.topic.check()
	s.mirror.check()
	checkViews(s.cluster)
	s.bank.check()
	s.twins.check()
	s.cold.check(s.duration)
	s.reuse.check()
	s.procedures.check()
	checkInvariants(s.cluster)
	harness.AwaitConsistent(s.t, s.cluster.admin)
	s.cluster.expectRunning()

	// The restore is compared with the present, so all writers must end first.
	s.topic.consumer.running.Stop()
	s.mirror.remove()
	stopViews(s.cluster)
	s.archive.check()
}
