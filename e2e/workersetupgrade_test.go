package e2e

import (
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// Either release can replace a lost volume during an upgrade. The old one must then open a directory that the new one has made.
func TestUpgradeGoesBackAfterLostVolumes(t *testing.T) {
	testtier.LongSequential(t)
	old, s := harness.BuildRelease(t, harness.LastRelease), planSet(t, 3, false)
	s.settings = append(s.settings, "--disk-reserve", "none")
	restart := func(program string, ordinals ...int) {
		for _, n := range ordinals {
			s.workers[n].Stop()
			s.startWith(program, n)
			s.awaitReady(n)
		}
	}
	s.startWith(old, 0, 1, 2)
	s.awaitReady(0, 1, 2)
	c := s.dial("")
	fillSet(t, c)
	harness.AwaitAnswer(t, c, setReplicas, "9")
	check := s.write()

	restart(harness.Binary, 0)
	for i, program := range []string{harness.Binary, old} {
		s.lose(i + 1)
		s.startWith(program, i+1)
		s.awaitReady(i + 1)
		harness.AwaitAnswer(t, c, setReplicas, "9")
	}
	restart(old, 0, 1)

	check()
	harness.AwaitAnswer(t, c, setStates, "active,3 removed,2")
	harness.AwaitAnswer(t, c, setReplicas, "9")
	harness.ExpectAnswer(t, c, setRows, "1000")
}
