package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"skein/internal/base/hlc"
)

// Workers whose timestamps follow their own wall clocks, as those of release 0.6 do, must fail the checks.
func TestOwnClocksAreCaught(t *testing.T) {
	set(t, &soleTopics, []topic{marks})
	set(t, &newWorkerClock, func(machine func() time.Time) *hlc.Clock { return hlc.NewClock(hlc.WithWall(machine)) })
	wentBack := func(failure string) bool { return strings.HasPrefix(failure, "read went back") }
	for seed := uint64(1); seed <= 100; seed++ {
		if slices.ContainsFunc(simulate(t, seed, nil).Failures, wentBack) {
			t.Logf("seed %d finds a read that goes back", seed)
			return
		}
	}
	t.Error("no seed finds a read that goes back")
}
