package clocks

import (
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/skewload"
)

func TestSerializableBesideWrongClocks(t *testing.T) {
	l := startLab(t)
	load := skewload.Start(t, l.first, skewload.Config{Gateways: l.Flights, Level: "SERIALIZABLE", Clients: 4, Seed: 1})
	for _, step := range []struct {
		clock  *harness.Clock
		offset time.Duration
	}{
		{l.gateways[0], 50 * time.Millisecond}, {l.workers[0], -50 * time.Millisecond}, {l.workers[1], 15 * time.Second},
		{l.gateways[1], -year}, {l.workers[2], year},
	} {
		step.clock.Set(step.offset)
		load.AwaitCommits(25)
		step.clock.Set(0)
		load.AwaitCommits(5)
	}
	for _, clock := range l.workers { // The cluster's time goes back, and timestamps take a lead.
		clock.Set(-time.Minute)
	}
	awaitHealth(t, l.first, `^clocks warning .*[Tt]imestamps`)
	load.AwaitCommits(25)
	load.ExpectSerializable(l.first)
}
