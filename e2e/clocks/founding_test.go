package clocks

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// A set has one founder, which must not be a majority by itself.
func TestSetIsFoundedByAWrongClock(t *testing.T) {
	testtier.LongSequential(t)
	t.Setenv("SKEIN_CLUSTER_SECRET", "only-for-this-test-run")
	raft, flight, health := harness.PortPattern(t), harness.PortPattern(t), harness.PortPattern(t)
	of := func(pattern string, ordinal int) string {
		return strings.ReplaceAll(pattern, "{ordinal}", fmt.Sprint(ordinal))
	}
	for ordinal := range harness.Workers {
		clock := harness.NewClock(t, *release)
		if ordinal == 0 {
			clock.Set(year)
		}
		harness.StartProgram(t, clock.Program, "worker", "--data", t.TempDir(), "--ordinal", fmt.Sprint(ordinal), "--set-size", "3", "--init-if-empty",
			"--raft", raft, "--advertise", flight, "--flight", of(flight, ordinal), "--http", of(health, ordinal), "--log-level", "warn")
	}
	gateway := harness.FreePorts(t, 2)
	harness.Start(t, "gateway", "--workers", of(flight, 0), "--flight", gateway[0], "--http", gateway[1], "--log-level", "warn")
	harness.AwaitReady(t, gateway[1])
	c := harness.Dial(t, gateway[0])
	awaitHealth(t, c, `^clocks warning Wrong clock: node 1 is 365 days ahead\.$`) // The timestamps have no lead.
	expectTrueTime(t, c)
}
